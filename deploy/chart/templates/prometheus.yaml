{{- if .Values.prometheus.enabled }}
{{- $labels := merge (include "millrace.labels" . | fromYaml) .Values.prometheus.labels }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "millrace.name" . }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  # The alert rules expect the job "millrace".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "millrace.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: ws
      # A pod's address changes with each restart, and its name does not.
      relabelings:
        - { action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance }
      {{- if .Values.secure.enabled }}
      scheme: https
      tlsConfig:
        serverName: {{ include "millrace.serviceHost" . }}
        ca: { secret: { name: {{ include "millrace.certificateSecret" . | quote }}, key: ca.crt } }
      basicAuth:
        username: { name: {{ quote .Values.prometheus.loginSecret }}, key: username }
        password: { name: {{ quote .Values.prometheus.loginSecret }}, key: password }
      {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "millrace.name" . }}
  labels:
    {{- toYaml $labels | nindent 4 }}
spec:
  groups:
    {{- (.Files.Get "files/alerts.yml" | fromYaml).groups | toYaml | nindent 4 }}
    - name: millrace-pods
      rules:
        # A pod that cannot be scheduled is no target, so MillraceNodeGone does not see it.
        - alert: MillracePodMissing
          expr: (count(up{job="millrace", namespace="{{ .Release.Namespace }}", pod=~"{{ include "millrace.name" . }}-[0-9]+"}) or vector(0)) < {{ int .Values.replicas }}
          for: 5m
          labels: { severity: critical }
          annotations:
            summary: "A pod of {{ .Release.Namespace }}/{{ include "millrace.name" . }} does not run; kubectl describe pod names the cause"
{{- end }}
