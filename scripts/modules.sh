#!/usr/bin/env bash
# modules.sh [--update] - what users of the module download, and whether they can install its commands.
#
# Publishes the commit in hand to a directory that the go command takes for a proxy. From there it installs holdfast
# without building it, and tidies an example program in a cache of its own: scripts/modules.txt has the
# modules that are fetched, at most 40. --update writes that list. The program must also find its packages in a
# workspace with the checkout.
set -euo pipefail
export LC_ALL=C
cd "$(dirname "${BASH_SOURCE[0]}")/.."
limit=40 module=$(go list -m) version=v0.0.1 list=$PWD/scripts/modules.txt
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

published=$dir/proxy/$module/@v
mkdir -p "$published" "$dir/program"
mapfile -t others < <(git ls-files '*/go.mod' | sed 's|/go.mod$||; s|^|:!|')
git archive --format=zip --prefix="$module@$version/" -o "$published/$version.zip" HEAD . "${others[@]}"
git show HEAD:go.mod >"$published/$version.mod"
printf '{"Version": "%s"}' "$version" >"$published/$version.info"
echo "$version" >"$published/list"

mkdir "$dir/workspace"
cp clients/go/examples/checkpoint/main.go "$dir/workspace"
(checkout=$PWD && cd "$dir/workspace" && export GOWORK=$PWD/go.work && go mod init program && go work init . "$checkout" && go list -deps .) >/dev/null 2>"$dir/log" ||
  { tail -20 "$dir/log" >&2; echo "modules.sh: a program does not build in a go.work with the checkout" >&2; exit 1; }

# What is in the usual cache is not fetched again.
export GOPROXY="file://$dir/proxy,file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
export GOMODCACHE=$dir/cache GOFLAGS=-modcacherw GONOSUMDB=$module GOWORK=off
cp clients/go/examples/checkpoint/main.go "$dir/program"
cd "$dir/program"
go mod init program 2>/dev/null
go mod edit -require="$module@$version"
go mod tidy 2>"$dir/log" || { cat "$dir/log" >&2; exit 1; }
(cd "$GOMODCACHE/cache/download" && find . -name '*.zip') | sed 's|^\./||; s|/@v/.*||; s|!\(.\)|\U\1|g' | grep -vxF "$module" | sort >"$dir/fetched"
if [ "${1:-}" = --update ]; then cp "$dir/fetched" "$list"; fi
if ! diff -u "$list" "$dir/fetched" >"$dir/diff"; then
  sed -n '4,$p' "$dir/diff"
  for new in $(comm -13 "$list" "$dir/fetched"); do go mod why -m "$new" || true; done
  echo "modules.sh: the example program fetches other modules than scripts/modules.txt says; if they are meant: scripts/modules.sh --update" >&2
  exit 1
fi
count=$(wc -l <"$dir/fetched")
[ "$count" -le "$limit" ] || { echo "modules.sh: $count modules are fetched, at most $limit may be" >&2; exit 1; }
GOMODCACHE=$dir/cache go install -n "$module/cmd/holdfast@latest" "$module/cmd/holdfastd@latest" >/dev/null 2>"$dir/log" ||
  { grep -v '^go: downloading' "$dir/log" | tail -20 >&2; echo "modules.sh: go install $module/cmd/holdfast@latest does not work" >&2; exit 1; }
echo "$count modules are fetched by a program, at most $limit may be; the commands can be installed"
