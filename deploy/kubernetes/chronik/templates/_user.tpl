{{- /* The pod's security context. Its defaults are not in values.yaml, because `helm upgrade --reuse-values` ignores that file. */ -}}
{{- define "chronik.podSecurityContext" -}}
{{- $given := .Values.podSecurityContext | default dict }}
{{- $context := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- if not .Values.openShift }}
{{- /* The groups follow the user, because only a new fsGroup makes Kubernetes open a volume's files to the new user. */}}
{{- $id := $given.runAsUser | default 1654 | int }}
{{- $context = dict "runAsUser" $id "runAsGroup" $id "fsGroup" $id | merge $context }}
{{- end }}
{{- range $key, $value := $given }}{{ $_ := set $context $key $value }}{{ end }}
{{- toYaml $context }}
{{- end -}}
