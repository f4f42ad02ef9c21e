#!/usr/bin/env bash
# run.sh build|start python|typescript|java - builds or starts the interpreter of a language.
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$(cd "$here/../../.." && pwd)
out=$root/build/generated/${2:?usage: run.sh build|start python|typescript|java}
client=$root/clients/$2

# Several test processes share an interpreter, so none may rewrite it while another starts it.
if [ "$1" = build ]; then
  mkdir -p "$root/build/generated"
  exec 9>"$out.lock"
  flock 9
fi

# is_stale PATH... succeeds if the interpreter is missing, or older than one of the paths.
is_stale() {
  [ -n "$(find "$here/run.sh" "$@" -newer "$out/.built" 2>&1)" ]
}

case $1-$2 in
  build-python)
    make -s -C "$root" venv-python
    if [ -n "${HOLDFAST_TEST_PLANTED:-}" ]; then # a copy of the client gets the bug of integration/planted/README.md
      rm -rf "$out"
      mkdir -p "$out/clients/python"
      cp -r "$client/holdfast" "$out/clients/python"
      "$root/scripts/overlay.sh" "$out" "$HOLDFAST_TEST_PLANTED" >/dev/null
    fi
    ;;
  start-python)
    [ -z "${HOLDFAST_TEST_PLANTED:-}" ] || client=$out/clients/python
    PYTHONPATH=$client exec "$root/build/venv-python/bin/python" "$here/python/interpreter.py"
    ;;
  build-typescript)
    make -s -C "$client" build
    is_stale "$here/typescript" "$client/build/.compiled" || exit 0
    mkdir -p "$out/node_modules"
    ln -sfn "$client" "$out/node_modules/holdfast"
    echo '{"type": "module"}' >"$out/package.json"
    cp "$here/typescript/interpreter.ts" "$out"
    cd "$out"
    "$client/node_modules/.bin/tsc" --strict --skipLibCheck --target es2023 --module nodenext \
      --typeRoots "$client/node_modules/@types" --types node interpreter.ts
    touch "$out/.built"
    ;;
  start-typescript) exec node "$out/interpreter.js" ;;
  build-java)
    make -s -C "$client" ../../build/java/classes/.built
    if is_stale "$here/java" "$root/build/java/classes/.built"; then
      javac -J-XX:TieredStopAtLevel=1 -Xlint:all,-serial,-try -Werror -proc:none -d "$out" \
        -cp "$root/build/java/classes:$(<"$root/build/java/classpath")" "$here"/java/*.java
      touch "$out/.built"
    fi
    ;;
  start-java) exec "$client/scripts/java.sh" "$out" Interpreter ;;
  *) echo "usage: run.sh build|start python|typescript|java" >&2; exit 2 ;;
esac
