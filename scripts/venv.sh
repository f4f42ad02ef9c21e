#!/usr/bin/env bash
# venv.sh LINK REQUIREMENTS [INCLUDED...] - makes LINK a link to a Python environment with the pinned requirements.
# The environment is installed on first use, and all checkouts share it. INCLUDED are the files that REQUIREMENTS includes.
# env: HOLDFAST_TOOLS_CACHE, as for tools/install.sh
set -euo pipefail
[ $# -ge 2 ] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }
link=$1
shift
cache=${HOLDFAST_TOOLS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/tools}
venv=$cache/venv-$({ cat "$@"; python3 --version; } | sha256sum | cut -c1-16)

mkdir -p "$cache" "$(dirname "$link")"
exec 9>"$venv.lock"
flock 9
if [ ! -e "$venv/complete" ]; then
  python3 -m venv --clear "$venv"
  # Python compiles the modules that the tests import, which are few of all.
  "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --requirement "$1" >&2
  touch "$venv/complete"
fi
[ -L "$link" ] || rm -rf "$link"
[ "$(readlink "$link")" = "$venv" ] || ln -sfn "$venv" "$link"
touch "$venv" # make compares its time with that of the requirements
