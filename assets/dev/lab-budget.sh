#!/bin/sh
# lab-budget.sh check | record REPORT: keeps `make test-lab` within its budget, by the times in tests/lab-times.txt.
#   check   reads the tests of that tier, as `cargo nextest list` names them; fails if one has no time, or all take too long
#   record  writes the file anew from the JUnit report of a whole run
# Recorded times are compared, not measured ones: a slow machine does not fail.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

budget=1200
times=tests/lab-times.txt

case "${1:?check or record}" in
check)
	problems=$(awk -v budget=$budget '
		NR == FNR { if (!/^#/) seconds[$2 " " $3] = $1; next }
		$0 in seconds { total += seconds[$0]; delete seconds[$0]; next }
		{ print "no time for " $0 ": add a line" }
		END {
			for (name in seconds) print "not in the tier: " name
			if (total > budget) print total " s of " budget ": share a cluster, or move a test to tests/slow-tests.txt"
		}' "$times" -)
	[ -z "$problems" ] || die "$times: $problems"
	;;
record)
	recorded=$(sed -n 's/.*<testcase name="\([^"]*\)" classname="\([^"]*\)" timestamp="\([^".+]*\)[^"]*" time="\([0-9.]*\)".*/\2 \1 \3Z \4/p' "${2:?report}" |
		jq -Rnr '[inputs | split(" ") | {name: "\(.[0]) \(.[1])", seconds: [range(.[3] | tonumber | round | [., 1] | max) + (.[2] | fromdate) | tostring]}]
			| (reduce .[].seconds[] as $second ({}; .[$second] += 1)) as $running
			| sort_by(.name)[] | "\([1 / $running[.seconds[]]] | add | round) \(.name)"')
	[ -n "$recorded" ] || die "no tests in $2"
	printf '%s\n%s\n' "$(grep '^#' "$times")" "$recorded" >"$times"
	;;
*) die "lab-budget.sh: check or record" ;;
esac
