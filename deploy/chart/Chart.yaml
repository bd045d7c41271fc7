apiVersion: v2
name: millrace
description: A cluster of Millrace brokers
type: application
version: 0.11.0
appVersion: "0.11.0"
# The node ids come from the label apps.kubernetes.io/pod-index, which pods have since 1.28.
kubeVersion: ">=1.28.0-0"
