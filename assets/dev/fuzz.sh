#!/bin/sh
# fuzz.sh SECONDS [TARGET...]: every parser of what strangers can send or write,
# under libFuzzer, for so many seconds each, two on every processor. A finding
# fails and is kept in target/fuzz/found/; the program named there repeats it.
# With FUZZ_SEED the inputs are the same each time, as far as the seconds go.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

seconds=${1:?seconds for each target}
shift
[ $# -gt 0 ] || set -- token files mesh-api probe uapi socket events keepalived \
	group netlink proxmox dns providers agents
fuzz=$(target_dir)/fuzz
mkdir -p "$fuzz/found"

say "fuzz targets"
# All packages are named for their features only: with those of the fuzz targets alone, half of other people's crates
# would be compiled anew.
RUSTC_WORKSPACE_WRAPPER=$PWD/assets/dev/fuzz-rustc.sh cargo build --quiet --locked --workspace --bin 'fuzz-*'

one() {
	mkdir -p "$fuzz/corpus/$1"
	log=$fuzz/$1.log
	if "$(target_dir)/debug/fuzz-$1" "$fuzz/corpus/$1" "tests/fuzz/seeds/$1" \
		-seed="${FUZZ_SEED:-0}" -max_total_time="$seconds" -max_len=16384 -timeout=10 -rss_limit_mb=1024 \
		-artifact_prefix="$fuzz/found/$1-" -print_final_stats=1 >"$log" 2>&1; then
		runs=$(sed -n 's/^stat::number_of_executed_units: *//p' "$log")
		covered=$(sed -n 's/.* cov: \([0-9]*\) .*/\1/p' "$log" | tail -n 1)
		say "$1: ${runs:-no} inputs, ${covered:-no} edges, nothing found"
		# Less is a target that does not run at all.
		[ "${runs:-0}" -gt 100 ]
	else
		tail -n 40 "$log" >&2
		say "$1: an input that must not do that; see above"
		return 1
	fi
}

status=0
while [ $# -gt 0 ]; do
	started=
	for _ in $(seq $(($(nproc) * 2))); do
		[ $# -gt 0 ] || break
		one "$1" &
		started="$started $!"
		shift
	done
	for target in $started; do
		wait "$target" || status=1
	done
done
exit $status
