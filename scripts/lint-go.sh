#!/usr/bin/env bash
# Runs golangci-lint on a copy of the checkout that always has the same path. The linter's cache holds absolute paths, so only in this
# way can a new clone use what an earlier one has checked. Findings name their files relative to the module, as they would here.
# usage: lint-go.sh LINTER MODULE-DIRECTORY
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# -eq 2 ] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }
linter=$(realpath "$1")
shared=${HOLDFAST_TOOLS_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/tools}/lint
export GOLANGCI_LINT_CACHE=$shared/cache

mkdir -p "$shared"
exec 9>"$shared/lock"
if command -v flock >/dev/null; then
  flock 9 # another checkout may be using the copy
fi
rm -rf "$shared/tree"
mkdir "$shared/tree"
git ls-files -z --cached --others --exclude-standard |
  while IFS= read -r -d '' file; do [ ! -e "$file" ] || printf '%s\0' "$file"; done |
  tar --null -T - -cf - | tar -C "$shared/tree" -xf -

cd "$shared/tree/$2"
"$linter" run ./...
