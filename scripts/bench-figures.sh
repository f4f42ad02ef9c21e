#!/usr/bin/env bash
# bench-figures.sh [NAME...] - measures the raw results in docs/figures again (all, or those named), one after the other.
# Two hours on two quiet cores; `make figures` then writes the pages. nexmark and connectors need FLINK_LIB, and pass on the flags in NEXMARK_ARGS.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

declare -A commands=(
  [publish]='scripts/bench-kafka.sh publish'
  # Half of what the guarantee none came to.
  [publish-half]='scripts/bench-kafka.sh publish --records 100000 --rounds 1 --rate 300000'
  [recovery]='scripts/bench-kafka.sh recovery'
  [recovery-region]='scripts/bench-kafka.sh recovery --parallelism 4 --kills 3'
  [intake]='scripts/bench-kafka.sh intake'
  [count]='scripts/bench-kafka.sh count --keys 100000,1000000,zipf:100000,1 --peers job,batches,loop --rounds 5'
  [count-rocksdb]='scripts/bench-kafka.sh count --keys 100000 --backends rocksdb --peers job,loop --rounds 5'
  [count-memory]='scripts/bench-kafka.sh count --keys 100000 --backends memory --peers job,batches'
  [count-intervals]='scripts/bench-kafka.sh count --keys 100000 --rounds 5 --peers job --interval 100ms,1s,1h'
  [clients]='scripts/bench-clients.sh --records 6000000'
  [simple]='scripts/bench-kafka.sh count --peers job,simple --records 16000000 --rounds 5'
  [exchange]='scripts/bench-kafka.sh count --peers chained,exchange --records 5000000'
  [windows]='scripts/bench-kafka.sh count --peers job,minutes --records 5000000 --rounds 2'
  [timers]='bin/holdfast bench timers'
  [slow]='scripts/bench-kafka.sh slow'
  [path]='bin/holdfast bench path'
  [path-large]='bin/holdfast bench path --backends rocksdb --keys 10000000 --cache-mb 40 --batches 50'
  [cuts]='bin/holdfast bench cuts'
  [failover]='bin/holdfast bench failover --kills 30'
  [flush]='bin/holdfast bench flush'
  [jobs]='bin/holdfast bench jobs'
)
order=(failover flush jobs path path-large cuts publish publish-half recovery recovery-region intake count count-rocksdb count-memory count-intervals clients simple exchange windows timers slow nexmark nexmark-python connectors avro large-state)
# The groups of integration/nexmark/README.md that are published. Quix Streams gets fewer events, because it takes minutes for more.
nexmark=(
  'nodes,nodes-released/idle/2000000/3'
  'loop,go,flink,java/heap/4000000/3'
  'go,flink,java/last:rocksdb/2000000/3'
  'go,flink/sliding:even,join:even,interval,as-of,top/2000000/1'
  'go,flink/map:large,join:large/400000/1'
  'typescript/five/400000/1'
)
python=(
  'python-released,python,bytewax/five/400000/3'
  'python,quix/five/100000/1'
  'python/interval,left-interval,as-of/100000/1'
)
for name in "${@:-${order[@]}}"; do
  if [[ $name == nexmark || $name == nexmark-python ]]; then
    groups=("${nexmark[@]}")
    [ "$name" = nexmark ] || groups=("${python[@]}")
    # shellcheck disable=SC2086
    go run ./integration/nexmark -report "docs/figures/$name.json" ${NEXMARK_ARGS:-} "${groups[@]}"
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
