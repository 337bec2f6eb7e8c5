# Maintenance may stop only one node at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "chronik.name" . }}
  {{- /* A release may have this chart under several aliases. Each finds its own objects by this annotation. */}}
  {{- $alias := include "chronik.isDependency" . | empty | ternary dict (dict "chronik/dependency" .Chart.Name) }}
  {{- include "chronik.metadata" (list . (dict "annotations" $alias)) | nindent 2 }}
spec:
  maxUnavailable: 1
  # A pod that is not ready may go if all others are ready. If not, it stays: it may still complete the majority of some partitions.
  {{- /* IfHealthyBudget would never evict the only pod while it is not ready. */}}
  unhealthyPodEvictionPolicy: {{ eq .chronik.replicas 1 | ternary "AlwaysAllow" "IfHealthyBudget" }}
  selector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "chronik.name" . }}
  {{- include "chronik.metadata" (list . nil) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "chronik.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        {{- range include "chronik.listeners" . | fromYamlArray }}
        - { port: {{ .portName }} }
        {{- end }}
    - ports:
        - { port: nodes }
      from:
        - podSelector:
            matchLabels: {{- include "chronik.selector" . | nindent 14 }}
    {{- if (.Values.registry).enabled }}
    - ports:
        - { port: registry }
      {{- with .Values.registry.from }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- with .Values.httpFrom }}
    - ports:
        - { port: http }
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
