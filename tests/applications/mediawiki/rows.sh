#!/bin/sh
# rows.sh [SNAPSHOT]: the uploads that the running database lists, or the one in a snapshot. Nothing if it is damaged.
set -eu
query="select img_name from image where (select * from pragma_integrity_check) = 'ok'"
if [ -z "${1:-}" ]; then
	exec docker exec --user www-data "$(docker ps --quiet --filter ancestor=mediawiki)" \
		sqlite3 -cmd '.timeout 30000' /var/www/data/wiki.sqlite "$query"
fi
echo "$query" | docker run --rm -i --network none -v "$1/srv/app/data:/kept:ro" mediawiki \
	sh -ec 'cp /kept/wiki.sqlite* /tmp; sqlite3 /tmp/wiki.sqlite'
