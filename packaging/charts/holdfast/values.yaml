# docs/guides/kubernetes.md explains how to install, upgrade and change a cluster.

# Name of the cluster's objects; the chart holdfast-job refers to it. Default: that of the release.
name: ""
clusterDomain: cluster.local

image:
  # Required: where you have pushed the image of `make packages`.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Keys of docs/reference/configuration.md for all nodes and agents, such as storage.allowed-roots. A change restarts the pods one
# after the other. Names, addresses, directories and TLS are set by the chart.
config: {}

# For all nodes and agents, as in a pod: credentials of S3, HOLDFAST_SECRET_*, a shared volume for checkpoints.
env: []
envFrom: []
volumes: []
volumeMounts: []

serviceAccount:
  # Such as the role of a cloud that may use the bucket of the checkpoints.
  annotations: {}

tls:
  # Where certificates come from.
  #   generated     Helm makes them once, and keeps them on upgrades. Not for `helm template` and Argo CD, which would make
  #                 new ones each time.
  #   cert-manager  cert-manager makes and renews them.
  #   secrets       you make the Secrets.
  #   none          no TLS: whoever reaches a pod may read and change all state. It needs access.allowAnonymous.
  source: generated
  # Clients that get a certificate, in the Secret NAME-CLIENT-tls. There is always one for admin.
  clients: [jobs]
  # Further names in the certificate of the nodes.
  dnsNames: []
  # For cert-manager: an issuer that sets ca.crt, as in {name: my-ca, kind: ClusterIssuer}. Default: an authority for this
  # cluster alone.
  issuerRef: {}

# Further ports of the cluster's service: the REST API at 8081, the web console at 8080.
rest: false
console: false

# Who may do what; see docs/guides/security.md. The keys access.oidc.* belong in config.
access:
  # true: only what is granted is allowed, from the first start on. The user admin and those below administer.
  restricted: false
  # Users, or group:NAME.
  administrators: []
  # A Secret with the tokens that nodes and agents accept, as tokens.yaml. A change needs no restart.
  tokensSecret: ""
  # true: clients with a token need no certificate.
  certificateOptional: false
  # true: confirms that tls.source may be none, which admits anybody.
  allowAnonymous: false

# Backups on a schedule, as the keys backup.*: directory, interval, offset, num-retained, savepoints.
backup: {}

# The nodes with a vote.
nodes:
  replicas: 3
  # false: new pods found the cluster together. Set it to true after the first start: a pod with an empty volume then waits
  # for `holdfast cluster add`.
  join: false
  storage:
    size: 20Gi
    # Default: that of Kubernetes. Prefer local SSDs.
    className: ""
  resources:
    requests: {cpu: "1", memory: 3Gi}
    limits: {memory: 3Gi}
  # Time for which a restarted pod must be ready before the next one is stopped.
  minReadySeconds: 15
  # An upgrade changes only pods from this number on.
  partition: 0
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}

# An agent on each machine, for jobs with `agent.mode: machine`. Sidecars belong to the chart holdfast-job.
agents:
  enabled: false
  resources:
    requests: {cpu: 250m, memory: 1Gi}
    limits: {memory: 1Gi}
  maxUnavailable: 25%
  podAnnotations: {}
  podLabels: {}
  priorityClassName: ""
  nodeSelector: {}
  tolerations: []
  affinity: {}

monitoring:
  # For the Prometheus operator: a PodMonitor of nodes and agents, and a PrometheusRule with docs/alerts.yaml.
  podMonitor: false
  alerts: false
  # Labels by which your Prometheus selects them.
  labels: {}
  # A ConfigMap with docs/dashboard.json, for the sidecar of Grafana's chart.
  dashboard: false
