#!/bin/sh
# rpm.sh DEB FOLDER: the same programs, files and scripts as a package for Rocky and Alma 9, in that folder.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

deb=${1:?the .deb}
out=${2:?a folder}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
tree=$work/tree
dpkg-deb --extract "$deb" "$tree"

glibc=$(dpkg-deb --field "$deb" Depends | sed -n 's/.*libc6 (>= \([0-9.]*\)).*/\1/p')
dpkg --compare-versions "$glibc" le 2.34 || die "these programs need glibc $glibc, and Rocky 9 has 2.34: build on Debian 12"

rm -r "$tree/usr/share/lintian" "$tree/usr/share/doc/sfha/changelog.Debian.gz"
mv "$tree/usr/share/zsh/vendor-completions" "$tree/usr/share/zsh/site-functions"
# SELinux labels the files in /usr/lib as libraries, and those in /usr/libexec as programs.
mkdir "$tree/usr/libexec"
mv "$tree/usr/lib/sfha" "$tree/usr/libexec/"
find "$tree/usr/share/man" -type f -exec gzip -d {} +
find "$tree/usr/share/man" "$tree/usr/lib/systemd" -type f -exec sed -i 's|/usr/lib/sfha/|/usr/libexec/sfha/|' {} +
find "$tree/usr/share/man" -type f -exec gzip -9n {} +

# script SECTION FILE LINE: a script of the .deb, after a line that gives it dpkg's arguments. rpm passes the number of
# versions that will be installed.
script() {
	printf '\n%%%s\n%s\n' "$1" "$3"
	sed 's/%/%%/g' "assets/debian/$2"
}
# shellcheck disable=SC2016 # for the shell that rpm runs
{
	cat assets/rpm/sfha.spec
	script pre preinst '[ "$1" = 1 ] && set -- install || set -- upgrade'
	script post postinst '[ "$1" = 1 ] && set -- configure "" || set -- configure upgrade'
	script preun prerm '[ "$1" = 0 ] && set -- remove || set -- upgrade'
	script postun postrm 'set -- remove'
	printf '\n%%files\n'
	(cd "$tree" && find . -type d -path '*/sfha*' -printf '%%dir /%P\n' -o -type f -printf '/%P\n') |
		sed 's|^/etc/|%config(noreplace) &|'
} >"$work/sfha.spec"

mkdir -p "$out"
rpmbuild --quiet -bb --buildroot "$tree" \
	--target "$(architecture_field "$(dpkg-deb --field "$deb" Architecture)" GNU_CPU)" \
	--define "sfha_version $(package_version)" --define "_topdir $work" --define "_rpmdir $out" \
	--define '_build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm' \
	--define '_build_id_links none' --define "_binary_payload ${RPM_PAYLOAD:-w7.xzdio}" "$work/sfha.spec"
say "package: $(ls "$out"/sfha-*.rpm)"
