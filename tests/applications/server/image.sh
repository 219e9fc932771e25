#!/bin/sh
# image.sh ARCHIVE PACKAGES: packs this machine's busybox, nginx, Knot and Git, and Redis from that folder of packages, as one image.
set -eu
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT
cd "$root"
chmod 755 .
for package in "$2"/*.deb; do dpkg-deb --extract "$package" redis; done
mkdir -p bin etc tmp run/knot var/lib/knot var/lib/nginx var/log/nginx
cp /bin/busybox /usr/sbin/nginx /usr/sbin/knotd /usr/bin/git /usr/lib/git-core/git-http-backend redis/usr/bin/redis-cli bin/
cp redis/usr/bin/redis-check-rdb bin/redis-server
[ ! -d redis/usr/lib ] || cp -r redis/usr/lib .
rm -r redis
ldd bin/* 2>/dev/null | grep -o '/[^ :]*\.so[^ ]*' | sort -u | xargs cp --parents -t .
for name in sh httpd cat; do ln -s busybox "bin/$name"; done
echo root:x:0:0::/:/bin/sh >etc/passwd
echo root:x:0: >etc/group
tar -cf "$1" .
