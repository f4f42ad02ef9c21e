#!/usr/bin/env bash
# gotest.sh NAME LIMIT PATTERN... [-- GO-TEST-FLAGS...] - runs one tier of tests within LIMIT (like 3m).
#
# A PATTERN is a package pattern of the go command, or !PATTERN to leave packages out. Packages without
# tests are left out, so that the last line is an "ok" or a "FAIL" of go test. A tier without any test is
# an error: a check that checks nothing must not be green. Vet is left to `make lint`.
#
# On a virtual machine whose host is overloaded, processes stand still for seconds, and healthy clusters lose their leaders.
# If the host took at least 5 % of the processor time during the tier, up to three failed tests run a second time.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

[ $# -ge 3 ] || { sed -n '2,6s/^# \{0,1\}//p' "$0" >&2; exit 2; }
name=$1 limit=$2
shift 2
want=() without=()
while [ $# -gt 0 ]; do
  case $1 in
    --) shift; break ;;
    !*) without+=("${1#!}") ;;
    *) want+=("$1") ;;
  esac
  shift
done

# The go command fails on a directory that does not exist.
present() {
  local p d
  for p in "$@"; do
    d=${p%...}
    [ -d "$d" ] && echo "$p"
  done
  return 0
}

with_tests() {
  local found
  mapfile -t found < <(present "$@")
  [ ${#found[@]} -gt 0 ] || return 0
  # -e: a broken package is go test's to report, beside the results of the others.
  go list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' "${found[@]}"
}

listed=$(with_tests "${want[@]}")
if [ ${#without[@]} -gt 0 ]; then
  left_out=$(with_tests "${without[@]}")
  # grep's status 1 (no line left) is told by the check below.
  listed=$(grep -vxF -e "$left_out" <<<"$listed" || true)
fi
mapfile -t packages < <(grep . <<<"$listed" || true)
[ ${#packages[@]} -gt 0 ] || { echo "gotest.sh: $name: no tests in ${want[*]}" >&2; exit 1; }

echo "== $name: ${#packages[@]} packages, limit $limit"
seconds=$(( $(sed -E 's/^([0-9]+)m$/\1*60/; s/^([0-9]+)s$/\1/' <<<"$limit") ))
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkfifo "$work/pipe"

# go test's own limit counts for each package and prints the goroutines. The outer one counts for the
# tier and includes compiling, for which it leaves the same time again. It ends the whole process group;
# in the background, so that an interrupt of this script reaches it.
go_test() {
  local status=0 copier
  tee "$work/output" <"$work/pipe" &
  copier=$!
  timeout --kill-after=20 "$((seconds * 2 + 120))" go test -vet=off -timeout="$limit" "$@" </dev/null >"$work/pipe" &
  pid=$!
  trap 'kill -TERM "$pid" 2>/dev/null; wait "$pid"; exit 130' INT TERM
  wait "$pid" || status=$?
  wait "$copier"
  [ "$status" -ne 124 ] || echo "gotest.sh: $name: not finished after $((seconds * 2 + 120)) s" >&2
  return "$status"
}

# Prints the processor time of this machine so far, and the part of it that the host has given to other machines. Only Linux says so.
ticks() { awk '/^cpu / { print $2 + $3 + $4 + $5 + $6 + $7 + $8 + $9, $9 }' /proc/stat 2>/dev/null || echo 0 0; }

# Prints the package and the name of each failed test. It prints nothing if there are more than three, or after any other kind of
# failure: a build error, a panic, a timeout or a data race.
failed_tests() {
  awk '/^panic: |^fatal error: |WARNING: DATA RACE/ { other = 1 }
    /^--- FAIL: / { names[n++] = $3 }
    /^FAIL\t/ { other = other || n == placed + 0; while (placed + 0 < n) { lines = lines $2 " " names[placed++] "\n" } }
    END { if (!other && n <= 3 && n == placed + 0) printf "%s", lines }' "$work/output"
}

read -r all_before stolen_before < <(ticks)
status=0
go_test "${packages[@]}" "$@" || status=$?
read -r all stolen < <(ticks)
stolen=$((100 * (stolen - stolen_before) / (all - all_before + 1)))
mapfile -t failed < <(failed_tests)
if [ "$status" -ne 1 ] || [ "$stolen" -lt 5 ] || [ ${#failed[@]} -eq 0 ]; then
  exit "$status"
fi
for line in "${failed[@]}"; do
  read -r package test <<<"$line"
  echo "== $name: the host took $stolen % of this machine's processor time, so $test runs a second time. Read its first failure above all the same"
  go_test "$package" "$@" -count=1 -run="^$test\$"
done
