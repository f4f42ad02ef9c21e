#!/usr/bin/env bash
# apicurio.sh PORT - runs Apicurio Registry on 127.0.0.1, with its schemas in memory, until it is killed. Without a port it only fetches it.
set -euo pipefail

version=2.6.13.Final
dir=${XDG_CACHE_HOME:-$HOME/.cache}/holdfast/apicurio-$version
if [ ! -d "$dir" ]; then
  echo "fetching Apicurio Registry through Maven (first use)" >&2
  mkdir -p "$dir.$$"
  (
    cd "$dir.$$"
    mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -DoutputDirectory=. \
      -Dartifact="io.apicurio:apicurio-registry-app:$version:tar.gz:all" >&2
    tar -xzf ./*.tar.gz
    rm ./*.tar.gz
  )
  mv -T "$dir.$$" "$dir" || rm -r "$dir.$$" # another run was faster
fi
[ $# -gt 0 ] || exit 0
exec java -Xmx512m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Dquarkus.http.host=127.0.0.1 -Dquarkus.http.port="$1" -Dquarkus.log.level=WARN \
  -jar "$dir/apicurio-registry-app-$version-runner.jar"
