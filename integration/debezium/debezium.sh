#!/usr/bin/env bash
# debezium.sh BOOTSTRAP-SERVERS [PROPERTY=VALUE...] - runs the real Debezium until it is killed. Without arguments it only fetches the jars.
# debezium.sh --drain - runs Drain.java, with all optimizations of the JVM.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"

lib=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/debezium-$(cksum <pom.xml | cut -d' ' -f1)
if [ ! -d "$lib" ]; then
  echo "fetching Debezium through Maven (first use)" >&2
  mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DincludeScope=runtime -DoutputDirectory="$lib.$$" >&2
  mv -T "$lib.$$" "$lib" || rm -r "$lib.$$" # another run was faster
fi
[ $# -gt 0 ] || exit 0
[ "$1" != --drain ] || exec java -Xmx1g -XX:+UseSerialGC -Dorg.slf4j.simpleLogger.defaultLogLevel=off -cp "$lib/*" Drain.java
exec java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dorg.slf4j.simpleLogger.defaultLogLevel=warn -cp "$lib/*" Capture.java "$@"
