# The checkpoint example, which is in Holdfast's own image.
image: {repository: my-registry/holdfast, tag: 0.6.0}
command: [holdfast-example-checkpoint]
args: [-checkpoint-enable, -key-by, record, -bootstrap-servers, "kafka:9092", -topic, input-topic, -auto-offset-reset, earliest]
