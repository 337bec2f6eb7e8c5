{{- /* The Kafka listeners, as a YAML list. Without `listeners` there is the plain one of the image. */ -}}
{{- define "chronik.listeners" -}}
{{- if and .Values.listeners (or .Values.advertise .Values.external.firstNodePort) }}
{{- fail "with `listeners`, give each listener its own `advertise` and `firstNodePort`" }}
{{- end }}
{{- $name := include "chronik.name" . }}
{{- $plain := dict "name" "PLAINTEXT" "port" 9092 "advertise" .Values.advertise "firstNodePort" .Values.external.firstNodePort }}
{{- range .Values.listeners | default (list $plain) }}
{{- if and ($.Values.registry).enabled (eq (int .port) 8081) }}{{ fail "port 8081 is the registry's: give the listener another" }}{{ end }}
- name: {{ .name | quote }}
  port: {{ int .port }}
  portName: {{ eq (int .port) 9092 | ternary "kafka" (printf "kafka-%d" (int .port)) }}
  advertise: {{ .advertise | default (printf "$(POD_NAME).%s-nodes.$(POD_NAMESPACE).svc:%d" $name (int .port)) | quote }}
  isExternal: {{ or (empty $.Values.listeners) (not (empty .advertise)) }}
  firstNodePort: {{ int .firstNodePort }}
{{- end }}
{{- end -}}
