#!/bin/sh
# test.sh TIER [ARGUMENT...]: runs one tier of the tests, then lists the slowest ones.
#   quick  all tests that need no lab, and the lab's tests of the main job
#   lab    most other tests on whole nodes, within a budget (lab-budget.sh)
#   slow   those in tests/slow-tests.txt, emulated guests, random faults, moto, Debian 13, Ansible and cloud-init
# Arguments go to cargo-nextest, and select among the tests of all tiers.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

slow='binary_id(/^sfha-tests::(guest|chaos)$/) or test(/^clients::moto_|_debian_13$|^automation::(ansible|cloud_init)/)'
slow="$slow$(sed -n 's/^[^#].*/ or test(=&)/p' tests/slow-tests.txt | tr -d '\n')"
# They need the lab's packages, but no node.
databases='binary_id(sfha-drivers::storage) and test(/^(postgresql|redis)::/)'
on_nodes='binary_id(/^(sfha-tests::(lab|e2e|package)|sfha-daemon::corosync|sfha-wg::mesh)$/)'
main_job='test(/^(forming|config)::/)
	or test(/^failover::an_address_survives_the_power_cut/)
	or test(/^network::a_cut_off_holder/)
	or test(/^services::/)
	or test(/^fencing::a_holder_that_is_cut_off/)
	or test(/^the_package_comes_and_goes/)'
# In the same programs, but they only read files.
without_nodes='test(/^(contract|repository)::|^documented::(the_|every_command_of_the_pages_is_typed)/)
	or test(/^quick_start::the_readme/)'
lab=$(echo "($on_nodes or $databases) and not ($main_job or $without_nodes)" | tr '\n\t' '  ')

tier=${1:?quick, lab or slow}
case "$tier" in
quick) filter="not ($lab) and not ($slow)" ;;
lab) filter="$lab and not ($slow)" ;;
slow) filter=$slow ;;
*) die "test.sh: no such tier: $1" ;;
esac
shift
budget=
if [ $# -eq 0 ]; then
	set -- -E "$filter"
	[ "$tier" != lab ] || budget=${SFHA_LAB_TIMES:-check}
fi
if [ "$budget" = check ]; then
	cargo nextest list --run-ignored all --message-format oneline "$@" | ./assets/dev/lab-budget.sh check
fi

report=target/nextest/${NEXTEST_PROFILE:-default}/junit.xml
rm -f "$report"
status=0
# Tests that need root are marked as ignored. The setup has checked for root, so they run.
cargo nextest run --run-ignored all "$@" || status=$?
if [ -f "$report" ]; then
	say "slowest tests, in seconds"
	sed -n 's/.*<testcase name="\([^"]*\)".* time="\([0-9]*\)[^"]*".*/\2 \1/p' "$report" | sort -rn | sed -n '1,10p'
fi
if [ "$budget" = record ] && [ "$status" = 0 ]; then
	./assets/dev/lab-budget.sh record "$report"
fi
exit "$status"
