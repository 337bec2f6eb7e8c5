{{- with .Values.commandConfig }}
{{- $isMounted := false }}
{{- range $.Values.secrets }}{{ $isMounted = or $isMounted (eq (dir $.Values.commandConfig) (printf "/etc/chronik/%s" .)) }}{{ end }}
{{- if not $isMounted }}{{ fail "`commandConfig` must be /etc/chronik/SECRET/FILE, with a SECRET from `secrets`" }}{{ end }}
{{- $listener := include "chronik.listeners" $ | fromYamlArray | first }}
{{- $brokers := printf "localhost:%d" (int $listener.port) }}
{{- $http := printf "%s://localhost:9644" ($.Values.https | default false | ternary "https" "http") -}}
# The profile for commands in a pod. They cannot create one, because the file system is read-only. The login stays in the secret.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "chronik.name" $ }}-profile
  {{- include "chronik.metadata" (list $ nil) | nindent 2 }}
data:
  pod.json: {{ dict "brokers" $brokers "http" $http "commandConfig" . | toJson | quote }}
{{- end }}
