{{- /* Selectors cannot change in an upgrade, so they have only these labels. */ -}}
{{- define "chronik.selector" -}}
app.kubernetes.io/name: chronik
app.kubernetes.io/instance: {{ include "chronik.name" . }}
{{- end -}}

{{- /* The labels and annotations of an object. Takes a list: the chart's context, and a map with the object's own ones, or nil. */ -}}
{{- define "chronik.metadata" -}}
{{- $root := first . }}
{{- $own := last . | default dict }}
{{- $labels := mergeOverwrite dict ($root.Values.commonLabels | default dict) ($own.labels | default dict) }}
{{- $annotations := mergeOverwrite dict ($root.Values.commonAnnotations | default dict) ($own.annotations | default dict) }}
{{- range $key, $_ := include "chronik.selector" $root | fromYaml }}
{{- if hasKey $labels $key }}{{ fail (printf "the chart finds its pods by the label %s: remove it from your values" $key) }}{{ end }}
{{- end -}}
labels: {{- include "chronik.selector" $root | nindent 2 }}
{{- with $labels }}{{ toYaml . | nindent 2 }}{{ end }}
{{- with $annotations }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
