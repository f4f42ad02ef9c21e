#!/usr/bin/env bash
# Prints a directory for LOCPATH with the locale en_US.UTF-8, build/locale, and compiles it on first use.
#
# Tests call it on a machine that lacks the locale. The sources come from the distribution's package, which is unpacked and not installed.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
dir=$PWD/build/locale

apt() {
  apt-get -q -o Dir::State::Lists="$tmp/lists" -o Dir::Cache="$tmp" -o Debug::NoLocking=true -o APT::Sandbox::User="$(id -un)" "$@" >&2
}

mkdir -p build
exec 9>"$dir.lock"
flock 9
if [ ! -d "$dir" ]; then
  tmp=$(mktemp -d)
  trap 'rm -rf "$tmp"' EXIT
  mkdir -p "$tmp/lists/partial" "$tmp/archives/partial" "$tmp/compiled"
  apt update || true # a source that fails may not be the one with this package
  if ! (cd "$tmp" && apt download locales); then
    echo "locale.sh: apt-get could not fetch the package locales; install the locale en_US.UTF-8" >&2
    exit 1
  fi
  dpkg-deb --extract "$tmp"/locales*.deb "$tmp/package"
  I18NPATH=$tmp/package/usr/share/i18n localedef --inputfile en_US --charmap UTF-8 "$tmp/compiled/en_US.utf8"
  mv "$tmp/compiled" "$dir"
fi
echo "$dir"
