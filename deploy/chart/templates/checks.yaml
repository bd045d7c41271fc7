{{- /* Refuses values that would give a cluster that does not work. Renders nothing. */}}
{{- $secure := .Values.secure }}
{{- $name := include "millrace.name" . }}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail "enabled=false works only in a parent chart whose dependency has `condition: millrace.enabled`" }}
{{- end }}
{{- /* The name becomes that of a service, and stands unquoted in the manifests. */}}
{{- if or (not (regexMatch "^[a-z][-a-z0-9]*$" $name)) (has $name (list "true" "false" "yes" "no" "on" "off" "y" "n" "null")) }}
{{- fail (printf "the brokers cannot be named %q: in the release's name or in fullnameOverride, begin with a letter, use only letters, digits and hyphens, and avoid words that YAML reads as a value" $name) }}
{{- end }}
{{- if not (kindIs "bool" $secure.enabled) }}
{{- fail "secure.enabled is required: set it to true for TLS and logins, or to false to give every pod that reaches the brokers full access" }}
{{- end }}
{{- if and $secure.enabled (not (or $secure.certificateSecret $secure.issuer.name)) }}
{{- fail "secure.enabled needs a certificate: set either secure.certificateSecret or secure.issuer.name" }}
{{- end }}
{{- if and $secure.certificateSecret $secure.issuer.name }}
{{- fail "two certificates are named: set only one of secure.certificateSecret and secure.issuer.name" }}
{{- end }}
{{- if and (not $secure.enabled) (or $secure.certificateSecret $secure.issuer.name) }}
{{- fail "a certificate is named, but TLS and logins are off: set secure.enabled=true" }}
{{- end }}
{{- if and .Values.external.enabled (not $secure.enabled) }}
{{- fail "external.enabled would open the brokers to the outside without TLS and logins: set secure.enabled=true" }}
{{- end }}
{{- if and .Values.external.enabled (not .Values.external.domain) }}
{{- fail "external.enabled needs external.domain, the DNS zone of the brokers' public names" }}
{{- end }}
{{- if and .Values.prometheus.enabled $secure.enabled (not .Values.prometheus.loginSecret) }}
{{- fail "Prometheus must log in to a secure cluster: set prometheus.loginSecret" }}
{{- end }}
{{- range $label, $_ := include "millrace.labels" . | fromYaml }}
{{- if hasKey $.Values.podLabels $label }}
{{- fail (printf "podLabels cannot change the label %s, because the chart sets it" $label) }}
{{- end }}
{{- end }}

{{- $replicas := int .Values.replicas }}
{{- $drained := list }}
{{- range .Values.drainedPods }}
{{- if lt (int .) $replicas }}
{{- fail (printf "drainedPods lists pod %d, which runs with replicas=%d: remove it from the list" (int .) $replicas) }}
{{- end }}
{{- $drained = append $drained (int .) }}
{{- end }}
{{- /* `lookup` finds nothing in `helm template`. There the admission policy does this check. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range untilStep $replicas (int .spec.replicas) 1 }}
{{- if not (has . $drained) }}
{{- fail (printf "replicas=%d would stop pod %s-%d, whose broker may hold partitions. Run `millrace brokers drain ID --wait` for each broker that leaves, and then list their pods' numbers in drainedPods" $replicas $name .) }}
{{- end }}
{{- end }}
{{- $ready := dig "status" "readyReplicas" 0 . | int }}
{{- $restartsPods := ne (dig "metadata" "annotations" "millrace/pod-settings" "" .) (include "millrace.podSettings" $) }}
{{- /* With no ready pod, as after an installation with a wrong image, an upgrade can only help. */}}
{{- if and $restartsPods (gt $ready 0) (lt $ready (int .spec.replicas)) (not $.Values.upgradeWhileNotReady) }}
{{- fail (printf "only %d of the %d pods of %s are ready, and this upgrade would stop another one. Wait until all are ready. If the upgrade is the repair, add --set upgradeWhileNotReady=true, and then delete the pod that is not ready" $ready (int .spec.replicas) $name) }}
{{- end }}
{{- else }}
{{- /* Under an alias, this chart may be a second cluster beside the one with the release's name. */}}
{{- $earlier := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- if eq (dig "metadata" "labels" "app.kubernetes.io/name" "" $earlier) .Chart.Name }}
{{- fail (printf "fullnameOverride=%s would replace the brokers of %s by new ones with empty volumes: remove that value" $name .Release.Name) }}
{{- end }}
{{- end }}
