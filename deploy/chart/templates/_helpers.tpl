{{/* The volume claims are named after this, so its default must stay as it is. */}}
{{- define "millrace.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* The selector of a StatefulSet cannot change, so this must stay as it is. */}}
{{- define "millrace.selector" -}}
app: {{ include "millrace.name" . }}
{{- end }}

{{- define "millrace.labels" -}}
{{ include "millrace.selector" . }}
app.kubernetes.io/name: millrace
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "millrace.scheme" -}}
{{ ternary "wss" "ws" (default false .Values.secure.enabled) }}
{{- end }}

{{/* The full name of the service for clients. */}}
{{- define "millrace.serviceHost" -}}
{{ include "millrace.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "millrace.certificateSecret" -}}
{{ .Values.secure.certificateSecret | default (printf "%s-tls" (include "millrace.name" .)) }}
{{- end }}

{{/* The first three pods. The list does not grow with `replicas`, so scaling restarts no broker. */}}
{{- define "millrace.join" -}}
{{- $urls := list }}
{{- range until (int (min 3 .Values.replicas)) }}
{{- $urls = append $urls (printf "%s://%s-%d.%s-nodes:9092" (include "millrace.scheme" $) (include "millrace.name" $) . (include "millrace.name" $)) }}
{{- end }}
{{- join "," $urls }}
{{- end }}

{{/* A checksum of the settings whose change can restart the pods. */}}
{{- define "millrace.podSettings" -}}
{{- $values := omit .Values "global" "enabled" "replicas" "drainedPods" "admissionPolicy" "networkPolicy" "upgradeWhileNotReady" }}
{{- list .Chart.Version (include "millrace.join" .) $values | toJson | sha256sum | trunc 16 }}
{{- end }}
