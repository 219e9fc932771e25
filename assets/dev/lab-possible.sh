#!/bin/sh
# Fails if this machine cannot boot the lab, and names what works without one.
# It runs before anything is installed or compiled, which takes many minutes.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

refuse() {
	die "this machine cannot boot the lab: $1.
The lab needs root on a Debian server or virtual machine. These commands need no lab:
  make test-unit                      the unit tests
  cargo run -- --demo                 the console, on a simulated cluster"
}

[ "$(id -u)" = 0 ] || refuse "you are not root"
unshare --net --mount --pid --fork true 2>/dev/null || refuse "it may not create namespaces, as in most containers"
{ [ -c /dev/net/tun ] && (: <>/dev/net/tun) 2>/dev/null; } || refuse "it cannot open /dev/net/tun"

# The root of each node is such an overlay. Both mounts end with their namespace.
overlay='mount -t tmpfs none /tmp && cd /tmp && mkdir upper work root &&
	mount -t overlay -o lowerdir=/,upperdir=/tmp/upper,workdir=/tmp/work none root'
unshare --mount sh -c "$overlay" 2>/dev/null || refuse "it cannot mount an overlay of its root file system"

cgroups=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/self/mounts)
{ [ -n "$cgroups" ] && mkdir -p "$cgroups/sfha-lab" 2>/dev/null; } || refuse "it cannot create control groups of version 2"
[ -e "$cgroups/sfha-lab/cgroup.kill" ] || refuse "its kernel is older than Linux 5.14"
