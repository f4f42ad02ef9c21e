#!/usr/bin/env bash
# Builds and runs the benchmark's queries in TypeScript.
#
#   run.sh build typescript OUT         compiles the client and the queries into the directory OUT
#   run.sh run typescript OUT ARGS...   ARGS: servers topic query backend dir job events parallelism
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
client=$(cd "$here/../../../clients/typescript" && pwd)

case "${1:-} ${2:-}" in
  "build typescript")
    make -s -C "$client" build
    rm -rf "$3/node_modules"
    mkdir -p "$3/node_modules/holdfast"
    cp -r "$client/package.json" "$client/dist" "$3/node_modules/holdfast"
    cp -r "$client/node_modules/@bufbuild" "$3/node_modules"
    cp "$here/queries.ts" "$3/queries.mts"
    cd "$3"
    "$client/node_modules/.bin/tsc" --ignoreConfig --strict --noUncheckedIndexedAccess --skipLibCheck --target es2023 --module nodenext \
      --typeRoots "$client/node_modules/@types" --types node queries.mts
    ;;
  "run typescript")
    exec node "$3/queries.mjs" "${@:4}"
    ;;
  *)
    echo "usage: run.sh build typescript OUT | run typescript OUT ARGS..." >&2
    exit 2
    ;;
esac
