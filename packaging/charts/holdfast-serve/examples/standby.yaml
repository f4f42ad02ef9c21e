# One pod that serves and one that stands by, both watched by Prometheus.
image: {repository: my-registry/holdfast}
database: {secret: shop-database}
replicas: 2
monitoring: {podMonitor: true, alerts: true}
