#!/usr/bin/env bash
# run.sh BUILT ARGS... - runs Flink's program from the directory in which ../run.sh has built it.
set -euo pipefail
exec java -Xmx2g --add-opens=java.base/{java.{util,lang,io,net,nio,time,util.concurrent.atomic},sun.nio.ch}=ALL-UNNAMED \
  -cp "$1/classes:$1/flink/*" LargeState "${@:2}"
