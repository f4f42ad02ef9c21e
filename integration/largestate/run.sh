#!/usr/bin/env bash
# run.sh TURNS [FLAGS...] - builds the programs of the benchmark of large state, and runs the given turns. See README.md.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

turns=${1:?usage: run.sh TURNS [FLAGS...]}
here=./integration/largestate
built=$PWD/build/large-state
CGO_ENABLED=0 go build -o "$built/" $here/job ./cmd/holdfastd ./cmd/holdfast
if [[ $turns == *flink* ]]; then
  if ! cmp -s $here/flink/pom.xml "$built/flink/pom.xml"; then
    rm -rf "$built/flink"
    ${MVN:-mvn} -B -q -f $here/flink/pom.xml org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory="$built/flink"
    cp $here/flink/pom.xml "$built/flink"
  fi
  javac -proc:none -nowarn -cp "$built/flink/*" -d "$built/classes" $here/flink/LargeState.java
fi
HOLDFAST_TEST_BIN=$built go test -tags=full $here -count=1 -v -timeout 3h -turns "$turns" -programs "$built" "${@:2}"
