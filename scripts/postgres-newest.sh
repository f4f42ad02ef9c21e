#!/usr/bin/env bash
# postgres-newest.sh [--extensions] COMMAND... - runs a command whose tests start the newest PostgreSQL of conda-forge. It needs
# micromamba. The version is pinned below.
#
# With --extensions, the server has PostGIS and pgvector. That takes 400 MB.
set -euo pipefail

# The servers refuse to run as root, and the user who runs them instead may not be allowed into the checkout or the home directory.
dir=/var/tmp/holdfast-postgres-newest-$(id -u)
packages=(postgresql=18.6)
if [ "${1:-}" = --extensions ]; then
  shift
  packages+=(postgis=3.6.3 pgvector=0.8.1)
fi
dir+=-$(cksum <<<"${packages[*]}" | cut -d' ' -f1)
export PROJ_DATA=$dir/share/proj
if [ -e "$dir" ] && [ ! -O "$dir" ]; then
  echo "postgres-newest.sh: $dir belongs to another user; remove it" >&2
  exit 1
fi
if [ ! -x "$dir/bin/postgres" ]; then
  if ! command -v micromamba >/dev/null; then
    echo "postgres-newest.sh: micromamba is not installed; see https://mamba.readthedocs.io" >&2
    exit 1
  fi
  echo "fetching ${packages[*]} from conda-forge (first use)" >&2
  (umask 022 && micromamba create --yes --quiet --prefix "$dir" --channel conda-forge "${packages[@]}" >&2)
fi
"$dir/bin/postgres" --version >&2
HOLDFAST_TEST_POSTGRES=$dir/bin exec "$@"
