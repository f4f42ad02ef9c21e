#!/usr/bin/env bash
# bench-figures.sh [NAME...] - measures the raw results in docs/figures again (all, or those named), one after the other.
# Two hours on two quiet cores; `make figures` then writes the pages. Those that compare with Flink need FLINK_LIB.
# They and python pass on the flags in NEXMARK_ARGS.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

declare -A commands=(
  [publish]='scripts/bench-kafka.sh publish'
  # Somewhat less than half of the highest rate with exactly-once output.
  [publish-half]='scripts/bench-kafka.sh publish --records 100000 --rounds 1 --rate 150000'
  [recovery]='scripts/bench-kafka.sh recovery'
  [failover]='bin/holdfast bench failover --kills 30'
  [jobs]='bin/holdfast bench jobs'
)
order=(failover jobs publish publish-half recovery flink python connectors avro avro-nodes large-state)
# The groups of integration/nexmark/README.md that are published. Pathway takes minutes for sessions.
declare -A groups=(
  [flink]='flink,go,java/headline/2000000'
  [avro-nodes]='go,flink/avro-nodes/20000000'
  [python]='python,quix,bytewax,pathway/join,table/300000 python,quix,bytewax/sessions/300000'
)
for name in "${@:-${order[@]}}"; do
  if [ -n "${groups[$name]:-}" ]; then
    # shellcheck disable=SC2086
    go run ./integration/nexmark -report "docs/figures/$name.json" ${NEXMARK_ARGS:-} ${groups[$name]}
    continue
  fi
  if [[ $name == connectors || $name == avro ]]; then
    make -s "bench-$name" NEXMARK_ARGS="-report docs/figures/$name.json ${NEXMARK_ARGS:-}"
    continue
  fi
  if [ "$name" = large-state ]; then
    make -s bench-large-state TEST_ARGS="-report $PWD/docs/figures/large-state.json"
    continue
  fi
  [ -n "${commands[$name]:-}" ] || { echo "bench-figures.sh: $name is none of ${order[*]}" >&2; exit 2; }
  echo "== $name" >&2
  # shellcheck disable=SC2086
  ${commands[$name]} -o json >"docs/figures/$name.json.new"
  mv "docs/figures/$name.json.new" "docs/figures/$name.json"
done
