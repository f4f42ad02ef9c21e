apiVersion: v2
name: holdfast-job
description: A program that runs a job on a cluster of Holdfast; an upgrade takes the job over with its state
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.29.0-0"
home: https://github.com/holdfast-io/holdfast
