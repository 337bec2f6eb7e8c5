{{- $cluster := include "chronik.cluster" . | fromJson }}
{{- if $cluster.isGenerated }}
# Nodes admit only nodes that know this secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $cluster.secret }}
  {{- /* Running pods may still need it after a rollback, or after `cluster.secret` has named it. */}}
  {{- include "chronik.metadata" (list . (dict "annotations" (dict "helm.sh/resource-policy" "keep"))) | nindent 2 }}
data:
  secret: {{ include "chronik.secretIn" (list . $cluster.secret) | default (randAlphaNum 48 | b64enc) }}
{{- end }}
