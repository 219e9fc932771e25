#!/bin/sh
# The reference server: seven projects that share two networks and a folder, a timer and a cron job.
set -eu
docker network create front
mkdir -p /data/media /mnt/films /etc/cron.d
# It stands for a disk of its own.
mount --bind /mnt/films /mnt/films

# project NAME [SECTIONS]: standard input has the settings of its one service.
project() {
	mkdir -p "/srv/$1/www/cgi-bin"
	cd "/srv/$1"
	{
		printf 'services:\n  %s:\n    container_name: %s\n    restart: unless-stopped\n    init: true\n' "$1" "$1"
		sed 's/^/    /'
		echo "${2:-}"
	} >compose.yaml
}

# page COMMAND: what the application runs for each request. A query is a note to store.
page() {
	printf '#!/bin/sh\nprintf "Content-Type: text/plain\\r\\n\\r\\n"\n%s\n' "$1" >www/cgi-bin/page
	chmod +x www/cgi-bin/page
}

front='front: {external: true}'

project db 'networks: {backend: {name: backend}}
volumes: {data: {}}' <<'END'
image: base
command: redis-server --dir /data --appendonly yes --appendfsync always --protected-mode no
volumes: [data:/data]
networks: [backend]
END

project wiki "networks: {$front, backend: {external: true}}" <<'END'
image: base
command: httpd -f -h /www
volumes: [./www:/www]
networks: [front, backend]
END
page "redis-cli -h db append notes \"\$QUERY_STRING\" >/dev/null; echo wiki \$(redis-cli -h db get notes)"

project blog "networks: {$front}" <<'END'
build: .
command: httpd -f -h /www
volumes: [./www:/www, /data/media:/media]
networks: [front]
END
printf 'FROM base\nENV VERSION=1\n' >Dockerfile
page "printf %s \"\$QUERY_STRING\" >>/media/blog; echo blog \$(cat /media/photos/notes) \$VERSION"

project photos "networks: {$front}" <<'END'
image: base
command: httpd -f -h /www
volumes: [./www:/www, /data/media/photos:/photos, /mnt/films:/films]
networks: [front]
END
page "printf %s \"\$QUERY_STRING\" >>/photos/notes; echo photos \$(cat /photos/notes)"

project git "networks: {$front}" <<'END'
image: base
command: sh -c 'git init --quiet --bare --initial-branch=kept /repositories/code; exec httpd -f -h /www'
environment: [GIT_PROJECT_ROOT=/repositories, GIT_HTTP_EXPORT_ALL=1]
volumes: [./www:/www, /repositories]
networks: [front]
END
ln -s /bin/git-http-backend www/cgi-bin/page

project dns <<'END'
image: base
command: knotd -c /conf/knot.conf
volumes: [".:/conf:ro"]
ports: ["5353:5353/udp"]
END
printf 'server:\n  listen: 0.0.0.0@5353\nzone:\n  - domain: home\n    file: /conf/zone\n' >knot.conf
printf '@ 60 SOA wiki root 1 60 60 60 60\n@ 60 NS wiki\nwiki 60 A 10.77.0.240\n' >zone

# The proxy also serves files from the folder of another project.
project proxy "networks: {$front}" <<'END'
image: base
command: nginx -c /conf/nginx.conf
volumes: [".:/conf:ro", "/srv/wiki/www:/static:ro"]
ports: ["443:443"]
networks: [front]
END
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=home -keyout key.pem -out certificate.pem
cat >nginx.conf <<'END'
user root; daemon off; pid /tmp/pid; events {}
http {
	resolver 127.0.0.11 valid=1s ipv6=off;
	server {
		listen 443 ssl; ssl_certificate certificate.pem; ssl_certificate_key key.pem;
		location ~ ^/(\w+)(.*) { proxy_pass http://$1/cgi-bin/page$2?$args; }
	}
}
END

for name in db wiki blog photos git dns proxy; do
	cd "/srv/$name"
	docker-compose up --detach
done
docker exec git sh -c 'until git -C /repositories/code --work-tree /tmp -c user.name=a -c user.email=a@home commit --allow-empty -m first; do
	busybox sleep 1
done'
echo '@daily root true' >/etc/cron.d/backup
