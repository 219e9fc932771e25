#!/bin/sh
# Downloads the packages that tests install in single nodes into target/node-packages/NAME, with the dependencies that this
# machine lacks. They are not installed here: a firewall would then be in every node. Silent if they are up to date.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

packages='ufw firewalld network-manager needrestart docker.io docker-compose podman runc cloud-init redis-server pgbackrest exim4-daemon-light'
folder=$(target_dir)/node-packages

# A node has this machine's packages, so what it lacks changes with them.
wanted="$packages $(md5sum </var/lib/dpkg/status)"
[ "$wanted" != "$(cat "$folder/made-for" 2>/dev/null)" ] || exit 0

say "downloading for single nodes: $packages"
rm -rf "$folder"
download() {
	mkdir -p "$folder/$1/partial"
	apt-get -qq -o Dir::Cache::archives="$folder/$1" -o APT::Sandbox::User=root \
		install --download-only --reinstall --no-install-recommends "$1" >/dev/null
}
for package in $packages; do
	# The lists of packages may be missing or out of date.
	download "$package" 2>/dev/null || { apt-get -qq update && download "$package"; } ||
		die "cannot download $package: see above"
done
# Last, so that an interrupted run starts again.
echo "$wanted" >"$folder/made-for"
