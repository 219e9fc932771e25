#!/bin/sh
# Downloads the packages that tests install in single nodes into target/node-packages, with the dependencies that this
# machine lacks. They are not installed here: a firewall would then be in every node. Silent if they are up to date.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

packages=ufw
folder=$(target_dir)/node-packages

# A node has this machine's packages, so what it lacks changes with them.
wanted="$packages $(md5sum </var/lib/dpkg/status)"
[ "$wanted" != "$(cat "$folder/made-for" 2>/dev/null)" ] || exit 0

say "downloading for single nodes: $packages"
rm -rf "$folder"
mkdir -p "$folder/partial"
download() {
	# shellcheck disable=SC2086 # a list of words
	apt-get -qq -o Dir::Cache::archives="$folder" -o APT::Sandbox::User=root \
		install --download-only --reinstall --no-install-recommends $packages >/dev/null
}
# The lists of packages may be missing or out of date.
download 2>/dev/null || { apt-get -qq update && download; } || die "cannot download $packages: see above"
# Last, so that an interrupted run starts again.
echo "$wanted" >"$folder/made-for"
