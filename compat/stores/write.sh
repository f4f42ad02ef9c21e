#!/usr/bin/env bash
# write.sh CHECKOUT [COMMIT] - lets a release write the stores that later builds must open.
#
# CHECKOUT is a work tree of the release with `make build` done, for example of `git worktree add --detach`. Its
# binaries run three nodes on 127.77.0.1 to 127.77.0.3, and the programs of compat/programs, built against its client,
# run the jobs. What is left on the disk when all of them are killed becomes COMMIT.tar.gz here.
#
# Expected values come from the release, too:
#   HOLDFAST_TEST_BIN=CHECKOUT/bin go test ./compat/stores -run 'Stores$/COMMIT' -update
set -euo pipefail
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
release=$(cd "${1:?usage: write.sh CHECKOUT}" && pwd)
commit=${2:-$(git -C "$release" rev-parse --short=8 HEAD)}

mkdir -p "$release/compat/programs"
cp -r "$here/../programs/go" "$release/compat/programs/"
(cd "$release" && go build -o bin/compat-program ./compat/programs/go)

# The specifications of jobs name this directory, so the tests unpack into the same one.
root=/tmp/holdfast-compat
exec 9>"$root.lock"
flock 9
rm -rf "$root"
mkdir -p "$root"/{cluster/logs,files,config}
export PATH=$release/bin:$PATH HOLDFASTD=$release/bin/holdfastd XDG_CONFIG_HOME=$root/config
export HOLDFAST_ADDRESS=127.77.0.1:7070,127.77.0.2:7070,127.77.0.3:7070

# A small log, with snapshots.
nodes() {
  HOLDFAST_STORAGE_ALLOWED_ROOTS=file://$root/files HOLDFAST_SESSION_TIMEOUT='2 s' HOLDFAST_HEARTBEAT_INTERVAL='500 ms' \
    HOLDFAST_RAFT_SNAPSHOT_THRESHOLD=150 HOLDFAST_RAFT_SNAPSHOT_INTERVAL='1 s' HOLDFAST_RAFT_TRAILING_LOGS=50 \
    holdfast cluster "$@" --dir "$root/cluster" >&2
}
start() { # start JOB FLAG... - a program in the background
  compat-program kinds -name "$@" >"$root/$1.out" 2>"$root/$1.err" &
}
reaches() { # reaches STATUS JOB... - waits until each has it, and a few checkpoints if it runs
  local job tries=0
  for job in "${@:2}"; do
    until holdfast list | awk -v job="$job" -v status="$1" '$1 == job && $2 == status && (status != "RUNNING" || $4 > 2) { found = 1 } END { exit !found }'; do
      [ $((tries += 1)) -lt 200 ] || { echo "write.sh: $job is not $1" >&2; tail -n 5 "$root/$job.err" >&2; exit 1; }
      sleep 0.1
    done
  done
}
kill_programs() { jobs -p | xargs -r kill -KILL 2>/dev/null || true; }
cleanup() {
  kill_programs
  nodes stop --hard 2>/dev/null || true
  rm -rf "$root"
}
trap cleanup EXIT

node() { echo "{\"name\": \"n$1\", \"client_address\": \"127.77.0.$1:7070\", \"peer_address\": \"127.77.0.$1:7080\", \"pid\": 0}"; }
echo "{\"version\": 1, \"nodes\": [$(node 1), $(node 2), $(node 3)]}" >"$root/cluster/cluster.json"
nodes start

# One without checkpoints, whose state is lost with its node: SUSPENDED.
start suspended -interval 0 -backend filesystem -records 100000 -rate 50
until grep -q key- "$root/suspended.out"; do sleep 0.1; done
nodes stop --hard
nodes start
reaches SUSPENDED suspended

# FINISHED ones. Nothing listens where the second one writes to: its output waits.
compat-program kinds -name finished -records 20 >/dev/null
compat-program kinds -name unpublished -records 20 -output 127.77.0.4:9092 >/dev/null

# For each backend a savepoint, and a checkpoint that is kept when the job is cancelled.
backends=(memory filesystem rocksdb)
for backend in "${backends[@]}"; do
  start "kept-$backend" -backend "$backend" -storage "file://$root/files/checkpoints" -records 1000 -rate 80
done
reaches RUNNING kept-{memory,filesystem,rocksdb}
for backend in "${backends[@]}"; do
  holdfast savepoint "kept-$backend" "file://$root/files/savepoint-$backend" >&2
  holdfast cancel "kept-$backend" >&2
done

# For each backend a job that runs when the cluster is killed. That of memory has its checkpoints in the log.
start running-memory -backend memory -records 240 -rate 40
start running-filesystem -backend filesystem -storage "file://$root/files/checkpoints" -records 240 -rate 40
start running-rocksdb -backend rocksdb -storage "file://$root/files/checkpoints" -records 240 -rate 40
reaches RUNNING running-{memory,filesystem,rocksdb}
holdfast snapshot save "$root/files/backup.snap" >&2
holdfast list >&2
# Let the log settle. The next leader may commit or drop an entry that only some nodes have, so no expected value would hold.
jobs -pr | xargs -r kill -STOP
sleep 0.7
nodes stop --hard
kill_programs

# Holes in the files of the log and what it no longer uses pack to nothing.
tar -C "$root" --sort=name --owner=0 --group=0 --exclude='*.sock' --exclude=LOCK --exclude=cluster.lock -cf - cluster/cluster.json cluster/n1 cluster/n2 cluster/n3 files |
  gzip -9n >"$here/$commit.tar.gz"
ls -l "$here/$commit.tar.gz" >&2
