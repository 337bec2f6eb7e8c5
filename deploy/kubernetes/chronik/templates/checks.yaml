{{- /* Makes no object. It refuses values, and says how to correct them. */ -}}
{{- if eq (toString .Values.enabled) "false" }}
{{- fail (printf "`enabled` has no effect by itself: give the dependency in your Chart.yaml `condition: %s.enabled`" .Chart.Name) }}
{{- end }}
{{- $broker := include "chronik.settings" (list . (include "chronik.allArguments" . | fromYamlArray)) | fromJson }}
{{- include "chronik.checkExternal" (list . $broker) }}
{{- include "chronik.checkStart" (list . $broker) }}
{{- include "chronik.checkSecret" . }}
{{- include "chronik.checkUpgrade" (list . $broker) }}
