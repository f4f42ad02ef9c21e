#!/usr/bin/env bash
# Prints the path of a Python with pyarrow, DuckDB, fastavro and Confluent's serializers, and installs them on first use.
# env: HOLDFAST_TOOLS_CACHE, as for tools/install.sh
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
requirements=internal/rows/rowstest/requirements.txt
cache=${HOLDFAST_TOOLS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/tools}
venv=$cache/formats-$({ cat "$requirements"; python3 --version; } | sha256sum | cut -c1-16)

mkdir -p "$cache"
exec 9>"$venv.lock"
flock 9
if [ ! -e "$venv/complete" ]; then
  python3 -m venv --clear "$venv"
  "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-compile --requirement "$requirements" >&2
  touch "$venv/complete"
fi
echo "$venv/bin/python"
