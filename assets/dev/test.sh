#!/bin/sh
# test.sh TIER [ARGUMENT...]: runs one tier of the tests, then lists the slowest ones and the failures.
#   unit   those that need no root, package or lab, without the long scenarios of the simulation
#   quick  all tests that need no lab, and the lab's tests of the main job
#   lab    most other tests on whole nodes, within a budget (lab-budget.sh)
#   slow   those in tests/slow-tests.txt, emulated guests, random faults, moto, Debian 13, Ansible and cloud-init
#   upgrade  from the package SFHA_OLD_DEB
#   machines  a server's life on emulated machines, with an upgrade from SFHA_OLD_DEB
# Arguments go to cargo-nextest, and select among the tests of all tiers.
# With SFHA_TEST_LOG, the output is appended to that file, and the tests that have passed there are skipped.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

slow='binary_id(/^sfha-tests::(guest|chaos)$/) or test(/^clients::moto_|_debian_13$|^automation::(ansible|cloud_init)/)'
slow="$slow$(sed -n 's/^[^#].*/ or test(=&)/p' tests/slow-tests.txt | tr -d '\n')"
upgrade='(binary_id(sfha-tests::e2e) and test(/^upgrade::/))'
machines='test(/^life::machines::/)'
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

list() {
	cargo nextest list --run-ignored all --message-format oneline -E "$filter"
}

tier=${1:?unit, quick, lab, slow, upgrade or machines}
case "$tier" in
unit) exec cargo nextest run -E "not ($on_nodes or package(sfha-tests) or binary_id(sfha-sim::simulation))" ;;
upgrade)
	filter="$upgrade and not test(::older::)"
	if dpkg --compare-versions "$(dpkg-deb --field "$SFHA_OLD_DEB" Version)" lt 0.5; then
		filter="$upgrade and test(::older::)"
	fi
	exec cargo nextest run --no-capture --test e2e --run-ignored all -E "$filter"
	;;
machines) exec cargo nextest run --no-capture --no-fail-fast --test e2e --run-ignored all -E "$machines" ;;
quick) filter="not ($lab) and not ($slow)" ;;
lab) filter="$lab and not ($slow or $upgrade or $machines)" ;;
slow) filter=$slow ;;
*) die "test.sh: no such tier: $1" ;;
esac
shift
budget=
if [ $# -eq 0 ]; then
	[ "$tier" != lab ] || budget=${SFHA_LAB_TIMES:-check}
	[ "$budget" != check ] || list | ./assets/dev/lab-budget.sh check
	if dpkg --compare-versions "$(uname -r)" lt 6.6; then
		say "skipped before Linux 6.6: failover::a_frozen_holder_that_is_cut_off"
		filter="($filter) and not test(failover::a_frozen_holder_that_is_cut_off)"
	fi
	if [ -n "${SFHA_TEST_LOG:-}" ]; then
		list >"$SFHA_TEST_LOG.all"
		filter="($filter)$(tests_with 'PASS|LEAK' "$SFHA_TEST_LOG" | sed 's/\(.*\) \(.*\)/ - (binary_id(=\1) \& test(=\2))/' | tr -d '\n')"
		# Those that have failed are in the log.
		cargo nextest run --run-ignored all --no-fail-fast --no-tests pass --color never -E "$filter" 2>&1 | tee -a "$SFHA_TEST_LOG"
		exit
	fi
	set -- -E "$filter"
fi

report=target/nextest/${NEXTEST_PROFILE:-default}/junit.xml
rm -f "$report"
status=0
# Tests that need root are marked as ignored. The setup has checked for root, so they run.
cargo nextest run --run-ignored all "$@" || status=$?
if [ -f "$report" ]; then
	say "slowest tests, in seconds"
	sed -n 's/.*<testcase name="\([^"]*\)".* time="\([0-9]*\)[^"]*".*/\2 \1/p' "$report" | sort -rn | sed -n '1,10p'
	# Last, because the journals of a lab bury them, and CI may only keep the end of its log.
	[ "$status" = 0 ] || say "why tests have failed"
	grep -A 3 '<failure ' "$report" | sed "s/<[^>]*>//g; s/&apos;/'/g; s/&quot;/\"/g" | cut -c 1-300
fi
if [ "$budget" = record ] && [ "$status" = 0 ]; then
	./assets/dev/lab-budget.sh record "$report"
fi
exit "$status"
