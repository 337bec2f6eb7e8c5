{{- /* The fields of a pod that decide on which machine it runs. */ -}}
{{- define "chronik.placement" -}}
{{- $pods := dict "matchLabels" (include "chronik.selector" . | fromYaml) }}
{{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $pods }}
{{- $apart := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $machine)) }}
{{- if .Values.requireDifferentMachines }}
{{- if (.Values.affinity).podAntiAffinity }}{{ fail "set either `requireDifferentMachines` or `affinity.podAntiAffinity`" }}{{ end }}
{{- $apart = dict "requiredDuringSchedulingIgnoredDuringExecution" (list $machine) }}
{{- end }}
{{- $affinity := dict "podAntiAffinity" $apart }}
{{- range $kind, $rules := .Values.affinity }}{{ $_ := set $affinity $kind $rules }}{{ end -}}
affinity: {{- toYaml $affinity | nindent 2 }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.topologySpreadConstraints }}
topologySpreadConstraints:
  {{- range . }}
  {{- /* Without a selector, a constraint would count no pod, and so have no effect. */}}
  {{- $constraint := dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule" "labelSelector" $pods }}
  {{- range $key, $value := . }}{{ $_ := set $constraint $key $value }}{{ end }}
  {{- list $constraint | toYaml | nindent 2 }}
  {{- end }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- end -}}
