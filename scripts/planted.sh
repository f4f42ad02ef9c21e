#!/usr/bin/env bash
# Plants each bug of integration/planted/README.md in a build of its own: its test must fail, with its message. The same
# tests must pass without a bug. `check` only looks whether each patch applies, `list` names the bugs.
# usage: planted.sh check|list|all|fast|BUG...
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
[ $# -ge 1 ] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }

rows() { # bug<TAB>package<TAB>test<TAB>message<TAB>speed
  awk -F ' *\\| *' '/^\| `[a-z_]+` \| `\.\// { gsub(/`/, ""); printf "%s\t%s\t%s\t%s\t%s\n", $2, $3, $4, $5, $6 }' integration/planted/README.md
}
# What is planted is in the table, and what is in the table is planted.
diff <(rows | cut -f1 | sort) <(cd integration/planted && ls ./*.patch | sed 's|^\./||; s|\.patch$||' | grep -vx next-release | sort) ||
  { echo 'planted.sh: the table of integration/planted/README.md (<) and the patches beside it (>) differ' >&2; exit 1; }

tmp=$(mktemp -d)
trap 'rm -rf "$tmp"' EXIT

case $1 in
list) rows | cut -f1; exit ;;
check)
  bad=0
  for patch in integration/planted/*.patch; do
    name=$(basename "$patch" .patch)
    scripts/overlay.sh "$tmp/$name" "$name" >/dev/null || bad=1
  done
  exit $bad
  ;;
all) selected=$(rows) ;;
fast) selected=$(rows | awk -F '\t' '$5 == "fast"') ;;
*) selected=$(rows | grep -E "^($(IFS='|'; echo "$*"))	") ;;
esac

# Time for a search that finds nothing is bounded; one that finds something stops. It begins at one place, so that
# of several invariants that a bug breaks always the same shows first; HOLDFAST_TEST_SEED takes another.
# What the tests build themselves has the bug too: the go command takes it from GOFLAGS, the harness from
# HOLDFAST_TEST_PLANTED.
run() { # run BUG PACKAGE TESTS CHECKS [FLAGS...]
  local rapid=() tags=(-tags=full) patches=()
  [ "$1" = - ] || patches=("$1")
  # Tests of a version gate are those of the release after this one.
  if [[ $3 == TestNext_* ]]; then
    patches+=(next-release) tags=('-tags=full,next_version')
  fi
  grep -qE '^(import)?\s+"pgregory.net/rapid"$' "$2"/*_test.go && rapid=(-rapid.checks="$4" -rapid.nofailfile -rapid.shrinktime=1s)
  # The compiler runs as in the Makefile, and gives way to the tests of other bugs.
  local flags="${GOFLAGS:-} '-toolexec=nice env GOGC=off GOMEMLIMIT=3GiB'"
  if [ ${#patches[@]} -gt 0 ]; then
    flags="$flags -overlay=$(scripts/overlay.sh "$(mktemp -d "$tmp/XXXXXX")" "${patches[@]}")" || return 3
  fi
  HOLDFAST_TEST_INSTRUCTIONS=1 HOLDFAST_TEST_PLANTED=${1#-} HOLDFAST_TEST_PATIENCE=${HOLDFAST_TEST_PATIENCE:-20s} GOFLAGS=$flags \
    go test -count=1 -vet=off -timeout=10m "${tags[@]}" "${@:5}" -run="^${3//|/|^}" "$2" "${rapid[@]}"
}

report() { printf '%-28s %-56s %3d s  %s\n' "$1" "$2" $SECONDS "$3"; }

# Prints the end of a log, without the lines of nodes, which hide the test's message.
excerpt() { grep -v '^ *time=\|^=== ' "$1" | tail -n 60 >&2; }

all_passed() { # all_passed TESTS LOG
  for test in ${1//|/ }; do
    grep -q "^--- PASS: ${test%%[$/]*}" "$2" || return 1
  done
}

must_pass() { # must_pass PACKAGE<TAB>TESTS
  local package tests log=$tmp/$$.log
  IFS=$'\t' read -r package tests <<<"$1"
  if run - "$package" "$tests" 100 -v >"$log" 2>&1 && all_passed "$tests" "$log"; then
    report - "$package" passes
    return
  fi
  report - "$package" "FAILS WITHOUT A BUG: $tests"
  excerpt "$log"
  return 1
}

must_catch() { # must_catch ROW
  local bug package test message flags=() log=$tmp/$$.log
  IFS=$'\t' read -r bug package test message _ <<<"$1"
  # Optimizing takes longer than most of the tests. Without it, though, even correct code exceeds its instruction limits.
  [[ $test == TestInstructions_* ]] || flags=(-gcflags='-N -l -dwarf=false')
  if run "$bug" "$package" "$test" 20000 "${flags[@]}" >"$log" 2>&1; then
    report "$bug" "$test" 'NOT CAUGHT'
    return 1
  fi
  if grep -qF -- "$message" "$log" && grep -q '^ *--- FAIL' "$log"; then
    report "$bug" "$test" caught
    return
  fi
  report "$bug" "$test" "FAILS OTHERWISE, without \"$message\""
  excerpt "$log"
  return 1
}

# The tests of a package are linked once; those of the next release are a program of their own.
tests_by_package() {
  cut -f2,3 | sort -u |
    awk -F '\t' '{ k = $1 FS ($2 ~ /^TestNext_/); all[k] = all[k] "|" $2 } END { for (k in all) { split(k, of); print of[1] FS substr(all[k], 2) } }' | sort
}

# Calls a function with each line of the input, three at a time, because many tests find their bug by waiting.
for_each() { tr '\n' '\0' | xargs -0 -n 1 -P 3 bash -c "$1"' "$0"'; }

export tmp
export -f run report excerpt all_passed must_pass must_catch
bad=0
tests_by_package <<<"$selected" | for_each must_pass || bad=1
for_each must_catch <<<"$selected" || bad=1
[ $bad -eq 0 ] && echo "All $(grep -c . <<<"$selected") bugs were caught."
