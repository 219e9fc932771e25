#!/bin/busybox sh
# shellcheck shell=dash
# Stores a file in one folder, then lists it in another. Both are on the disk before the answer.
set -eu
file=/srv/app/files/$QUERY_STRING
dd of="$file" bs=64k conv=fsync status=none
[ "$(stat -c %s "$file")" = "$CONTENT_LENGTH" ]
echo "$QUERY_STRING" >>/var/lib/app/rows
/bin/sync /var/lib/app/rows
printf 'Content-Type: text/plain\r\n\r\nstored\n'
