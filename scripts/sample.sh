#!/usr/bin/env bash
# sample.sh [--list] PARTS [DAY] - one part in PARTS of the tests that `make test` leaves out: first those of what has changed, then by the date.
#
# There are five lists: packages with all their random cases, packages under the race detector, planted bugs, scenarios in process, and
# scenarios with real processes. A checksum of its name gives each entry one of PARTS days, and the sample has as many entries as today has.
# Entries that concern a changed package go first; among equals, the entry whose day comes soonest wins.
# DAY (days since 1970) repeats the choice of another day. --list prints the choice and runs nothing.
# env: SAMPLE_BASE, the commit since which changes count. By default that is where the branch left origin/main; on main, a day before HEAD.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
list=false
[ "${1:-}" != --list ] || { list=true; shift; }
parts=${1:?usage: sample.sh [--list] PARTS [DAY]} day=${2:-$(($(date +%s) / 86400))}

base=${SAMPLE_BASE:-$(git merge-base HEAD origin/main 2>/dev/null || true)}
if [ -z "${SAMPLE_BASE:-}" ] && [[ -z $base || $base == "$(git rev-parse HEAD)" ]]; then
  base=$(git rev-list -1 --first-parent --before="$(($(git log -1 --format=%ct) - 86400))" HEAD)
fi
base=${base:-HEAD}
changed=$(git diff --name-only "$base" -- . ':!*.md' ':!docs' | sed -n 's|/[^/]*$||p' | sort -u)
# A scenario concerns a package of the product if it has the package's name in its own: console, rocksdb, python, exchange and so on.
subjects=$(grep -E '^(stateserver|clients|coordinator|internal|cmd)' <<<"$changed" | tr / '\n' | grep -E '^[a-z]{4,}$' | sort -u || true)
echo "== one part in $parts; repeat it with: SAMPLE_BASE=$(git rev-parse --short "$base") scripts/sample.sh $parts $day"

is_changed() { grep -qxF -- "${1#./}" <<<"$changed"; }
bug_is_changed() { sed -n 's|^+++ b/\(.*\)/[^/]*$|\1|p' "planted/$1.patch" | grep -qxF -- "${changed:-/}"; }
names_a_subject() { grep -qiF -- "${subjects:-#}" <<<"$1"; }
# choose TEST picks from the lines of its input. TEST succeeds for a line that concerns a change.
choose() {
  local name ranked
  ranked=$(LC_ALL=C sort -u | while read -r name; do
    if "$1" "$name"; then printf 0; else printf 1; fi
    echo " $((($(cksum <<<"$name" | cut -d' ' -f1) + parts - day % parts) % parts)) $name"
  done | LC_ALL=C sort -k1,1n -k2,2n -k3)
  sed -n "1,$(grep -c '^. 0 ' <<<"$ranked")s/^[0-9]* [0-9]* //p" <<<"$ranked"
}
tests_in() { grep -hoE '^func Test[A-Z][A-Za-z0-9_]*\(t ' "$@" | sed 's/^func //; s/(t $//'; }
# Directories of packages with tests, as gotest.sh wants them.
packages_in() { go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' "$@" | sed "s|^$(go list -m)|.|"; }
either() { paste -sd '|' | sed 's/.*/^(&)$/'; }

mapfile -t whole < <(packages_in ./... | grep -v '/integration\|/conformance/\|/compat' | choose is_changed)
mapfile -t racing < <(packages_in ./coordinator/... ./raftstore/... ./keyedstate/... ./stateserver/... ./internal/... ./clients/go/... | choose is_changed)
mapfile -t bugs < <(scripts/planted.sh list | choose bug_is_changed)
in_process=$(tests_in integration/*_test.go | grep -vE "${QUICK_INTEGRATION:-^$}" | choose names_a_subject)
# Each line has a package and a test.
processes=$(for dir in $(find integration/e2e -name '*_test.go' -printf '%h\n' | sort -u); do
  tests_in "$dir"/*_test.go | grep -vE "${QUICK_E2E:-^$}" | sed "s|^|./$dir |"
done | choose names_a_subject)

if $list; then
  printf 'whole %s\n' "${whole[@]}"
  printf 'race %s\n' "${racing[@]}"
  printf 'planted %s\n' "${bugs[@]}"
  printf '%s\n' "$in_process" "$processes"
  exit
fi
status=0 # one failure does not hide the others
scripts/gotest.sh 'whole packages' 15m "${whole[@]}" -- -p=2 || status=1
CGO_ENABLED=1 scripts/gotest.sh race 20m "${racing[@]}" -- -race -short -p=2 -parallel=4 || status=1
scripts/planted.sh "${bugs[@]}" || status=1
scripts/gotest.sh 'scenarios in process' 15m ./integration -- -p=1 -parallel=2 -count=1 -run="$(either <<<"$in_process")" || status=1
E2E_PKGS=$(cut -d' ' -f1 <<<"$processes" | sort -u | paste -sd ' ') \
  scripts/e2e.sh 15m -p=1 -parallel=2 -count=1 -run="$(cut -d' ' -f2 <<<"$processes" | either)" || status=1
exit $status
