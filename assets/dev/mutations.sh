#!/bin/sh
# mutations.sh [NAME...]: checks that the tests detect broken rules.
# It applies tests/sim/mutations.patch to a copy. SFHA_MUTATION then breaks one
# rule of the core or the drivers at a time, and the test that tests/sim/mutations.txt names
# must fail. The same tests must pass without a mutation.
# The name `drivers` stands for all of theirs; these need root and `make setup`.
# mutations.sh check: only checks that the patch applies and agrees with the table.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

patch=tests/sim/mutations.patch
table=tests/sim/mutations.txt

test_of() {
	sed -n "s/^$1 //p" "$table"
}

# run_tests TEST...
run_tests() {
	of_sim=$(printf '%s\n' "$@" | sed '/^drivers::/d; /^agreement::/d; /^cluster::/d; /^probing::/d')
	of_core=$(printf '%s\n' "$@" | sed -n '/^agreement::/p; /^cluster::/p; /^probing::/p')
	of_drivers=$(printf '%s\n' "$@" | sed -n 's/^drivers:://p')
	# shellcheck disable=SC2086 # lists of names
	{
		[ -z "$of_sim" ] || cargo test --quiet -p sfha-sim --tests -- --exact $of_sim || return
		[ -z "$of_core" ] || cargo test --quiet -p sfha-core --lib -- --exact $of_core || return
		[ -z "$of_drivers" ] || cargo test --quiet -p sfha-drivers --tests -- --include-ignored --exact $of_drivers
	}
}

git apply --check "$patch" || die "the code has changed: update $patch"
all=$(grep -o 'mutated("[^"]*")' "$patch" | cut -d'"' -f2 | sort -u)
unmatched=$({ echo "$all" && sed -n 's/^\([^# ]*\) .*/\1/p' "$table"; } | sort | uniq -u | xargs)
[ -z "$unmatched" ] || die "not in both $patch and $table: $unmatched"
[ "$*" != check ] || exit 0

names=${*:-$all}
[ "$names" != drivers ] || names=$(sed -n 's/ drivers::.*//p' "$table")
set --
for name in $names; do
	[ -n "$(test_of "$name")" ] || die "no such mutation: $name"
	set -- "$@" "$(test_of "$name")"
done

# Its own target folder: cargo would confuse the crates of the copy with the original ones.
work=$(target_dir)/mutations
mkdir -p "$work/target"
ln -sfn ../../node-packages "$work/target/node-packages"
export CARGO_TARGET_DIR="$work/target"
rm -rf "$work/tree"
mkdir -p "$work/tree"
git ls-files -z --cached --others --exclude-standard | tar --null --files-from=- -cf - | tar -xmf - -C "$work/tree"
cd "$work/tree"
patch -s -p1 <"$patch"

say "without a mutation"
export SFHA_MUTATION=
run_tests "$@" >"$work/control.log" || die "the tests fail without a mutation: $work/control.log"

survivors=
for SFHA_MUTATION in $names; do
	say "$SFHA_MUTATION"
	log=$work/$SFHA_MUTATION.log
	# Only a check of the simulation, an assertion of the core or a test of the drivers counts.
	if ! run_tests "$(test_of "$SFHA_MUTATION")" >"$log" 2>&1 &&
		harm=$(grep -v '^seed [0-9]*: panicked' "$log" | grep -m 1 -e '^seed [0-9]*: ' -e 'panicked at sfha-daemon/core/' -e 'panicked at sfha-daemon/drivers/'); then
		printf '   %.160s\n' "$harm"
	else
		echo "   not detected: $log"
		survivors="$survivors $SFHA_MUTATION"
	fi
done
[ -z "$survivors" ] || die "the tests do not detect:$survivors"
