#!/usr/bin/env bash
# proto.sh generate | check | breaking - code from the protos, and what guards them.
#
#   generate  formats the protos and writes *.pb.go beside them, and the REST gateway; removes those whose proto is gone
#   check     lint, format, and a fresh generation compared with the checked-in code; changes nothing
#   breaking  compares with an earlier state of the protos. The base is the first of:
#             PROTO_BASE (a git revision, or 'none'), the newest tag v*, the first release, the point where HEAD left main
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
buf=build/tools/buf

fresh() {
  "$buf" generate --output "$1"
  "$buf" generate --output "$1" --template stateserver/rest/buf.gen.yaml
  # What the plugins have no option for: the name of the package; no line on stderr for a caller's mistake; and parameters of
  # paths without a dot, which tools take for a field of an object.
  perl -pi -e 's/^package holdfastv1$/package gateway/; s/grpclog\.Errorf/grpclog.Infof/' "$1"/stateserver/rest/gateway/*.pb.gw.go
  perl -0pi -e 's/\{state\.(\w+)\}/{$1}/g; s/"name": "state\.(?=\w+",\s*("description": .*\s*)?"in": "path")/"name": "/g' "$1"/stateserver/rest/gateway/*.swagger.json
}

generated() { (cd "$1" && find proto stateserver/rest/gateway -name '*.pb.go' -o -name '*.pb.gw.go' -o -name '*.swagger.json' | sort); }

generate() {
  local tmp=$1 f
  "$buf" format -w
  fresh "$tmp"
  while read -r f; do
    [ -f "$tmp/$f" ] || { rm "$f"; echo "removed $f"; }
  done < <(generated .)
  while read -r f; do
    # Unchanged files keep their time stamp.
    cmp -s "$tmp/$f" "$f" || { cp "$tmp/$f" "$f"; echo "wrote $f"; }
  done < <(generated "$tmp")
}

check() {
  local tmp=$1
  "$buf" lint
  "$buf" format --diff --exit-code || { echo "proto.sh: run 'make proto'" >&2; return 1; }
  fresh "$tmp/want"
  mkdir "$tmp/have"
  generated . | xargs cp --parents -t "$tmp/have"
  if ! diff -r -u "$tmp/have" "$tmp/want" >"$tmp/diff"; then
    head -60 "$tmp/diff" >&2
    echo "proto.sh: the checked-in code is not what the protos generate: run 'make proto'" >&2
    return 1
  fi
  echo "proto: lint, format and $(generated . | wc -l) generated files agree"
}

base() {
  local other rev
  if [ -n "${PROTO_BASE:-}" ]; then
    [ "$PROTO_BASE" = none ] && return 0
    git rev-parse --verify --quiet "$PROTO_BASE^{commit}" ||
      { echo "proto.sh: PROTO_BASE=$PROTO_BASE is no revision" >&2; return 1; }
    return 0
  fi
  rev=$(git describe --tags --abbrev=0 --match 'v*' HEAD 2>/dev/null || true)
  [ -n "$rev" ] && { echo "$rev"; return 0; }
  for other in 7dd8138 origin/main main; do
    rev=$(git merge-base HEAD "$other" 2>/dev/null || true)
    [ -n "$rev" ] && [ "$rev" != "$(git rev-parse HEAD)" ] && { echo "$rev"; return 0; }
  done
  return 0
}

breaking() {
  local tmp=$1 rev
  if ! git rev-parse --verify --quiet HEAD >/dev/null; then
    echo "proto-breaking: skipped, this is not a git checkout"
    return 0
  fi
  rev=$(base)
  if [ -z "$rev" ]; then
    echo "proto-breaking: skipped, no base: no release tag, and HEAD has not left main (set PROTO_BASE)"
    return 0
  fi
  if ! git cat-file -e "$rev:proto" 2>/dev/null; then
    echo "proto-breaking: skipped, $rev has no protos"
    return 0
  fi
  git archive "$rev" proto | tar -x -C "$tmp"
  cp buf.yaml "$tmp/"
  "$buf" breaking --against "$tmp"
  echo "proto-breaking: compatible with $rev"
}

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT
case ${1:-} in
  generate | check | breaking) "$1" "$tmp" ;;
  *) sed -n '2,7s/^# \{0,1\}//p' "$0" >&2; exit 2 ;;
esac
