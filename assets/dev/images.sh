#!/bin/sh
# images.sh FOLDER: makes wordpress.tar and mediawiki.tar there, for `docker load`, from Debian's packages. The images have
# the names, volumes and stop signals of the official ones. Silent if they are up to date.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

sources=$root/tests/applications
set -- "${1:?folder}" "$sources/apache.sh" "$sources/wordpress/wordpress.sh" "$sources/wordpress/mariadb.sh"
mkdir -p "$1"
cd "$1"
shift
exec 9>lock
flock 9
wanted=$(cat "$root/assets/dev/images.sh" "$@" | md5sum)
[ "$wanted" != "$(cat made-for 2>/dev/null)" ] || exit 0

say "making the images of WordPress, MariaDB and MediaWiki"
rm -rf --one-file-system system
mmdebstrap --quiet --variant=apt \
	--include=apache2,libapache2-mod-php,mariadb-server,wordpress,php-mysql,mediawiki,php-sqlite3,sqlite3 bookworm system
install -D -t system/lab "$@"
printf 'upload_max_filesize=100M\npost_max_size=100M\nmemory_limit=512M\n' >system/etc/php/8.2/apache2/conf.d/lab.ini
printf '[mariadbd]\ninnodb_log_file_size=16M\n' >system/etc/mysql/conf.d/lab.cnf
# Without Debian's links, and without what no test uses: each node has the image in memory.
chroot system sh -ec '
	cd /usr/share
	find wordpress mediawiki -xtype l -delete
	rm -rf wordpress/wp-config.php wordpress/.htaccess mediawiki/extensions* /var/www/html /var/lib/mysql/* /var/cache/apt /var/lib/apt
	find mediawiki -path "*/i18n/*.json" ! -name en.json -delete
	cp -rL wordpress /usr/src/wordpress
	cp -rL mediawiki /var/www/html
	mkdir /var/www/html/extensions
	chown www-data: /var/www/html/images
	rm -rf wordpress mediawiki doc man locale perl /usr/lib/*/perl /etc/apache2/conf-enabled/mediawiki.conf
	find /usr/bin -size +4M ! -name "php*" ! -name mariadb ! -name my_print_defaults -delete'

# image NAME COMMAND SIGNAL [VOLUME]: describes an image of layer.tar, and prints its entry of the manifest.
image() {
	jq -n --arg layer "sha256:$(sha256sum layer.tar | cut -d' ' -f1)" --arg architecture "$(dpkg --print-architecture)" \
		--arg command "/lab/$2.sh" --arg signal "$3" --arg volume "${4:-}" '{
			$architecture, os: "linux", rootfs: {type: "layers", diff_ids: [$layer]},
			config: {Cmd: [$command], StopSignal: $signal, Volumes: ({($volume): {}} | del(.[""]))}
		}' >"$1.json"
	jq -n --arg name "$1" '{Config: "\($name).json", RepoTags: ["\($name):latest"], Layers: ["layer.tar"]}'
}

tar -C system --numeric-owner --exclude './dev/*' --exclude './var/www/html/*' -cf layer.tar .
{
	image wordpress wordpress SIGWINCH /var/www/html
	image mariadb mariadb SIGTERM /var/lib/mysql
} | jq -s . >manifest.json
tar --remove-files -cf wordpress.tar layer.tar ./*.json

tar -C system --numeric-owner --exclude './dev/*' --exclude ./usr/src --exclude './usr/*bin/maria*' -cf layer.tar .
image mediawiki apache SIGWINCH | jq -s . >manifest.json
tar --remove-files -cf mediawiki.tar layer.tar ./*.json

rm -rf --one-file-system system
# Last, so that an interrupted run starts again.
echo "$wanted" >made-for
