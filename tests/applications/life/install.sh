#!/bin/sh
# Starts two small projects. `shop` records each number that a client sends it, and `clock` has no port.
set -eu
root=$(mktemp -d)
chmod 755 "$root"
mkdir -p "$root/bin" "$root/www/cgi-bin"
cd "$root"
cp /bin/busybox bin/
ln -s busybox bin/sh
{ ldd /bin/busybox 2>/dev/null || true; } | grep -o '/[^ :]*\.so[^ ]*' | xargs -r cp --parents -t .
cat >www/cgi-bin/write <<'END'
#!/bin/sh
read -r container </etc/hostname
# The same container may have moved, so the time of its start counts, too.
read -r first </proc/1/stat
set -- $first
echo "$QUERY_STRING" >>/data/writes && printf '\r\nwritten by %s' "$container ${22}"
END
chmod +x www/cgi-bin/write
# serve NAME SECONDS: the stop takes that long, and notes its signal.
cat >serve <<'END'
for signal in INT TERM; do
    trap "busybox sleep $2; echo $1 $signal >>/data/stops; exit" $signal
done
busybox httpd -f -h /www &
wait $!
END
tar -c . | docker import - life

common='image: life, restart: unless-stopped, stop_signal: SIGINT'
# project NAME: standard input has its services.
project() {
	mkdir -p "/srv/$1/data"
	cd "/srv/$1"
	cat >compose.yaml
	docker-compose up --detach
}
project shop <<END
services:
  app: {$common, command: sh /serve app 3, ports: ['80:80'], volumes: ['./data:/data'], depends_on: [db]}
  db: {$common, command: sh /serve db 0, volumes: ['./data:/data', 'rows:/rows']}
volumes: {rows: {}}
END
project clock <<END
services:
  clock: {$common, command: sh /serve clock 0, volumes: ['./data:/data']}
END
