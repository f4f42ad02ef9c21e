#!/usr/bin/env bash
# Builds and runs the benchmark's queries in Java. SYSTEM is java (Holdfast) or flink.
#
#   run.sh fetch DIR                copies Flink's jars, which flink/pom.xml lists, into DIR. Set FLINK_LIB to that directory.
#   run.sh build SYSTEM OUT         compiles into the directory OUT
#   run.sh run SYSTEM OUT ARGS...   ARGS: servers topic query backend dir job events parallelism
#   run.sh sql flink OUT ARGS...    ARGS: backend dir interval. flink/Script.java describes the input
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
root=$here/../../..
# The heap is touched in advance, so that its page faults are not measured. Compiler threads stay, so that their time can be left out.
warm=(-XX:+AlwaysPreTouch -XX:-UseDynamicNumberOfCompilerThreads)

case "${1:-} ${2:-}" in
  "fetch "?*)
    mkdir -p "$2"
    ${MVN:-mvn} -B -q -f "$here/flink/pom.xml" org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies \
      -DoutputDirectory="$(cd "$2" && pwd)"
    ;;
  "build java")
    make -s -C "$root/clients/java" classes
    mkdir -p "$3"
    rm -rf "$3/classes"
    cp -r "$root/build/java/classes" "$root/build/java/classpath" "$3"
    javac -proc:none -Xlint:all,-serial -Werror -cp "$3/classes:$(cat "$3/classpath")" -d "$3/classes" "$here"/*.java "$here/holdfast/Engine.java"
    ;;
  "build flink")
    mkdir -p "$3"
    { cat "$here/flink/imports.txt"; grep -v '^import io\.holdfast\.' "$here/Queries.java"; } >"$3/Queries.java"
    javac -proc:none -nowarn -cp "${FLINK_LIB:?must name the directory with the jars of Flink}/*" -d "$3/flink-classes" \
      "$3/Queries.java" "$here/Event.java" "$here"/flink/*.java
    mkdir -p "$3/flink-classes/META-INF/services"
    echo RecordCounts >"$3/flink-classes/META-INF/services/org.apache.flink.metrics.reporter.MetricReporterFactory"
    ;;
  "run java")
    # The state is on the nodes.
    exec java -Xms1g -Xmx1g "${warm[@]}" -cp "$3/classes:$(cat "$3/classpath")" Queries "${@:4}"
    ;;
  "run flink" | "sql flink")
    case $1:${6:-} in
      sql:*) main=Script heap=(-Xms8g -Xmx8g) ;;
      # These queries have little state.
      run:append | run:upsert | run:parquet | run:avro* | run:csv) main=Connectors heap=(-Xms1g -Xmx1g) ;;
      *) main=Queries heap=(-Xms4g -Xmx4g) ;;
    esac
    exec java "${heap[@]}" "${warm[@]}" --add-opens=java.base/{java.{util,lang,io,net,nio,time,util.concurrent.atomic},sun.nio.ch}=ALL-UNNAMED \
      -cp "$3/flink-classes:${FLINK_LIB:?must name the directory with the jars of Flink}/*" "$main" "${@:4}"
    ;;
  *)
    echo "usage: run.sh fetch DIR | build java|flink OUT | run java|flink OUT ARGS... | sql flink OUT ARGS..." >&2
    exit 2
    ;;
esac
