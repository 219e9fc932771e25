#!/bin/sh
# Apache as the first process of a container.
# shellcheck source=/dev/null
. /etc/apache2/envvars
mkdir -p "$APACHE_RUN_DIR"
rm -f "$APACHE_PID_FILE"
exec apache2 -DFOREGROUND -C 'ServerName localhost'
