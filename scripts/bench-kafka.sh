#!/usr/bin/env bash
# bench-kafka.sh NAME [FLAGS...] - the measurement NAME of holdfast bench with a Kafka of its own, which it takes
# down again.
# bench-kafka.sh --exec COMMAND... - runs the command instead, with the broker's address in HOLDFAST_TEST_KAFKA.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

kafka=$PWD/integration/kafka/kafka.sh
dir=$(mktemp -d)
port=
# shellcheck disable=SC2317
cleanup() {
  [ -z "$port" ] || "$kafka" down --port "$port" --dir "$dir/kafka" --hard --clean >/dev/null 2>&1 || true
  rm -rf "$dir"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

servers=
# Another run may hold a port or take it in this moment: then the next one.
for port in 18092 18292 18492 18692 18892; do
  if servers=$("$kafka" up --port "$port" --dir "$dir/kafka" --clean 2>"$dir/up.log"); then
    break
  fi
done
[ -n "$servers" ] || { cat "$dir/up.log" >&2; echo "bench-kafka.sh: no Kafka" >&2; exit 1; }
name=${1:?usage: bench-kafka.sh NAME [FLAGS...]}
shift
if [ "$name" = --exec ]; then
  HOLDFAST_TEST_KAFKA=$servers "$@"
  exit
fi
# It has librdkafka among its readers.
[ "$name" != intake ] || scripts/with-librdkafka.sh go build -o bin/holdfast-bench ./cmd/holdfast-bench
bin/holdfast bench "$name" --bootstrap-servers "$servers" "$@"
