#!/usr/bin/env bash
# Plants the bugs of integration/planted/README.md one by one: the test of each must fail, with its message. First the same
# tests without a bug: they must pass. `check` only looks whether each patch applies, `list` names the bugs.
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
out=$tmp/out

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
  local rapid=() tags=() patches=()
  [ "$1" = - ] || patches=("$1")
  # Tests of a version gate are those of the release after this one.
  if [[ $3 == TestNext_* ]]; then
    patches+=(next-release) tags=(-tags=next_version)
  fi
  grep -qlE '"pgregory.net/rapid"' "$2"/*_test.go && rapid=(-rapid.seed="${HOLDFAST_TEST_SEED:-1}" -rapid.checks="$4" -rapid.nofailfile -rapid.shrinktime=1s)
  local flags=${GOFLAGS:-}
  if [ ${#patches[@]} -gt 0 ]; then
    rm -rf "$tmp/tree"
    flags="$flags -overlay=$(scripts/overlay.sh "$tmp/tree" "${patches[@]}")" || return 3
  fi
  HOLDFAST_TEST_PLANTED=${1#-} HOLDFAST_TEST_PATIENCE=${HOLDFAST_TEST_PATIENCE:-20s} GOFLAGS=$flags \
    go test -count=1 -vet=off -timeout=5m "${tags[@]}" "${@:5}" -run="^${3//|/|^}" "$2" "${rapid[@]}" >"$out" 2>&1
}

bad=0
all_ran() { for test in ${1//|/ }; do grep -q "^--- PASS: ${test%%[$/]*}" "$out" || return 1; done; }
# The tests of a package are linked once; those of the next release are a program of their own.
while IFS=$'\t' read -r package tests; do
  begin=$SECONDS
  if run - "$package" "$tests" 100 -v && all_ran "$tests"; then
    printf '%-26s %-36s passes      %3d s\n' '-' "$package" $((SECONDS - begin))
  else
    printf '%-26s %-36s FAILS WITHOUT A BUG: %s\n' '-' "$package" "$tests"
    grep -v '^ *time=\|^=== ' "$out" | tail -n 60 >&2 || true # without the logs of nodes, which hide the test's message
    bad=1
  fi
done < <(cut -f2,3 <<<"$selected" | sort -u |
  awk -F '\t' '{ k = $1 FS ($2 ~ /^TestNext_/); all[k] = all[k] "|" $2 } END { for (k in all) { split(k, of); print of[1] FS substr(all[k], 2) } }' | sort)

while IFS=$'\t' read -r bug package test message _; do
  begin=$SECONDS
  # Compiling takes longer than most of the tests, and a third less without inlining.
  if run "$bug" "$package" "$test" 20000 -gcflags='-l -dwarf=false'; then
    printf '%-26s %-36s NOT CAUGHT  %3d s\n' "$bug" "$test" $((SECONDS - begin))
    bad=1
  elif ! grep -qF -- "$message" "$out" || ! grep -q '^--- FAIL\|^ *--- FAIL' "$out"; then
    printf '%-26s %-36s FAILS OTHERWISE, without "%s"\n' "$bug" "$test" "$message"
    grep -v '^ *time=\|^=== ' "$out" | tail -n 60 >&2 || true
    bad=1
  else
    printf '%-26s %-36s caught      %3d s\n' "$bug" "$test" $((SECONDS - begin))
  fi
done <<<"$selected"
[ $bad -eq 0 ]
