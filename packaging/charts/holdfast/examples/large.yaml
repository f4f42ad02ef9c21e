# Five nodes on machines of their own, an agent beside the programs of each other machine, checkpoints and backups in S3, and monitoring.
config:
  storage.allowed-roots: s3://my-bucket/holdfast
  state.cache-size: 2 gb
  log.format: json
backup: {directory: "s3://my-bucket/holdfast/backups", interval: 6 h}
envFrom:
  - secretRef: {name: holdfast-s3} # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY
nodes:
  replicas: 5
  storage: {size: 200Gi, className: local-ssd}
  resources:
    requests: {cpu: "4", memory: 16Gi}
    limits: {memory: 16Gi}
  nodeSelector: {pool: holdfast}
  tolerations:
    - {key: pool, value: holdfast, effect: NoSchedule}
agents:
  enabled: true
  resources:
    requests: {cpu: "2", memory: 8Gi}
    limits: {memory: 8Gi}
monitoring:
  podMonitor: true
  alerts: true
  dashboard: true
  labels: {release: prometheus}
