#!/usr/bin/env bash
# tools.sh schemathesis | flink - fetches a tool of these tests on first use, and prints its directory.
#
#   schemathesis  a Python environment with testdata/requirements.txt
#   flink         the jars of testdata/pom.xml: Flink's command line
# They are kept in ${XDG_CACHE_HOME:-~/.cache}/holdfast/rest, by the content of that file.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/testdata"

schemathesis() {
  python3 -m venv "$1"
  "$1/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps --requirement requirements.txt
}

flink() {
  mkdir "$1"
  cp pom.xml "$1"
  (cd "$1" && ${MVN:-mvn} -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DincludeScope=runtime -DoutputDirectory=.)
}

case ${1:-} in
  schemathesis) pins=requirements.txt ;;
  flink) pins=pom.xml ;;
  *) echo "usage: tools.sh schemathesis | flink" >&2; exit 2 ;;
esac
dir=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/rest/$1-$(sha256sum <"$pins" | cut -c1-16)
mkdir -p "${dir%/*}"
exec 9>"$dir.lock"
flock 9
if [ ! -e "$dir/.complete" ]; then
  rm -rf "$dir"
  "$1" "$dir" >&2
  touch "$dir/.complete"
fi
echo "$dir"
