# One node without TLS, to try Holdfast out.
tls: {source: none}
access: {allowAnonymous: true}
rest: true
console: true
nodes:
  replicas: 1
  storage: {size: 1Gi}
  resources:
    requests: {cpu: 100m, memory: 512Mi}
    limits: {memory: 512Mi}
