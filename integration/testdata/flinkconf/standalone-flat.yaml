################################################################################
# A standalone cluster: what conf/flink-conf.yaml looks like after some years.
################################################################################
jobmanager.rpc.address: jobmanager-1.example.com
jobmanager.rpc.port: 6123
jobmanager.bind-host: 0.0.0.0
jobmanager.memory.process.size: 1600m
taskmanager.bind-host: 0.0.0.0
taskmanager.host: localhost
taskmanager.memory.process.size: 4096m
taskmanager.memory.managed.fraction: 0.4
taskmanager.numberOfTaskSlots: 4
parallelism.default: 1

high-availability: zookeeper
high-availability.storageDir: hdfs:///flink/ha/
high-availability.zookeeper.quorum: zk-1:2181,zk-2:2181,zk-3:2181

state.backend: org.apache.flink.contrib.streaming.state.RocksDBStateBackendFactory
state.backend.incremental: true
state.backend.rocksdb.localdir: /data/rocksdb
state.checkpoints.dir: file://DIR/checkpoints
state.savepoints.dir: file://DIR/savepoints
state.checkpoints.num-retained: 3
execution.checkpointing.interval: 1000
execution.checkpointing.mode: EXACTLY_ONCE
execution.checkpointing.timeout: 10min
execution.checkpointing.min-pause: 0
execution.checkpointing.max-concurrent-checkpoints: 2
execution.checkpointing.externalized-checkpoint-retention: RETAIN_ON_CANCELLATION
execution.checkpointing.unaligned: false

jobmanager.execution.failover-strategy: region
restart-strategy: fixed-delay
restart-strategy.fixed-delay.attempts: 2147483647
restart-strategy.fixed-delay.delay: 0 s

rest.port: 8081
web.submit.enable: false
web.access-control-allow-origin: "*"
io.tmp.dirs: /tmp
classloader.resolve-order: parent-first
env.java.opts: "-XX:+UseG1GC -Dlog.prefix=a: b"
historyserver.web.port: 8082
historyserver.archive.fs.dir: hdfs:///completed-jobs/
metrics.reporter.prom.class: org.apache.flink.metrics.prometheus.PrometheusReporter
metrics.reporter.prom.port: 9250-9260
# set again by a script that appends
taskmanager.numberOfTaskSlots: 8
