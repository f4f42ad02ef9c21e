#!/usr/bin/env bash
# sample.sh PARTS [DAY] - one part of what `make test` leaves out, chosen by the date: PARTS days in a row meet all of it.
#
# Each list is dealt out by a checksum of the names, so a new test moves no other one to another day: packages of the race
# detector, planted bugs, packages with all of their random cases, scenarios in process, and scenarios with real processes.
# DAY (days since 1970) repeats the part of another day.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
parts=${1:?usage: sample.sh PARTS [DAY]} day=${2:-$(($(date +%s) / 86400))}
echo "== part $((day % parts + 1)) of $parts; repeat it with: scripts/sample.sh $parts $day"

todays() {
  LC_ALL=C sort -u | while read -r name; do
    [ $(($(cksum <<<"$name" | cut -d' ' -f1) % parts)) -ne $((day % parts)) ] || echo "$name"
  done
}
tests_in() { grep -hoE '^func Test[A-Z][A-Za-z0-9_]*\(t ' "$@" | sed 's/^func //; s/(t $//'; }
# Directories of packages with tests, as gotest.sh wants them.
packages_in() { go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' "$@" | sed "s|^$(go list -m)|.|"; }
either() { paste -sd '|' | sed 's/.*/^(&)$/'; }

mapfile -t packages < <(packages_in ./... | grep -v '/integration\|/conformance/\|/compat' | todays)
scripts/gotest.sh 'whole packages' 10m "${packages[@]}" -- -p=2
mapfile -t packages < <(packages_in ./coordinator/... ./raftstore/... ./keyedstate/... ./stateserver/... ./internal/... ./clients/go/... | todays)
CGO_ENABLED=1 scripts/gotest.sh race 10m "${packages[@]}" -- -race -short -p=2 -parallel=4

mapfile -t bugs < <(scripts/planted.sh list | todays)
[ ${#bugs[@]} -eq 0 ] || scripts/planted.sh "${bugs[@]}"

scenarios=$(tests_in integration/*_test.go | grep -vE "${QUICK_INTEGRATION:-^$}" | todays)
scripts/gotest.sh 'scenarios in process' 10m ./integration -- -p=1 -parallel=2 -count=1 -run="$(either <<<"$scenarios")"

# Longest of all: a package and a test each.
mapfile -t scenarios < <(for dir in $(find integration/e2e -name '*_test.go' -printf '%h\n' | sort -u); do
  tests_in "$dir"/*_test.go | grep -vE "${QUICK_E2E:-^$}" | sed "s|^|./$dir |"
done | todays)
E2E_PKGS=$(printf '%s\n' "${scenarios[@]}" | cut -d' ' -f1 | sort -u | paste -sd ' ') \
  scripts/e2e.sh 15m -p=1 -parallel=2 -count=1 -run="$(printf '%s\n' "${scenarios[@]}" | cut -d' ' -f2 | either)"
