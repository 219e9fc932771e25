#!/bin/sh
# Makes the folders, and starts the unit.
set -eu
mkdir files /var/lib/app
systemctl start app
