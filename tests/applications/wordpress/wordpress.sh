#!/bin/sh
# The command of the image `wordpress`: fills an empty volume, and serves it.
set -eu
cd /var/www/html
if [ ! -e wp-config.php ]; then
	cp -a /usr/src/wordpress/. .
	cat >wp-config.php <<'END'
<?php
foreach (['HOST', 'USER', 'PASSWORD', 'NAME'] as $key) define("DB_$key", getenv("WORDPRESS_DB_$key"));
define('WP_ENVIRONMENT_TYPE', 'local');
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
END
	chown -R www-data: .
fi
exec /lab/apache.sh
