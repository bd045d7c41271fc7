# Three brokers without TLS and logins, for a trusted network. docs/operate/kubernetes.md explains them,
# and how to get a secure cluster. Replace the image below with your own, and then run:
#
#   kubectl create secret generic millrace --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply --filename kubernetes.yaml
#
# If you applied this file of release 0.5.0 or earlier, first read "Move from the manifest of 0.5.0" on that page.
# Drain a broker before you lower `replicas`: nothing in this file checks that.
#
# `npm run chart` generates this file from deploy/chart.
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: millrace
  labels:
    app: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/instance: millrace
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: millrace
---
# Clients begin here, and then connect to each broker by its own name.
apiVersion: v1
kind: Service
metadata:
  name: millrace
  labels:
    app: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/instance: millrace
spec:
  selector:
    app: millrace
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
# Gives each broker a name of its own, also while it starts: the others must find it to begin.
apiVersion: v1
kind: Service
metadata:
  name: millrace-nodes
  labels:
    app: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/instance: millrace
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app: millrace
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: millrace
  labels:
    app: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/instance: millrace
spec:
  serviceName: millrace-nodes
  replicas: 3
  podManagementPolicy: Parallel
  # Clients may have a restarted pod's old address in a DNS cache for this long.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: millrace
  template:
    metadata:
      labels:
        app: millrace
        app.kubernetes.io/name: millrace
        app.kubernetes.io/instance: millrace
      annotations:
        prometheus.io/port: "9092"
        prometheus.io/scrape: "true"
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 0
        fsGroup: 1000
        # Otherwise each mount would make the broker's private files readable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app: millrace
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: millrace
      containers:
        - name: millrace
          image: "registry.invalid/millrace:0.6.0"
          ports:
            - { name: ws, containerPort: 9092 }
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - name: MILLRACE_PREFERRED_NODE_ID
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            # Empty where Kubernetes does not copy the machine's zone to its pods.
            - name: MILLRACE_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            - name: MILLRACE_NODE_URL
              value: ws://$(POD_NAME).millrace-nodes:9092
            - name: MILLRACE_ADVERTISE
              value: ws://$(POD_NAME).millrace-nodes.$(POD_NAMESPACE).svc.cluster.local:9092
            - name: MILLRACE_JOIN
              value: ws://millrace-0.millrace-nodes:9092,ws://millrace-1.millrace-nodes:9092,ws://millrace-2.millrace-nodes:9092
            - name: MILLRACE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: "millrace", key: secret } }
            - { name: MILLRACE_LOG_FORMAT, value: json }
          # This probe also passes during a long recovery, so the pod needs no startup probe.
          livenessProbe:
            httpGet: { path: /livez, port: ws, scheme: HTTP }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A rolling update stops the next broker only when this one has caught up.
          readinessProbe:
            httpGet: { path: /caughtupz, port: ws, scheme: HTTP }
            periodSeconds: 5
            timeoutSeconds: 5
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: "1"
              memory: 1Gi
          volumeMounts:
            - { name: data, mountPath: /var/lib/millrace }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 20Gi } }
