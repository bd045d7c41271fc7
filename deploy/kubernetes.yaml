# Three brokers without TLS and logins, for a trusted network. docs/operate/kubernetes.md explains them,
# and how to get a secure cluster. Replace the image below with your own, and then run:
#
#   kubectl create secret generic millrace --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply --filename kubernetes.yaml
#
# If you applied this file of release 0.5.0 or earlier, first read "Move from the manifest of 0.5.0"
# in CHANGELOG.md.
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
    app.kubernetes.io/instance: "millrace"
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
    app.kubernetes.io/instance: "millrace"
spec:
  # Clients must find a broker also when none is ready, for example to delete records from full disks.
  publishNotReadyAddresses: true
  selector:
    app: millrace
  ports: [{ name: ws, port: 9092, targetPort: ws }]
---
# For an ingress and for HTTP clients, which do not try another broker by themselves.
apiVersion: v1
kind: Service
metadata:
  name: millrace-ready
  labels:
    app: millrace
    app.kubernetes.io/name: millrace
    app.kubernetes.io/instance: "millrace"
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
    app.kubernetes.io/instance: "millrace"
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
    app.kubernetes.io/instance: "millrace"
  annotations:
    millrace/pod-settings: "6beb56392f114510"
spec:
  serviceName: millrace-nodes
  replicas: 3
  podManagementPolicy: Parallel
  # Older releases of Kubernetes ignore this under the policy Parallel, and so does an eviction.
  minReadySeconds: 30
  selector:
    matchLabels:
      app: millrace
  template:
    metadata:
      labels:
        app: millrace
        app.kubernetes.io/name: millrace
        app.kubernetes.io/instance: "millrace"
      annotations:
        prometheus.io/port: "9092"
        prometheus.io/scrape: "true"
    spec:
      terminationGracePeriodSeconds: 3660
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
          image: "registry.invalid/millrace:0.11.0"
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
            # The kubelet probes the pod's address, which may be one of IPv6.
            - { name: MILLRACE_HOST, value: "::" }
            - name: MILLRACE_NODE_URL
              value: ws://$(POD_NAME).millrace-nodes:9092
            - name: MILLRACE_ADVERTISE
              value: ws://$(POD_NAME).millrace-nodes.$(POD_NAMESPACE).svc.cluster.local:9092
            - name: MILLRACE_JOIN
              value: ws://millrace-0.millrace-nodes:9092,ws://millrace-1.millrace-nodes:9092,ws://millrace-2.millrace-nodes:9092
            - name: MILLRACE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: "millrace", key: secret } }
            - { name: MILLRACE_LOG_FORMAT, value: json }
            - { name: MILLRACE_ALLOW_INSECURE_LISTEN, value: "true" }
          # This probe also passes during a long recovery, so the pod needs no startup probe.
          livenessProbe:
            httpGet: { path: /livez, port: ws, scheme: HTTP }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A broker that hangs must not get the long grace period of the preStop hook.
            terminationGracePeriodSeconds: 60
          # A rolling update stops the next broker only when this one has caught up.
          readinessProbe:
            httpGet: { path: /caughtupz, port: ws, scheme: HTTP }
            # Clients may have a restarted pod's old address in a DNS cache for 30 seconds.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command:
                  - node
                  - --eval
                  - |
                    // The pods' preStop hook. It keeps this broker running until the other pods are ready, because a
                    // rolling update deletes a pod without a look at those with lower numbers. It uses only the public
                    // probes, so it needs no login and works with the image of an earlier release.
                    const { lookup } = require("node:dns/promises");
                    const { appendFile } = require("node:fs/promises");
                    const { networkInterfaces } = require("node:os");
                    const { setTimeout: sleep } = require("node:timers/promises");
                    /** A broker that stays unready for longer than an election is of no use to the others. */
                    const UNREADY_MS_MAX = 15_000;
                    /** Lets pods that were deleted together all find each other ready, before the first one stops. */
                    const SETTLE_MS = 3_000;
                    const [service, waitSeconds, logFile] = process.argv.slice(-3);
                    const { MILLRACE_JOIN: joinUrls, MILLRACE_NODE_URL: ownUrl } = process.env;
                    const own = new URL(ownUrl);
                    const { get } = require(own.protocol === "wss:" ? "node:https" : "node:http");
                    /** Kubernetes discards a hook's output, so this also writes to the broker's. @param {string} message */
                    async function warn(message) {
                      console.error(message);
                      const line = JSON.stringify({ time: new Date(), level: "warn", message });
                      await appendFile(logFile, `${line}\n`).catch(console.error);
                    }
                    /** Like a kubelet, it verifies no certificate. @type {(host: string, path: string) => Promise<boolean>} */
                    const passes = (host, path) =>
                      new Promise((resolve) => {
                        const signal = AbortSignal.timeout(5_000);
                        const request = { host, port: own.port, path, signal, agent: false, rejectUnauthorized: false };
                        const onResponse = (response) => resolve(response.resume().statusCode === 200);
                        get(request, onResponse).on("error", () => resolve(false));
                      });
                    /** @returns {Promise<string[]>} the names and addresses of the other pods that are not ready */
                    async function unreadyPods() {
                      let listed;
                      try {
                        listed = await lookup(service, { all: true });
                      } catch (error) {
                        // Without its service, the cluster is being uninstalled.
                        return error.code === "ENOTFOUND" ? [] : [`${service} (${error.code})`];
                      }
                      // The service does not list a pod that waits for a machine.
                      const first = joinUrls.split(",").map((url) => new URL(url).hostname);
                      const local = Object.values(networkInterfaces()).flat();
                      const others = [...first, ...listed.map(({ address }) => address)].filter(
                        (host) => host !== own.hostname && !local.some(({ address }) => address === host),
                      );
                      const results = await Promise.all(others.map((host) => passes(host, "/caughtupz")));
                      return others.filter((_, index) => !results[index]);
                    }
                    /** @returns {Promise<number>} the exit code; after 1, Kubernetes records an event and stops the pod */
                    async function waitUntilSafe() {
                      let readyAtMs = 0;
                      let reported = "";
                      for (;;) {
                        const unready = (await unreadyPods()).sort().join(", ");
                        if (unready === "") {
                          return sleep(SETTLE_MS, 0);
                        }
                        if (await passes("localhost", "/readyz")) {
                          readyAtMs = performance.now();
                        } else if (performance.now() - readyAtMs > UNREADY_MS_MAX) {
                          return 0;
                        }
                        if (performance.now() > Number(waitSeconds) * 1_000) {
                          await warn(`this pod stops after ${waitSeconds} s, although these are not ready: ${unready}`);
                          return 1;
                        }
                        if (unready !== reported) {
                          reported = unready;
                          await warn(`this pod was deleted, but keeps running until these are ready: ${unready}`);
                        }
                        await sleep(1_000);
                      }
                    }
                    void waitUntilSafe().then((code) => process.exit(code));
                  - millrace-nodes
                  - "3600"
                  - /proc/1/fd/2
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
