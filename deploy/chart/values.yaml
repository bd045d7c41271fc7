# docs/operate/kubernetes.md shows how to install and operate the chart.

# The name of the StatefulSet and of the service for clients. Empty: the release's name.
# Never change it later, because the volumes are named after it.
fullnameOverride: ""

image:
  # Build deploy/Dockerfile, push it to your own registry, and name it here.
  repository: registry.invalid/millrace
  # Empty: the chart's appVersion.
  tag: ""
  # Names of secrets for a private registry.
  pullSecrets: []

replicas: 3
# To lower `replicas`, drain the brokers of the last pods first, and list those pods' numbers here.
drainedPods: []
# Also refuses an undrained scale-down by kubectl or a GitOps tool. This creates a
# ValidatingAdmissionPolicy, which needs Kubernetes 1.30 and the rights of a cluster administrator.
admissionPolicy: false

# How long a deleted pod keeps running while another one is not ready. 0 turns that off.
stopWaitSeconds: 3600
# Lets `helm upgrade` change the pods while one is not ready. Set it only for an upgrade that repairs that pod.
upgradeWhileNotReady: false

# The secret whose key `secret` holds the cluster secret, or two lines during a rotation. Empty: the StatefulSet's name.
clusterSecret: ""

# TLS, logins and ACLs. Name either a secret or an issuer.
secure:
  # Required. With false, every pod that reaches the brokers has full access.
  enabled: null
  # A secret with the keys tls.crt, tls.key and ca.crt.
  certificateSecret: ""
  # An issuer of cert-manager that signs with a private CA.
  issuer:
    name: ""
    kind: Issuer

# Each broker's volume. An upgrade alone cannot change these: see "Grow the volumes" in the manual.
storage:
  size: 20Gi
  # Empty: the default storage class.
  className: ""

# The broker sizes its buffers from the memory limit.
resources:
  requests: { cpu: "1", memory: 1Gi }
  limits: { memory: 2Gi }

# Broker configuration, such as `num.partitions: 3`.
config: {}
# Further environment variables, such as the credentials of an object store, in Kubernetes' format.
env: []
# Further volumes of the pods and their mounts, in Kubernetes' format, such as the keys for
# MILLRACE_OIDC_KEYS. Use no subPath, because Kubernetes never updates such a file.
volumes: []
volumeMounts: []
# `::` is every address of IPv6 and IPv4, and needs no IPv6 on the machine.
listenHost: "::"

# A pod stays pending rather than share a machine with another broker.
# Set this to false only for a trial on fewer machines than brokers.
oneBrokerPerMachine: true
nodeSelector: {}
tolerations: []
podAnnotations: {}
podLabels: {}
# A high priority keeps Kubernetes from evicting a broker in favour of other pods.
priorityClassName: ""
# An existing service account, for example one with an IAM role for the object store.
# The store's URL then needs `credentials=aws`.
serviceAccountName: ""
clusterDomain: cluster.local
# Makes a new pod N broker N. A broker that already has another id keeps it, and logs a warning.
nodeIdFromPod: true

# Gives each broker a load balancer, for clients outside Kubernetes. Needs `secure`.
external:
  enabled: false
  # Clients reach pod N as NAME-N.DOMAIN:9092.
  domain: ""
  annotations: {}
  # Address ranges that may connect. Empty: all.
  sourceRanges: []

networkPolicy:
  enabled: false
  # The peers that may connect, in the format of a NetworkPolicy. Brokers always reach each other.
  # Add your programs' namespaces, and that of Prometheus.
  from:
    - podSelector: {}

# A PodMonitor, and a PrometheusRule with the alert rules, for the Prometheus operator.
prometheus:
  enabled: false
  # The labels by which your Prometheus selects those objects.
  labels: {}
  # With `secure`: a secret with the keys `username` and `password`.
  loginSecret: ""
