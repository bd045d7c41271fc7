# Three brokers as a stateful set. Any one of them may die, and clients go on (docs/operate/deployment.md, "Several brokers"). First build the
# image, push it to your own registry, name it below, and make the secret. In this folder:
#
#   npm run --prefix .. pack
#   docker build --tag REGISTRY/millrace:VERSION .
#   kubectl create secret generic millrace --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply --filename kubernetes.yaml
#
# Programs in the same namespace connect to ws://millrace:9092. `kubectl port-forward service/millrace 9092` brings the
# dashboard to your desk, which then reaches one broker: enough for a look.
#
# Before you delete a pod by hand, or drain its machine, ask whether the cluster can do without it. `brokers list` shows the ids.
#
#   kubectl exec millrace-0 -- millrace brokers safe-to-stop ID --wait
apiVersion: v1
kind: Service
metadata:
  name: millrace
  labels: { app: millrace }
spec:
  selector: { app: millrace }
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
# Gives each broker a name of its own, also while it starts: the others must find it to begin.
apiVersion: v1
kind: Service
metadata:
  name: millrace-nodes
  labels: { app: millrace }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: millrace }
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: millrace
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: millrace } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: millrace
  labels: { app: millrace }
spec:
  serviceName: millrace-nodes
  replicas: 3
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: millrace } }
  template:
    metadata:
      labels: { app: millrace }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9092" }
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: { runAsNonRoot: true, runAsUser: 1000, runAsGroup: 0, fsGroup: 1000 }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: millrace } }
      containers:
        - name: millrace
          image: registry.invalid/millrace:0.5.0 # replace this with your image
          ports: [{ name: ws, containerPort: 9092 }]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: MILLRACE_NODE_URL, value: "ws://$(POD_NAME).millrace-nodes:9092" }
            - { name: MILLRACE_ADVERTISE, value: "ws://$(POD_NAME).millrace-nodes:9092" }
            - name: MILLRACE_JOIN
              value: "ws://millrace-0.millrace-nodes:9092,ws://millrace-1.millrace-nodes:9092,ws://millrace-2.millrace-nodes:9092"
            - { name: MILLRACE_LOG_FORMAT, value: json }
            - name: MILLRACE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: millrace, key: secret } }
          # A long recovery is not to be killed: only a process that answers nothing is.
          livenessProbe: { httpGet: { path: /livez, port: ws }, periodSeconds: 10, failureThreshold: 6 }
          # A rolling update stops the next broker only when this one has caught up.
          readinessProbe: { httpGet: { path: /caughtupz, port: ws }, periodSeconds: 5 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          resources:
            requests: { cpu: "1", memory: 1Gi }
            limits: { memory: 2Gi }
          volumeMounts: [{ name: data, mountPath: /var/lib/millrace }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
