#!/bin/sh
# Runs in the project's folder on the first node. Its .env names $PROGRAMS.
programs=$(sed -n 's/^PROGRAMS=//p' .env)
mkdir -p /image/etc data/mongodb data/gitea/custom/conf
mkdir -m 1777 /image/tmp
cp /etc/passwd /image/etc
ln -s usr/bin usr/lib usr/lib64 /image
tar -C /image -c . | docker import - empty

echo 'scrape_configs: [{job_name: self, scrape_interval: 250ms, static_configs: [targets: ["127.0.0.1:9090"]]}]' >data/prometheus.yml
printf '[database]\nDB_TYPE=sqlite3\n[security]\nINSTALL_LOCK=true\nPASSWORD_HASH_ALGO=pbkdf2_v1\n' >data/gitea/custom/conf/app.ini
chown -R postgres data
run() { docker-compose run --rm -T "$@"; }
run gitea "$programs/bin/gitea" migrate
run gitea "$programs/bin/gitea" admin user create --admin --username lab --password lab-password --email lab@example.org
run postgresql /usr/lib/postgresql/15/bin/initdb /data/postgresql
echo 'host all all all trust' >>data/postgresql/pg_hba.conf
docker-compose up --detach
