#!/usr/bin/env bash
# run.sh PACKAGES [-run REGEXP] [-v] [-timeout=D] - tests what `make packages` has put into the directory PACKAGES.
#
# Needs root on Debian, micromamba, and what integration/kafka/kafka.sh needs. It fetches what is missing, then runs the
# tests in namespaces of their own: they reach no network, and what they start or mount ends with them.
# env: HOLDFAST_TOOLS_CACHE (as for tools/install.sh), HOLDFAST_TEST_DEBIAN_MIRROR
set -euo pipefail
[ $# -ge 1 ] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
HOLDFAST_TEST_PACKAGES=$(realpath "$1")
shift
cd "$(dirname "${BASH_SOURCE[0]}")"
source=$(realpath ../..)
[ "$(id -u)" = 0 ] || { echo "run.sh: the tests make namespaces and install packages, so they need root" >&2; exit 1; }

conda=(kubernetes-helm=4.2.0 kubernetes-server=1.34.3 kubernetes-client=1.34.3 etcd=3.4.16)
debian=(--variant=minbase '--include=systemd,bash-completion,zsh,man-db' bookworm)
cache=${HOLDFAST_TOOLS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/tools}
cached() { echo "$cache/$1-$(echo "${@:2}" | sha256sum | cut -c1-16)"; }

missing=()
for need in debootstrap rpm umoci mandoc curl openssl ip:iproute2; do
  command -v "${need%:*}" >/dev/null || missing+=("${need#*:}")
done
if [ ${#missing[@]} -gt 0 ]; then
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
fi

mkdir -p "$cache"
exec 9>"$cache/.packages.lock"
flock 9
kubernetes=$(cached kubernetes "${conda[@]}")
if [ ! -e "$kubernetes.done" ]; then
  command -v micromamba >/dev/null || { echo "run.sh: micromamba is needed, for Helm and Kubernetes of conda-forge" >&2; exit 1; }
  rm -rf "$kubernetes"
  micromamba create --yes --quiet --prefix "$kubernetes" --channel conda-forge "${conda[@]}"
  touch "$kubernetes.done"
fi
# Tests write to a layer above it, so it stays fresh.
HOLDFAST_TEST_DEBIAN=$(cached debian "${debian[@]}")
if [ ! -e "$HOLDFAST_TEST_DEBIAN.done" ]; then
  echo "debootstrap (once)" >&2
  rm -rf --one-file-system "$HOLDFAST_TEST_DEBIAN"
  unshare --mount debootstrap "${debian[@]}" "$HOLDFAST_TEST_DEBIAN" "${HOLDFAST_TEST_DEBIAN_MIRROR:-http://deb.debian.org/debian}" >"$HOLDFAST_TEST_DEBIAN.log" 2>&1 ||
    { tail "$HOLDFAST_TEST_DEBIAN.log" >&2; exit 1; }
  touch "$HOLDFAST_TEST_DEBIAN.done"
fi
exec 9>&-
"$source/integration/kafka/kafka.sh" fetch >/dev/null

export HOLDFAST_TEST_PACKAGES HOLDFAST_TEST_DEBIAN PATH=$kubernetes/bin:$source/build/tools:$PATH
# The shell stays the first process of the namespace, to collect orphans.
isolated="unshare --net --mount --pid --fork --mount-proc --kill-child bash -c '\"\$@\"; exit' -"
exec go test -exec="$isolated" -count=1 -parallel=2 "$@" .
