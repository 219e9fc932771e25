# shellcheck shell=sh
# Sourced by the scripts beside it.

root=$(CDPATH='' cd -- "$(dirname -- "$0")/../.." && pwd)
cd "$root" || exit

say() {
	printf '== %s\n' "$*"
}

die() {
	printf 'sfha: %s\n' "$*" >&2
	exit 1
}

# Where cargo puts its results, whatever was configured.
target_dir() {
	if [ -n "${CARGO_TARGET_DIR:-}" ]; then
		case "$CARGO_TARGET_DIR" in
		/*) printf '%s\n' "$CARGO_TARGET_DIR" ;;
		*) printf '%s\n' "$root/$CARGO_TARGET_DIR" ;;
		esac
	else
		printf '%s\n' "$root/target"
	fi
}

# architecture_field ARCHITECTURE FIELD: what dpkg-architecture(1) has as DEB_HOST_FIELD.
architecture_field() {
	dpkg-architecture --force --host-arch "$1" --query "DEB_HOST_$2" 2>/dev/null ||
		die "not a Debian architecture: $1 (dpkg --print-architecture names a machine's own)"
}

# rust_target ARCHITECTURE: its name for cargo.
rust_target() {
	rust_cpu=$(architecture_field "$1" GNU_CPU) && printf '%s-unknown-linux-gnu\n' "$rust_cpu"
}

# package_field KEY: its text in Cargo.toml, or the first of a list; empty if it is not set.
package_field() {
	sed -n '/^\[workspace.package\]/,/^\[/ s/^'"$1"' = \[\{0,1\}"\([^"]*\)".*/\1/p' Cargo.toml
}

package_version() {
	package_field version
}

# changed FILE...: when they last were, in seconds since 1970. By the history, so that it is the same each time; an
# archive without one has that moment as the time of its files.
changed() {
	at=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct -- "$@" 2>/dev/null || true)}
	printf '%s\n' "${at:-$(stat -c %Y -- "$1")}"
}

# tests_with STATUS LOG: the tests whose last result in that output of cargo-nextest matches, as `BINARY NAME`.
tests_with() {
	[ -f "$2" ] || return 0
	sed -nE 's/^ *([A-Z][A-Z0-9 +-]*) \[ *[0-9.]+s\] +(\([^)]*\) )?([^ ]+ [^ ]+)$/\3 \1/p' "$2" |
		awk -v status="^($1)\$" '{ last[$1 " " $2] = $3 } END { for (name in last) if (last[name] ~ status) print name }' | sort
}

# What sfhad is linked with.
# shellcheck disable=SC2034 # for the scripts that source this one
corosync_libraries="libcpg-dev libquorum-dev libvotequorum-dev libcmap-dev libcfg-dev"
