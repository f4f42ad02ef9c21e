#!/usr/bin/env bash
# install.sh - provides what driver.js needs, and prints the directory of its modules and the path of the browser.
#
# The driver and axe-core are pinned, and shared by all checkouts. Chromium is Debian's, whose older versions leave the archive;
# elsewhere HOLDFAST_CHROMIUM names the program, or it is found in PATH.
set -euo pipefail

playwright=1.66.1 axe=4.14.1

missing=()
[ -n "${HOLDFAST_CHROMIUM:-}" ] || command -v chromium >/dev/null || missing+=(chromium fonts-liberation fonts-dejavu-core)
command -v npm >/dev/null || missing+=(nodejs npm)
if [ ${#missing[@]} -gt 0 ]; then
  if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
    echo "install.sh: the tests of the console need Debian's packages: apt-get install ${missing[*]}; HOLDFAST_CHROMIUM can name another Chromium" >&2
    exit 1
  fi
  timeout 300 apt-get -qq update >&2
  DEBIAN_FRONTEND=noninteractive timeout 600 apt-get -qq -o DPkg::Lock::Timeout=300 install --no-install-recommends "${missing[@]}" >&2
fi

dir=${HOLDFAST_TOOLS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/tools}/browser-$playwright-$axe
if [ ! -e "$dir/installed" ]; then
  mkdir -p "$dir"
  # Neither has dependencies.
  timeout 300 npm install --prefix "$dir" --no-audit --no-fund --ignore-scripts "playwright-core@$playwright" "axe-core@$axe" >&2
  touch "$dir/installed"
fi
echo "$dir/node_modules"
echo "${HOLDFAST_CHROMIUM:-$(command -v chromium)}"
