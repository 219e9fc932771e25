#!/bin/sh
# Runs the installer, lets anyone upload text, and starts the project.
set -eu
docker run --rm --network none -v "$PWD:/project" -v "$PWD/data:/var/www/data" mediawiki sh -ec '
	php /var/www/html/maintenance/install.php --dbtype sqlite --dbpath /var/www/data --dbname wiki --confpath /project \
		--server http://localhost --scriptpath "" --pass example-of-the-lab Lab admin
	sqlite3 /var/www/data/wiki.sqlite "pragma journal_mode = wal"
	chown -R www-data: /var/www/data'
cat >>LocalSettings.php <<'END'
$wgEnableUploads = true;
$wgHashedUploadDirectory = false;
$wgFileExtensions[] = 'txt';
$wgGroupPermissions['*']['upload'] = true;
$wgRateLimits = [];
$wgPingback = false;
$wgJobRunRate = 0;
END
docker-compose up --detach
