# Four processes, each with an agent that has its state on disk. The cluster allows the directory of the checkpoints.
image: {repository: my-registry/wordcount, tag: "7"}
parallelism: 4
config:
  state.backend.type: rocksdb
  execution.checkpointing: {interval: 10 s, dir: "s3://my-bucket/holdfast/checkpoints"}
agent:
  mode: sidecar
  image: {repository: my-registry/holdfast}
  envFrom:
    - secretRef: {name: holdfast-s3}
