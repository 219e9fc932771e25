#!/bin/sh
# The command of the image `mariadb`: creates the database in an empty volume, and serves it.
set -eu
install -d -o mysql /run/mysqld /var/lib/mysql
if [ ! -d /var/lib/mysql/mysql ]; then
	mariadb-install-db --force --user=mysql --skip-test-db --skip-name-resolve
	mariadbd --user=mysql --bootstrap <<END
flush privileges;
create database $MARIADB_DATABASE;
grant all on $MARIADB_DATABASE.* to $MARIADB_USER identified by '$MARIADB_PASSWORD';
END
fi
exec mariadbd --user=mysql --bind-address=0.0.0.0 --skip-name-resolve
