#!/bin/sh
# mutations.sh SEEDS [NAME...]: checks that the simulation detects broken rules.
# It applies tests/sim/mutations.patch to a copy. SFHA_MUTATION then breaks one
# rule of the core at a time, and a seed among so many must fail, or the core's
# test that the patch names for this rule. The same run must pass without the
# mutation.
# With `check` instead of SEEDS: only checks that the patch applies.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

seeds=${1:?how many seeds, or check}
shift
patch=tests/sim/mutations.patch
if [ "$seeds" = check ]; then
	git apply --check "$patch" || die "the core has changed: update $patch"
	exit
fi
names=$*
[ -n "$names" ] || names=$(sed -n 's/^+.*mutated("\([a-z-]*\)").*/\1/p' "$patch")

# Its own target folder: cargo would confuse the crates of the copy with the original ones.
work=$(target_dir)/mutations
CARGO_TARGET_DIR=$work/target
export CARGO_TARGET_DIR
rm -rf "$work/tree"
mkdir -p "$work/tree"
git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- -cf - | tar -xmf - -C "$work/tree"
cd "$work/tree"
patch -s -p1 <"$patch"

# detects [VARIABLE=VALUE] COMMAND...: whether the command fails with the mutation $name.
# If so, a control run repeats it without a mutation: a test that fails anyway detects nothing.
detects() {
	if env SFHA_MUTATION="$name" "$@" >"$log" 2>&1; then
		return 1
	fi
	control=$work/control.log
	env -u SFHA_MUTATION "$@" >"$control" 2>&1 || die "the tests for $name also fail without a mutation: $control"
}

# simulation_detects VARIABLE=VALUE [ARGUMENT...]: the variable selects the seeds.
simulation_detects() {
	selection=$1
	shift
	detects "$selection" cargo nextest run --profile soak --fail-fast --cargo-profile lab -p sfha-sim --test simulation "$@"
}

say "the simulation, with rules that can be broken"
cargo nextest run --cargo-quiet --cargo-profile lab -p sfha-sim --no-run
survivors=
for name in $names; do
	log=$work/$name.log
	caught=
	unit_test=$(sed -n "s/^$name \(cluster::[a-z_:]*\)$/\1/p" "$patch")
	if [ -n "$unit_test" ]; then
		detects cargo nextest run --cargo-profile lab -p sfha-core --lib -E "test(=$unit_test)" || true
		grep -q " FAIL .* $unit_test$" "$log" || die "$name is not detected by its test: $log"
		say "$name"
		echo "   $unit_test"
		continue
	fi
	# First the seed that detected it last.
	known=$(sed -n "s/^$name \([0-9]*\) \([a-z_:]*\)$/\1 \2/p" "$patch")
	if [ -n "$known" ] && simulation_detects SFHA_SIM_SEED="${known% *}" -E "test(=${known#* })"; then
		caught=1
	fi
	for some in $((seeds / 10)) "$seeds"; do
		[ -z "$caught" ] || break
		if simulation_detects SFHA_SIM_SEEDS="$some"; then
			caught=1
		fi
	done
	if [ -z "$caught" ]; then
		survivors="$survivors $name"
		say "$name: not detected with $seeds seeds"
		continue
	fi
	# A check must have failed, not the program.
	grep -q '^ *seed [0-9]*: ' "$log" || die "$name fails without a violated check: $log"
	say "$name"
	sed -n -e 's/^ *\(seed [0-9]*: .*\)/   \1/p' -e 's/^ *again: .* \([a-z_]*\)$/   \1/p' "$log" | cut -c1-200 | head -n 2
done
[ -z "$survivors" ] || die "the simulation does not detect:$survivors"
