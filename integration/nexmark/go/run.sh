#!/usr/bin/env bash
# run.sh build SYSTEM OUT | run SYSTEM OUT ARGS... - builds or runs the Go program for Holdfast (go) or the plain loop (loop).
set -euo pipefail
usage="usage: run.sh build|run go|loop OUT [ARGS...]"
verb=${1:?$usage} system=${2:?$usage} out=$(realpath -m "${3:?$usage}")
shift 3
cd "$(dirname "${BASH_SOURCE[0]}")"

case $verb:$system in
  build:go) CGO_ENABLED=0 go build -o "$out/go" ./job ;;
  build:loop) CGO_ENABLED=0 go build -o "$out/loop" ./loop ;;
  run:go | run:loop) exec "$out/$system" "$@" ;;
  *) echo "$usage" >&2; exit 2 ;;
esac
