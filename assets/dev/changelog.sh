#!/bin/sh
# CHANGELOG.md, in the form that Debian wants, on stdout. What is not released yet has the date of its last change.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

version=$(package_version)
awk -v version="$version" -v maintainer="$(package_field authors)" -v changed="$(changed CHANGELOG.md)" '
	# One entry, in lines of Debian'\''s length.
	function flush(   words, n, i, line) {
		if (item == "") return
		n = split(item, words, " ")
		line = "  *"
		for (i = 1; i <= n; i++) {
			if (length(line " " words[i]) > 78) { print line; line = "   " }
			line = line " " words[i]
		}
		print line
		item = ""
	}
	function close_entry() {
		flush()
		if (open) printf "\n -- %s  %s\n\n", maintainer, date
		open = 0
	}
	/^## \[/ {
		close_entry()
		topic = ""
		name = $2; gsub(/[][]/, "", name)
		day = $NF
		if (name == "Unreleased") name = version
		if (name in seen) next
		seen[name] = 1
		if (day !~ /^[0-9]+-[0-9]+-[0-9]+$/) day = "@" changed
		("LC_ALL=C date -R -u -d " day) | getline date
		printf "sfha (%s-1) unstable; urgency=medium\n\n", name
		open = 1
		next
	}
	/^### / { topic = substr($0, 5) ": " }
	open && /^- / { flush(); item = topic substr($0, 3); next }
	open && /^  [^ ]/ { item = item " " substr($0, 3) }
	END { close_entry() }
' CHANGELOG.md
