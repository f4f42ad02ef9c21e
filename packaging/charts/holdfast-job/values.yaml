# docs/guides/kubernetes.md explains how to deploy a job, a new version of it, and how to go back.

# Name of the job in Holdfast. Default: that of the Helm release.
jobName: ""

# The program. A change of image, command, args, env, envFrom or config is a new version, which takes the job over.
image:
  # Both are required. Give each build a tag of its own, or add its digest: 7@sha256:...
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
command: []
args: []
env: []
envFrom: []
# Keys of jobs from docs/reference/configuration.md, such as execution.checkpointing.interval.
config: {}

# Subtasks of each operator, or auto. A change rescales the job.
parallelism: 1
# Processes. Default: as many as the parallelism; more are standbys. Required with auto.
replicas: 0

# Any text. Change it to start a job again that was cancelled or stopped.
submission: ""

# For the next version; see docs/guides/releases.md. Remove them with the version after it.
takeOver:
  # States that it may drop, as UID/STATE.
  allowDrop: []
  # Begin without state and positions.
  fresh: false
  # The generation that it replaces, for a job that is locked.
  replaces: 0

# The cluster, as the chart holdfast has installed it.
cluster:
  name: holdfast
  # Default: that of this release. In another one, copy the Secrets that the job needs, and for a sidecar NAME-config.
  namespace: ""
  domain: cluster.local
  # Client addresses of another cluster, comma-separated. Not together with an agent.
  address: ""
  tls: true
  # Secret with tls.crt, tls.key and ca.crt of the program. Default: NAME-jobs-tls.
  tlsSecret: ""
  # Secret with the key token, for a program that is known by a token. At the socket of an agent no certificate counts.
  tokenSecret: ""

agent:
  # Which node hosts the program's state.
  #   none     any node with a vote.
  #   sidecar  an agent in each pod. It is a node: trust the program like one.
  #   machine  the agent of the machine, with agents.enabled in the chart holdfast.
  mode: none
  # The rest is for a sidecar. Give it what env, envFrom and volumeMounts of the chart holdfast give the nodes.
  image:
    repository: ""
    # Default: the chart's appVersion.
    tag: ""
  env: []
  envFrom: []
  volumeMounts: []
  # access.tokensSecret of the cluster, if the program has a token.
  tokensSecret: ""
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}

# Where the program answers its readiness probe.
readyPort: 8080
# After so many seconds without progress the Deployment counts as failed; the old version keeps the job.
progressDeadlineSeconds: 600

# As in a pod.
resources: {}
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
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
