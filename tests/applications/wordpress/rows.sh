#!/bin/sh
# rows.sh [SNAPSHOT]: the uploads that the running database lists, or the one in a snapshot.
set -eu
query="select meta_value from blog.wp_postmeta where meta_key = '_wp_attached_file'"
if [ -z "${1:-}" ]; then
	container=$(docker ps --quiet --filter ancestor=mariadb)
	[ "$(docker exec "$container" mariadb -Ne 'check table blog.wp_posts, blog.wp_postmeta' | cut -f4 | uniq)" = OK ]
	exec docker exec "$container" mariadb -Ne "$query"
fi
# Under its other name, the server does not count as a second writer.
echo "$query into outfile '/tmp/rows';" |
	docker run --rm -i --network none -v "$1$(docker info -f '{{.DockerRootDir}}')/volumes/app_db/_data:/kept:ro" mariadb \
		sh -ec 'cp -a /kept/. /var/lib/mysql; mysqld --user=mysql --bootstrap >&2; cat /tmp/rows'
