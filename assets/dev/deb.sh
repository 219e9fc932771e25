#!/bin/sh
# deb.sh release [ARCHITECTURE] | lab: builds the four programs and packs them, by default for this machine.
#   release  in target/debian/, the one to hand out
#   lab      in target/lab-deb/, quick to build, for the tests and the demo; their tools are in target/debug/
# Leaves exactly one package of that architecture there, and does nothing when it is up to date.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

# write_wrapper FILE COMMAND...: a script that runs the command, followed by its own arguments.
write_wrapper() {
	wrapper=$1
	shift
	# shellcheck disable=SC2016 # for the script to expand
	jq -nr '"#!/bin/sh\nexec \($ARGS.positional | @sh) \"$@\""' --args -- "$@" >"$wrapper"
	chmod +x "$wrapper"
}

kind=${1:?release or lab}
target=$(target_dir)
case "$kind" in
release) out=$target/debian ;;
lab) out=$target/lab-deb ;;
*) die "deb.sh: no such package: $kind" ;;
esac
native=$(dpkg --print-architecture)
architecture=${2:-$native}
cpu=$(architecture_field "$architecture" GNU_CPU)
triple=$(rust_target "$architecture")
bin=$target/$kind
if [ "$architecture" != "$native" ]; then
	[ "$kind" = release ] || die "deb.sh: only the release package is built for another processor"
	bin=$target/$triple/$kind
fi
gen=$bin/package

# One at a time; a test that reads the package meets the old one or the new one.
mkdir -p "$out" "$gen"
exec 9>"$out/.lock"
flock 9

# Elsewhere an edited Cargo.toml may run ahead of the lock file.
locked=
[ "$kind" != release ] && [ "${CI:-}" != true ] || locked=--locked

sfha=$bin/sfha
strip="strip"
sysroot=
if [ "$architecture" != "$native" ]; then
	sysroot=$target/sysroot/$architecture
	./assets/dev/sysroot.sh "$architecture" "$sysroot"
	tools=$(architecture_field "$architecture" GNU_TYPE)
	folder=lib/$(architecture_field "$architecture" MULTIARCH)
	# The linker also reads the libraries that Corosync's own need. Pages and completions are printed by the program.
	write_wrapper "$bin/linker" "$tools-gcc" "-L$sysroot/usr/$folder" "-Wl,-rpath-link=$sysroot/usr/$folder:$sysroot/$folder"
	write_wrapper "$bin/emulated-sfha" "qemu-$cpu" -L "$sysroot" "$bin/sfha"
	export CARGO_BUILD_TARGET="$triple" "CARGO_TARGET_$(echo "$triple" | tr a-z- A-Z_)_LINKER=$bin/linker"
	sfha=$bin/emulated-sfha
	strip=$tools-strip
fi

# Without LTO, many functions exist twice, and the daemon locks its code in memory. Rust brings LLD only for this processor.
if [ "$kind $architecture $native" = "release amd64 amd64" ]; then
	export RUSTFLAGS="${RUSTFLAGS:-} -Clink-arg=-Wl,--icf=all"
fi

say "programs ($kind, $architecture)"
# shellcheck disable=SC2086 # empty, or one option
case "$kind" in
release) cargo build $locked --profile release -p sfha-daemon -p sfha-wg -p sfha-guard -p sfha-tui --bins ;;
# With the whole workspace, as the tests are compiled: with other features everything would be compiled twice.
lab) cargo build $locked --bins ;;
esac
if [ "$kind" = release ]; then
	# cargo leaves the symbols in a program whose own crate is compiled otherwise than the rest.
	"$strip" --strip-all "$bin/sfha-wg" "$bin/sfha-guard"
else
	for program in sfhad sfha sfha-wg sfha-guard; do
		strip --strip-all -o "$bin/$program.new" "$target/debug/$program"
		cmp -s "$bin/$program.new" "$bin/$program" || cp "$bin/$program.new" "$bin/$program"
		rm "$bin/$program.new"
	done
fi

# What the package contains besides the programs and the files in git.
./assets/dev/changelog.sh | gzip -9n >"$gen/changelog.Debian.gz.new"
gzip -9nc CHANGELOG.md >"$gen/changelog.gz.new"
./assets/dev/third-party.sh "$triple" "$gen/THIRD-PARTY.gz"
./assets/dev/man.sh "$sfha" "$gen/man"
./assets/dev/pages.sh "$gen/doc"
for shell in bash zsh fish; do
	"$sfha" --lang fr completions "$shell" >"$gen/completion.$shell.new"
	[ -s "$gen/completion.$shell.new" ] || die "'sfha completions $shell' prints nothing"
done
find "$gen" -name '*.new' | while read -r new; do mv "$new" "${new%.new}"; done

