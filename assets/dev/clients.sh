#!/bin/sh
# clients.sh [all]: installs the providers' public Python clients, with which
# tests/providers checks its stand-ins, into target/clients; with `all`, moto too.
# Needs python3-venv. Silent if they are up to date.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

lists=tests/providers/clients
venv=$(target_dir)/clients

is_installed() {
	cmp -s "$lists/$1" "$venv/$1"
}

install_list() {
	"$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --no-deps --use-pep517 -r "$lists/$1"
	# Last, so that an interrupted run starts again.
	cp "$lists/$1" "$venv/$1"
}

# The import fails if Python was upgraded since.
if ! is_installed requirements.txt || ! "$venv/bin/python" -c 'import six' 2>/dev/null; then
	say "installing the providers' Python clients"
	python3 -m venv --clear "$venv" || die "cannot make a Python environment: install python3-venv"
	install_list requirements.txt
fi

if [ "${1:-}" = all ] && ! is_installed moto.txt; then
	say "installing moto"
	install_list moto.txt
fi
