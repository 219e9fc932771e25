#!/bin/sh
# test-all.sh PART...: runs each part, and ends with a table, also when it is interrupted.
# A part is the arguments of one `make`. For the same sources, a second run skips what has passed:
# single tests in test-lab and test-slow, and otherwise whole parts.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

# A tracked file may have been deleted.
sources=$(git ls-files -z --cached --others --exclude-standard | sort -z | xargs -0 sha256sum 2>/dev/null | sha256sum | cut -c 1-16)
results=$(target_dir)/test-all/$sources
mkdir -p "$results"

# count PART: sets passed, failed and left.
count() {
	file=$results/$1
	if [ -s "$file.log.all" ]; then
		passed=$(tests_with 'PASS|LEAK' "$file.log" | wc -l)
		failed=$(($(tests_with '.*' "$file.log" | wc -l) - passed - $(tests_with 'SIGINT|SIGTERM' "$file.log" | wc -l)))
		left=$(($(wc -l <"$file.log.all") - passed - failed))
		return
	fi
	case "$(cat "$file.status" 2>/dev/null)" in
	0) passed=1 failed=0 left=0 ;;
	'') passed=0 failed=0 left=1 ;;
	*) passed=0 failed=1 left=0 ;;
	esac
}

finish() {
	open=0
	printf '\n%-32s %7s %7s %8s\n' part passed failed 'not run'
	for part; do
		count "$part"
		printf '%-32s %7s %7s %8s\n' "$part" "$passed" "$failed" "$left"
		open=$((open + failed + left))
	done
	[ "$open" = 0 ] || die "not all tests have passed. Run it again to go on; the results are in $results"
}

is_interrupted=
trap 'is_interrupted=yes' INT TERM
for part; do
	count "$part"
	[ $((failed + left)) != 0 ] || continue
	say "$part"
	case "$part" in test-lab | test-slow) log=$results/$part.log ;; *) log= ;; esac
	status=0
	# shellcheck disable=SC2086 # a list of arguments
	SFHA_TEST_LOG=$log make $part </dev/null || status=$?
	[ -z "$is_interrupted" ] || break
	echo "$status" >"$results/$part.status"
done
finish "$@"
