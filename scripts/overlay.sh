#!/usr/bin/env bash
# overlay.sh DIR PATCH... - the project with patches of integration/planted/ applied, without touching the checkout.
#
# Patches copies of the files in DIR and writes DIR/overlay.json, which the go command takes in their place:
# `go build -overlay=DIR/overlay.json`. Prints that path. PATCH is a name in integration/planted/, without its ending.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# -ge 2 ] || { sed -n '2,5s/^# \{0,1\}//p' "$0" >&2; exit 2; }
dir=$1
shift
# A module of its own: ./... of the checkout, in which DIR may be, does not mean it.
mkdir -p "$dir"
echo 'module overlay' >"$dir/go.mod"
for name in "$@"; do
  while read -r file; do
    [ -e "$dir/$file" ] || [ ! -e "$file" ] || install -D -m 644 "$file" "$dir/$file"
    mkdir -p "$dir/$(dirname "$file")"
  done < <(sed -n 's|^+++ b/||p' "integration/planted/$name.patch")
  patch --quiet --strip=1 --no-backup-if-mismatch --directory="$dir" --input="$PWD/integration/planted/$name.patch" >&2 ||
    { echo "overlay.sh: integration/planted/$name.patch does not apply: change it with the code that it changes" >&2; exit 1; }
done
{
  printf '{"Replace": {'
  separator=
  while read -r file; do
    printf '%s\n"%s": "%s"' "$separator" "$PWD/$file" "$dir/$file"
    separator=,
  done < <(cd "$dir" && find . -name '*.go' | sed 's|^\./||' | sort)
  printf '}}\n'
} >"$dir/overlay.json"
echo "$dir/overlay.json"
