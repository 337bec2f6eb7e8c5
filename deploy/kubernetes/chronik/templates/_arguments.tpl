{{- /* The broker's arguments without those for the nodes' secret, as a YAML list. */ -}}
{{- define "chronik.arguments" -}}
{{- $name := include "chronik.name" . }}
{{- $peers := printf "%s-nodes" $name }}
{{- $listeners := include "chronik.listeners" . | fromYamlArray -}}
- --node-id=$(POD_INDEX)
# The node listens on all addresses, because DNS may not know its own name yet.
- --akka=0.0.0.0:4055
- --set
- akka.remote.dot-netty.tcp.public-hostname=$(POD_NAME).{{ $peers }}.$(POD_NAMESPACE).svc
{{- range $node := until (min 3 .chronik.replicas | int) }}
- --seed={{ $name }}-{{ $node }}.{{ $peers }}.$(POD_NAMESPACE).svc:4055
{{- end }}
- --bootstrap-expect={{ min 3 .chronik.replicas }}
{{- with .Values.rack }}
{{- /* Kubernetes leaves an unknown variable as it is, which would put all pods into one rack. */}}
{{- if regexReplaceAll "[$][(](POD_ZONE|NODE_NAME|POD_NAME|POD_INDEX)[)]" . "" | contains "$" }}
{{- fail "`rack` may have only the variables $(POD_ZONE), $(NODE_NAME), $(POD_NAME) and $(POD_INDEX)" }}
{{- end }}
- {{ printf "--rack=%s" . | quote }}
{{- end }}
{{- if .Values.listeners }}
{{- $addresses := list }}
{{- range $listeners }}
- --kafka={{ .name }}://0.0.0.0:{{ .port }}
{{- $addresses = printf "%s://%s" .name .advertise | append $addresses }}
{{- end }}
- {{ printf "--advertise=%s" (join "," $addresses) | quote }}
{{- else }}
- {{ printf "--advertise=%s" (first $listeners).advertise | quote }}
{{- end }}
{{- if .Values.https }}
- --http=https://0.0.0.0:9644
{{- end }}
{{- /* The parentheses allow for `helm upgrade --reuse-values` from a chart that lacks these values. */}}
{{- if (.Values.registry).enabled }}
- --registry={{ if .Values.https }}https://{{ end }}0.0.0.0:8081
{{- $short := printf "%s.$(POD_NAMESPACE)" $name }}
{{- $hosts := list $short (printf "%s.svc" $short) (printf "%s.svc.cluster.local" $short) }}
{{- $hosts = concat $hosts (.Values.registry.hosts | default list) }}
# The registry refuses requests under host names that the broker does not know.
- --set
- {{ printf "chronik.http-hosts=%s" (toJson $hosts) | quote }}
{{- end }}
{{- if (.Values.backup).store }}
- --set
- {{ printf "chronik.remote.store=%s" .Values.backup.store | quote }}
- --set
- chronik.broker.log.remote.storage.enable={{ dig "allTopics" true .Values.backup }}
{{- end }}
{{- if .Values.tlsSecret }}
- --set
- chronik.broker.ssl.keystore.location=/etc/chronik-tls/tls.crt
{{- end }}
{{- with .Values.insecureEndpoints }}
- --set
- {{ printf "chronik.insecure-endpoints=%s" (toJson .) | quote }}
{{- end }}
{{- range .Values.options }}
- {{ . | quote }}
{{- end }}
{{- end -}}

{{- define "chronik.allArguments" -}}
{{- include "chronik.arguments" . }}
{{- with include "chronik.cluster" . | fromJson }}
- --set
- chronik.cluster.secret-file=/etc/chronik-cluster/secret
- --set
- chronik.cluster.tls={{ .tls }}
{{- end }}
{{- end -}}
