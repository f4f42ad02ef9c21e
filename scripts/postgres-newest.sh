#!/usr/bin/env bash
# postgres-newest.sh COMMAND... - runs a command whose tests start the newest PostgreSQL of conda-forge. It needs micromamba, and says so
# if it skips the command. Delete the directory to get a newer version.
set -euo pipefail

# The servers refuse to run as root, and the user who runs them instead may not be allowed into the checkout or the home directory.
dir=/var/tmp/holdfast-postgres-newest-$(id -u)
if [ -e "$dir" ] && [ ! -O "$dir" ]; then
  echo "postgres-newest.sh: $dir belongs to another user; remove it" >&2
  exit 1
fi
if [ ! -x "$dir/bin/postgres" ]; then
  if ! command -v micromamba >/dev/null; then
    echo "postgres-newest.sh: skipped, because micromamba is not installed" >&2
    exit 0
  fi
  echo "fetching the newest PostgreSQL from conda-forge (first use)" >&2
  (umask 022 && micromamba create --yes --quiet --prefix "$dir" --channel conda-forge postgresql >&2)
fi
"$dir/bin/postgres" --version >&2
HOLDFAST_TEST_POSTGRES=$dir/bin exec "$@"