# What went in, by content: cargo gives a program back its old time when it
# switches between two states of the sources.
inputs=$(find "$bin/sfhad" "$bin/sfha" "$bin/sfha-wg" "$bin/sfha-guard" "$gen" assets Cargo.toml -type f \
	-exec md5sum {} + | sort -k 2 | md5sum)
count=$(find "$out" -name "sfha_*_$architecture.deb" | wc -l)
if [ "$count" = 1 ] && [ "$inputs" = "$(cat "$out/.inputs-$architecture" 2>/dev/null)" ]; then
	say "up to date: $(cd "$out" && ls sfha_*_"$architecture".deb)"
	exit 0
fi

rm -rf "$out/.new" "$out/.inputs-$architecture"
root=$out/.new/root
mkdir -p "$root/DEBIAN" "$out/.new/debian"
grep -v '^#' assets/debian/files | while read -r mode to from; do
	case "$from" in BUILD/*) from=$bin/${from#BUILD/} ;; esac
	install -D -m "$mode" "$from" "$root/$to"
done
cp -R "$gen/doc/." "$root/usr/share/doc/sfha/"
chmod -R u=rwX,go=rX "$root"

# dpkg-shlibdeps wants to stand in a source package.
echo "Source: sfha" >"$out/.new/debian/control"
libraries=$(cd "$out/.new" && DEB_HOST_ARCH=$architecture \
	dpkg-shlibdeps ${sysroot:+"-S$sysroot"} -O root/usr/bin/* root/usr/lib/sfha/* 2>shlibdeps.log | sed -n 's/^shlibs:Depends=//p')
[ -n "$libraries" ] || die "dpkg-shlibdeps names no libraries: $(cat "$out/.new/shlibdeps.log")"
version=$(package_version)-1
# publisher KEY: that field of Cargo.toml, as a replacement for sed.
publisher() {
	package_field "$1" | sed 's/[&/\]/\\&/g'
}
sed -e "s/@VERSION@/$version/" -e "s/@ARCHITECTURE@/$architecture/" -e "s/@LIBRARIES@/$libraries/" \
	-e "s/@MAINTAINER@/$(publisher authors)/" -e "s/@HOMEPAGE@/$(publisher homepage)/" -e '/^Homepage: $/d' \
	-e "s/@SIZE@/$(du -sk --apparent-size "$root/usr" | cut -f 1)/" assets/debian/control >"$root/DEBIAN/control"
install -m 755 assets/debian/preinst assets/debian/postinst assets/debian/prerm assets/debian/postrm "$root/DEBIAN/"
(cd "$root" && find etc -type f -printf '/%p\n') >"$root/DEBIAN/conffiles"
(cd "$root" && find usr -type f -exec md5sum {} + | LC_ALL=C sort -k 2) >"$root/DEBIAN/md5sums"

SOURCE_DATE_EPOCH=$(changed CHANGELOG.md)
export SOURCE_DATE_EPOCH
find "$root" -newermt "@$SOURCE_DATE_EPOCH" -exec touch --no-dereference --date="@$SOURCE_DATE_EPOCH" {} +
deb=$out/.new/sfha_${version}_$architecture.deb
if [ "$kind" = release ]; then
	# liblzma's filter for x86 machine code before its strongest compression: dpkg-deb has neither, and dpkg reads both.
	# A dictionary larger than what is packed would only cost memory where it is installed.
	# Other processors get no filter: the liblzma of Ubuntu 22.04 cannot read the one for 64-bit ARM.
	case "$cpu" in x86*) filter=--x86 ;; *) filter= ;; esac
	dpkg-deb --root-owner-group -Znone --build "$root" "$deb" >/dev/null
	(
		cd "$out/.new"
		ar x "$deb" debian-binary control.tar data.tar
		xz --format=xz --check=crc64 -6 control.tar
		xz --format=xz --check=crc64 ${filter:+"$filter"} --lzma2=preset=9e,dict=32MiB data.tar
		rm "$deb"
		ar rcD "$deb" debian-binary control.tar.xz data.tar.xz
	)
	limit=$((15 * 1024 * 1024))
	[ "$(stat -c %s "$deb")" -lt $limit ] ||
		die "the package has $(stat -c %s "$deb") bytes, the limit is $limit: see docs/dependencies.md"
else
	# Every lab unpacks it.
	dpkg-deb --root-owner-group -Znone --build "$root" "$deb" >/dev/null
fi
rm -f "$out"/sfha_*_"$architecture".deb
mv "$deb" "$out/"
rm -rf "$out/.new"
echo "$inputs" >"$out/.inputs-$architecture"
say "package: $(cd "$out" && ls -s --block-size=1K sfha_*_"$architecture".deb)"
