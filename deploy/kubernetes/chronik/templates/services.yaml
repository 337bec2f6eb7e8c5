{{- $name := include "chronik.name" . }}
{{- $listeners := include "chronik.listeners" . | fromYamlArray }}
# Nodes find each other here, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  {{- include "chronik.metadata" (list . .Values.headlessService) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports:
    {{- range $listeners }}
    - { name: {{ .portName }}, port: {{ .port }}, targetPort: {{ .portName }} }
    {{- end }}
    - { name: nodes, port: 4055, targetPort: nodes }
    # It is in this service, so that Prometheus also finds the pods that are not ready.
    - { name: metrics, port: 9644, targetPort: http }
---
# The first address for clients. Any ready node tells them the addresses of the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "chronik.metadata" (list . .Values.service) | nindent 2 }}
spec:
  selector: {{- include "chronik.selector" . | nindent 4 }}
  ports:
    {{- range $listeners }}
    - { name: {{ .portName }}, port: {{ .port }}, targetPort: {{ .portName }} }
    {{- end }}
    {{- if (.Values.registry).enabled }}
    - { name: registry, port: 8081, targetPort: registry }
    {{- end }}
{{- if .Values.external.type }}
{{- $external := list }}
{{- range $listeners }}{{ if .isExternal }}{{ $external = append $external . }}{{ end }}{{ end }}
{{- if not $external }}{{ fail "`external` needs one of `listeners` with an `advertise`" }}{{ end }}
{{- range $node := until .chronik.replicas }}
{{- $pod := printf "%s-%d" $name $node }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}
  {{- $annotations := dict }}
  {{- range $key, $value := $.Values.external.annotations }}
  {{- $_ := $value | replace "$(POD_NAME)" $pod | replace "$(POD_INDEX)" (toString $node) | set $annotations $key }}
  {{- end }}
  {{- include "chronik.metadata" (list $ (dict "labels" $.Values.external.labels "annotations" $annotations)) | nindent 2 }}
spec:
  type: {{ $.Values.external.type }}
  # A node must be reachable as soon as it leads partitions, which may be before it counts as ready.
  publishNotReadyAddresses: true
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- range $external }}
    - name: {{ .portName }}
      port: {{ .port }}
      targetPort: {{ .portName }}
      {{- if and (eq $.Values.external.type "NodePort") .firstNodePort }}
      nodePort: {{ add (int .firstNodePort) $node }}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
