#!/bin/sh
# Checks the format, lints and types of the Python programs. Installs its tools into target/python. Needs python3-venv.
set -eu
# shellcheck source-path=SCRIPTDIR
. "$(dirname -- "$0")/common.sh"

programs=tests/providers/clients
wanted=assets/dev/python.txt
venv=$(target_dir)/python

# The import fails if Python was upgraded since.
if ! cmp -s "$wanted" "$venv/python.txt" || ! "$venv/bin/python" -c 'import mypy' 2>/dev/null; then
	python3 -m venv --clear "$venv" || die "cannot make a Python environment: install python3-venv"
	"$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --no-deps -r "$wanted"
	cp "$wanted" "$venv/python.txt"
fi

"$venv/bin/ruff" format --quiet --no-cache --line-length 120 --diff "$programs"
# The providers' clients are not installed here, so their types are `Any`.
"$venv/bin/ruff" check --quiet --no-cache --line-length 120 --select E,F,B,ANN --ignore ANN401 "$programs"
"$venv/bin/python" -m mypy --cache-dir "$venv/cache" --no-error-summary --disallow-untyped-defs --ignore-missing-imports "$programs"
