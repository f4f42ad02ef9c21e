apiVersion: v2
name: holdfast-serve
description: Maintains the views that a PostgreSQL database declares, without a cluster of Holdfast
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.29.0-0"
home: https://github.com/holdfast-io/holdfast
