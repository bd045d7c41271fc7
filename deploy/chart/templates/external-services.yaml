{{- if .Values.external.enabled }}
{{- range until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" (include "millrace.name" $) . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  labels:
    {{- include "millrace.labels" $ | nindent 4 }}
  annotations:
    external-dns.alpha.kubernetes.io/hostname: {{ $pod }}.{{ $.Values.external.domain }}
    {{- with $.Values.external.annotations }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  type: LoadBalancer
  # Keeps the clients' addresses, by which the broker limits failed logins.
  externalTrafficPolicy: Local
  # A broker can lead partitions before all of its replicas have caught up.
  publishNotReadyAddresses: true
  {{- with $.Values.external.sourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports: [{ name: external, port: 9092, targetPort: external }]
{{- end }}
{{- end }}
