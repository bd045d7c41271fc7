{{- if .Values.secure.issuer.name }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ include "millrace.name" . }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  secretName: {{ include "millrace.certificateSecret" . }}
  issuerRef: {{ toJson .Values.secure.issuer }}
  privateKey: { algorithm: ECDSA, rotationPolicy: Always }
  usages: [digital signature, server auth]
  dnsNames:
    {{- range list (include "millrace.name" .) (printf "%s-ready" (include "millrace.name" .)) }}
    - {{ . }}
    - {{ . }}.{{ $.Release.Namespace }}
    - {{ . }}.{{ $.Release.Namespace }}.svc
    - {{ . }}.{{ $.Release.Namespace }}.svc.{{ $.Values.clusterDomain }}
    {{- end }}
    - "*.{{ include "millrace.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}"
    {{- if .Values.external.enabled }}
    - "*.{{ .Values.external.domain }}"
    {{- end }}
{{- end }}
