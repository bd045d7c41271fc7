{{- if .Values.admissionPolicy }}
{{- $name := printf "millrace-scale-down.%s.%s" .Release.Namespace (include "millrace.name" .) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  matchConstraints:
    namespaceSelector:
      matchLabels:
        kubernetes.io/metadata.name: {{ quote .Release.Namespace }}
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ include "millrace.name" . }}]
  variables:
    - { name: before, expression: "oldObject.spec.?replicas.orValue(0)" }
    - { name: after, expression: "object.spec.?replicas.orValue(0)" }
    - name: drained
      expression: >-
        object.metadata.?annotations[?'millrace/drained-pods'].orValue('').split(',')
        .filter(pod, pod != '' && int(pod) >= variables.after && int(pod) < variables.before)
  validations:
    # Stopping all brokers removes none of them from the cluster.
    - expression: variables.after == 0 || size(variables.drained) >= variables.before - variables.after
      message: >-
        The brokers that would stop may hold partitions. Run `millrace brokers drain ID --wait` for each,
        and then set the chart's values replicas and drainedPods.
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}
  labels:
    {{- include "millrace.labels" . | nindent 4 }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}
