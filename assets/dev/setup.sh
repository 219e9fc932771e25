#!/bin/sh
# setup.sh WHAT...: installs what is missing for
#   build  the compiler's companions and what makes the package
#   for=A  the same for the Debian architecture A: compiler, emulator, Rust's library
#   apt    what writes and signs a repository
#   rpm    what makes the package for Rocky and Alma
#   runner what runs tests
#   demo   whole nodes on this machine: namespaces and nspawn
#   test   `make test`: demo, runner, apt, and the programs that its tests run
#   lab    `make test-lab`: the same, and what the other tests run in the nodes
#   all    `make test-all`: the same, and the guests and false clocks
#   old    what packed older revisions, and what their upgrades need
#   check  lints of scripts, licences, dependencies and alert rules
#   fuzz   the compiler of libFuzzer
#   bench  what the measurements compare with
# Debian's packages by apt-get, cargo's tools by `cargo install`. Starts and
# enables no service on this machine. Nothing missing: says nothing, does nothing.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

# The releases to install where there is none.
nextest=0.9.155
deb=3.8.0
deny=0.22.3
machete=0.10.1

# Each tier of the tests includes the one before it.
case " $* " in *" all "*) set -- "$@" lab ;; esac
case " $* " in *" lab "*) set -- "$@" test rpm ;; esac
case " $* " in *" test "*) set -- "$@" demo runner apt ;; esac

packages=
tools=
targets=
for what in "$@"; do
	case "$what" in
	build)
		packages="$packages gcc libc6-dev dpkg-dev jq gzip xz-utils binutils $corosync_libraries"
		;;
	for=*)
		architecture=${what#for=}
		[ "$architecture" != "$(dpkg --print-architecture)" ] || continue
		command -v dpkg-architecture >/dev/null || "$root/assets/dev/setup.sh" build
		compiler=gcc-$(architecture_field "$architecture" GNU_TYPE)
		packages="$packages $(echo "$compiler" | tr _ -) libc6-dev-$architecture-cross qemu-user"
		targets="$targets $(rust_target "$architecture")"
		;;
	apt)
		packages="$packages apt-utils gpg gpg-agent"
		;;
	runner)
		tools="$tools cargo-nextest:$nextest"
		;;
	demo)
		packages="$packages ca-certificates corosync systemd systemd-container dbus
			iproute2 nftables iputils-ping procps psmisc util-linux e2fsprogs"
		;;
	test)
		packages="$packages wireguard-tools fence-agents corosync-qnetd keepalived mmdebstrap
			python3 python3-venv bind9 bind9-utils bind9-dnsutils knot zsh fish btrfs-progs kmod bindfs
			xfsprogs acl libcap2-bin"
		;;
	lab)
		packages="$packages corosync-qdevice tcpdump busybox-static curl lintian
			libpam-systemd resource-agents nginx haproxy postgresql locales patroni python3-pysyncobj
			conntrack conntrackd bird2 frr ansible-core python3-apt"
		;;
	all)
		packages="$packages qemu-system-x86 linux-image-amd64 drbd-utils nfs-kernel-server libfaketime
			linux-image-6.12-amd64 restic jq qemu-utils socat openssh-client"
		;;
	check)
		# Clippy builds libFuzzer with the fuzz targets, which needs g++.
		packages="$packages g++ shellcheck jq prometheus python3-venv ansible-lint"
		tools="$tools cargo-deny:$deny cargo-machete:$machete"
		;;
	rpm)
		packages="$packages rpm"
		;;
	old)
		packages="$packages libfaketime"
		tools="$tools cargo-deb:$deb"
		;;
	fuzz)
		packages="$packages g++"
		;;
	bench)
		packages="$packages keepalived wireguard-go wireguard-tools
			pacemaker pacemaker-cli-utils resource-agents stress-ng rsync"
		;;
	*) die "setup.sh: no such part: $what" ;;
	esac
done

installed() {
	[ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# The units that start at boot, one a line.
enabled_units() {
	find /etc/systemd/system -path '*.wants/*' -printf '%f\n' 2>/dev/null | sort -u
}

missing=
for package in $packages; do
	installed "$package" || missing="$missing $package"
done
wanted=
for tool in $tools; do
	command -v "${tool%:*}" >/dev/null || wanted="$wanted $tool"
done

# Everything that can be refused is refused before anything is done.
command -v cargo >/dev/null || die "cargo is missing: install Rust first (rustup reads rust-toolchain.toml)"
case " $* " in *" demo "*) "$root/assets/dev/lab-possible.sh" ;; esac
if [ -n "$missing" ]; then
	command -v apt-get >/dev/null || die "this is set up for Debian; missing here:$missing"
	[ "$(id -u)" = 0 ] || die "must be root once, to install:$missing"
fi

for triple in $targets; do
	[ ! -d "$("${RUSTC:-rustc}" --print target-libdir --target "$triple")" ] || continue
	say "installing Rust's library for $triple"
	rustup target add "$triple" || die "Rust's library for $triple is missing: install it as you installed Rust"
done

if [ -n "$missing" ]; then
	say "installing Debian packages:$missing"
	export DEBIAN_FRONTEND=noninteractive
	# Their services shall neither start now (policy-rc.d) ...
	policy=/usr/sbin/policy-rc.d
	if [ ! -e "$policy" ]; then
		# Put back in any case, also after an interruption.
		trap 'rm -f "$policy"' EXIT
		trap 'exit 130' INT TERM
		printf '#!/bin/sh\nexit 101\n' >"$policy"
		chmod 755 "$policy"
	fi
	enabled_before=$(enabled_units)
	log=$(mktemp)
	# shellcheck disable=SC2086 # a list of words
	if ! { apt-get -q update && apt-get -q -o Dpkg::Use-Pty=0 install -y --no-install-recommends $missing; } >"$log" 2>&1; then
		cat "$log" >&2
		rm -f "$log"
		die "apt-get failed: see above"
	fi
	rm -f "$log"
	# ... nor at the next boot. Units are not always named like their packages, and dependencies bring their own.
	for unit in $(enabled_units | grep -vxF -e "$enabled_before"); do
		systemctl --quiet disable "$unit" 2>/dev/null || say "cannot disable $unit: it will start at boot"
	done
fi

case " $* " in *" lab "*) "$root/assets/dev/node-packages.sh" ;; esac

for tool in $wanted; do
	say "installing ${tool%:*} ${tool#*:} (compiled here, some minutes)"
	# Tools that run for seconds do not deserve minutes of optimising.
	CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_DEBUG=0 \
		CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 CARGO_TARGET_DIR="$(target_dir)/tools" \
		cargo install --locked --quiet --version "${tool#*:}" "${tool%:*}"
	rm -rf "$(target_dir)/tools"
done
