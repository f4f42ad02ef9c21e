#!/usr/bin/env bash
# prebuilt.sh VERSION DEST - copies golangci-lint from conda-forge, if micromamba is installed.
set -euo pipefail
command -v micromamba >/dev/null
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
timeout 300 micromamba create --yes --quiet --prefix "$tmp/env" --channel conda-forge "golangci-lint==$1"
# It can only read code of the Go version that it was built with, or of an older one.
[ "$("$tmp/env/bin/golangci-lint" version | grep -oE 'go1\.[0-9]+')" = "$(go env GOVERSION | grep -oE 'go1\.[0-9]+')" ]
cp "$tmp/env/bin/golangci-lint" "$2"
