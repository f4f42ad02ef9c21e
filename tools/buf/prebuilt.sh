#!/usr/bin/env bash
# prebuilt.sh VERSION DEST - copies buf from the npm package of its makers.
set -euo pipefail
platform=$(node -p 'process.platform + "-" + (process.platform + process.arch == "linuxarm64" ? "aarch64" : process.arch)')
tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
timeout 300 npm pack --silent --pack-destination "$tmp" "@bufbuild/buf-$platform@$1"
tar -xzOf "$tmp"/*.tgz package/bin/buf >"$2"
