#!/bin/sh
# Starts the project, and does what its owner does in a browser: the installation, and a password for a client.
set -eu
docker-compose up --detach
docker-compose exec -T db sh -c 'until mariadb -e "" 2>/dev/null; do sleep 0.3; done'
docker-compose exec -T wordpress sh -c 'until [ -e /run/apache2/apache2.pid ]; do sleep 0.3; done'
docker-compose exec -T --user www-data wordpress php <<'END'
<?php
define('WP_INSTALLING', true);
define('WP_SITEURL', 'http://localhost');
function wp_new_blog_notification() {}
require '/var/www/html/wp-load.php';
require ABSPATH . 'wp-admin/includes/upgrade.php';
wp_install('Lab', 'admin', 'admin@example.org', false, '', 'example');
update_option('uploads_use_yearmonth_folders', 0);
add_filter('random_password', fn() => 'example');
WP_Application_Passwords::create_new_application_password(1, ['name' => 'client']);
END
