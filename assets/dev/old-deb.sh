#!/bin/sh
# old-deb.sh REVISION: prints the path of the lab package of an older revision.
# The first call for a commit builds the package in a clone, with the scripts of that commit.
# The package is kept, so later calls build nothing.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

[ -n "${1:-}" ] || die "old-deb.sh: which revision? make upgrade-from REV=..."
revision=$(git rev-parse --verify --quiet "$1^{commit}") || die "no such revision: $1"
folder=$(target_dir)/upgrade
tree=$folder/tree
package=$folder/$revision.deb

build() {
	mkdir -p "$folder"
	[ -d "$tree" ] || git clone --quiet --shared --no-checkout . "$tree"
	git -C "$tree" checkout --quiet --detach "$revision"
	(cd "$tree" && CARGO_TARGET_DIR=$folder/target ./assets/dev/deb.sh lab)
	cp "$folder"/target/lab-deb/sfha_*.deb "$package.new"
	mv "$package.new" "$package"
}

say "package of $(git log -1 --format='%h (%as) %s' "$revision")" >&2
[ -f "$package" ] || build >&2
printf '%s\n' "$package"
