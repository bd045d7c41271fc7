{{- $name := include "millrace.name" . }}
{{- $scheme := include "millrace.scheme" . }}
{{- $isSecure := default false .Values.secure.enabled }}
{{- /* `helm upgrade --reuse-values` leaves out the defaults that an earlier chart did not have. */}}
{{- $stopWaitSeconds := hasKey .Values "stopWaitSeconds" | ternary .Values.stopWaitSeconds 3600 | int }}
{{- $probeScheme := ternary "HTTPS" "HTTP" $isSecure -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
  annotations:
    millrace/pod-settings: {{ include "millrace.podSettings" . | quote }}
    {{- with .Values.drainedPods }}
    millrace/drained-pods: {{ join "," . | quote }}
    {{- end }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.replicas }}
  podManagementPolicy: Parallel
  # Older releases of Kubernetes ignore this under the policy Parallel, and so does an eviction.
  minReadySeconds: 30
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "millrace.labels" . | nindent 8 }}
        {{- with .Values.podLabels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- $annotations := deepCopy .Values.podAnnotations }}
      {{- if not (or $isSecure .Values.prometheus.enabled) }}
      {{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/port" "9092") }}
      {{- end }}
      {{- with $annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ add $stopWaitSeconds 60 }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ quote . }}
        {{- end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 0
        fsGroup: 1000
        # Otherwise each mount would make the broker's private files readable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      {{- if .Values.oneBrokerPerMachine }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "millrace.selector" . | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "millrace.selector" . | nindent 14 }}
      containers:
        - name: millrace
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          ports:
            - { name: ws, containerPort: 9092 }
            {{- if .Values.external.enabled }}
            - { name: external, containerPort: 9093 }
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            {{- if .Values.nodeIdFromPod }}
            - name: MILLRACE_PREFERRED_NODE_ID
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" } }
            {{- end }}
            # Empty where Kubernetes does not copy the machine's zone to its pods.
            - name: MILLRACE_RACK
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- $hasHost := false }}
            {{- range .Values.env }}
            {{- $hasHost = or $hasHost (eq .name "MILLRACE_HOST") }}
            {{- end }}
            {{- if not $hasHost }}
            # The kubelet probes the pod's address, which may be one of IPv6.
            - { name: MILLRACE_HOST, value: {{ .Values.listenHost | default "::" | quote }} }
            {{- end }}
            - name: MILLRACE_NODE_URL
              value: {{ $scheme }}://$(POD_NAME).{{ $name }}-nodes:9092
            - name: MILLRACE_ADVERTISE
              value: {{ $scheme }}://$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}:9092
            - name: MILLRACE_JOIN
              value: {{ include "millrace.join" . }}
            - name: MILLRACE_CLUSTER_SECRET
              valueFrom: { secretKeyRef: { name: {{ .Values.clusterSecret | default $name | quote }}, key: secret } }
            - { name: MILLRACE_LOG_FORMAT, value: json }
            {{- if $isSecure }}
            - { name: MILLRACE_SECURE, value: "true" }
            - { name: MILLRACE_TLS_CERT, value: /etc/millrace/tls/tls.crt }
            - { name: MILLRACE_TLS_KEY, value: /etc/millrace/tls/tls.key }
            # These two are for the command `millrace` in `kubectl exec`.
            - { name: MILLRACE_BOOTSTRAP, value: "$(MILLRACE_ADVERTISE)" }
            - { name: MILLRACE_CA, value: /etc/millrace/tls/ca.crt }
            {{- else }}
            - { name: MILLRACE_ALLOW_INSECURE_LISTEN, value: "true" }
            {{- end }}
            {{- if .Values.external.enabled }}
            - name: MILLRACE_LISTENERS
              value: external:9093=wss://$(POD_NAME).{{ .Values.external.domain }}:9092
            {{- end }}
            {{- range $key, $value := .Values.config }}
            - name: MILLRACE_CONFIG_{{ $key | replace "." "_" | upper }}
              {{- /* `toString` would write a large number as 1e+09. */}}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          # This probe also passes during a long recovery, so the pod needs no startup probe.
          livenessProbe:
            httpGet: { path: /livez, port: ws, scheme: {{ $probeScheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A broker that hangs must not get the long grace period of the preStop hook.
            terminationGracePeriodSeconds: 60
          # A rolling update stops the next broker only when this one has caught up.
          readinessProbe:
            httpGet: { path: /caughtupz, port: ws, scheme: {{ $probeScheme }} }
            # Clients may have a restarted pod's old address in a DNS cache for 30 seconds.
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 5
          {{- if $stopWaitSeconds }}
          lifecycle:
            preStop:
              exec:
                command:
                  - node
                  - --eval
                  - |
                    {{- .Files.Get "files/safe-stop.cjs" | trim | replace "\n\n" "\n" | nindent 20 }}
                  - {{ $name }}-nodes
                  - {{ quote $stopWaitSeconds }}
                  - /proc/1/fd/2
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/millrace }
            {{- if $isSecure }}
            - { name: tls, mountPath: /etc/millrace/tls, readOnly: true }
            {{- end }}
            {{- with .Values.volumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $isSecure .Values.volumes }}
      volumes:
        {{- with .Values.volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $isSecure }}
        - name: tls
          secret:
            secretName: {{ include "millrace.certificateSecret" . | quote }}
            defaultMode: 288 # 0440: the broker reads it through fsGroup.
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: { requests: { storage: {{ .Values.storage.size }} } }
