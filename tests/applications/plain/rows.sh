#!/bin/sh
# rows.sh [SNAPSHOT]: the uploads that are listed now, or in a snapshot.
exec cat "${1:-}/var/lib/app/rows"
