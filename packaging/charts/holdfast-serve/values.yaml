# docs/reference/sql-deployment.md explains how to serve a database.

image:
  # Required.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The Secret, and the key in it, that has the database's URL with its password. The Secret is required.
database:
  secret: ""
  key: url

# Further flags of `holdfast sql serve`, such as [-p, "2"].
args: []
# One pod serves the database, and the others stand by.
replicas: 1

# Without a volume, each new pod computes the views again.
storage:
  persistent: true
  size: 10Gi
  className: ""

monitoring:
  # For the Prometheus operator: a PodMonitor, and a PrometheusRule with docs/alerts.yaml.
  podMonitor: false
  alerts: false
  # Labels by which your Prometheus selects them.
  labels: {}

# As in a pod.
resources:
  requests: {cpu: 100m, memory: 1Gi}
  limits: {memory: 1Gi}
env: []
volumes: []
volumeMounts: []
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
