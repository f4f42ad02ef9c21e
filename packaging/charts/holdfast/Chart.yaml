apiVersion: v2
name: holdfast
description: A cluster of Holdfast, stateful stream processing for Kafka, PostgreSQL and files
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.29.0-0"
home: https://github.com/holdfast-io/holdfast
