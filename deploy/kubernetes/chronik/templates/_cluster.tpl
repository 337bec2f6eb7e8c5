{{- /*
How the nodes admit each other, as JSON. It is empty if they do not use the chart's secret.
  tls          accept, send or require
  secret       the name of the Secret
  isGenerated  true if the chart makes that Secret
*/ -}}
{{- define "chronik.cluster" -}}
{{- $given := .Values.cluster | default dict }}
{{- $own := include "chronik.settings" (list . (include "chronik.arguments" . | fromYamlArray)) | fromJson }}
{{- $isAsked := or $given.tls $given.secret }}
{{- if and $isAsked $own.nodes (ne $own.nodes "off") }}
{{- fail "`options` or a configuration file set up TLS between nodes already: remove that, or `cluster.tls` and `cluster.secret`" }}
{{- end }}
{{- /* A file that the chart cannot read may give the nodes certificates. A secret would replace those, and split the cluster. */}}
{{- $mayHaveOwn := or $own.nodes $own.unread }}
{{- range dig "spec" "template" "spec" "volumes" list .chronik.running }}
{{- if eq .name "cluster-secret" }}{{ $mayHaveOwn = $own.nodes }}{{ end }}
{{- end }}
{{- $isLeftOpen := include "chronik.insecure" . | fromJsonArray | has "nodes" }}
{{- if or $isAsked (and $own.isProtected (not (or $mayHaveOwn $isLeftOpen))) }}
{{- $secret := $given.secret | default (printf "%s-cluster" (include "chronik.name" .)) }}
{{- dict "tls" ($given.tls | default "require") "secret" $secret "isGenerated" (not $given.secret) | toJson }}
{{- else }}{}{{ end }}
{{- end -}}

{{- /* The names in `insecureEndpoints`, as JSON. Those of listeners are in capitals: NODES is a listener, and nodes is not. */ -}}
{{- define "chronik.insecure" -}}
{{- $names := list }}
{{- range .Values.insecureEndpoints }}
{{- $names = or (has . (list "nodes" "registry")) (eq (lower .) "http") | ternary (lower .) (upper .) | append $names }}
{{- end }}
{{- toJson $names }}
{{- end -}}

{{- /* The nodes' secret in the Secret of a name, in base64; empty if the chart finds none. Takes a list: the context, and the name. */ -}}
{{- define "chronik.secretIn" -}}
{{- lookup "v1" "Secret" (first .).Release.Namespace (last .) | dig "data" "secret" "" }}
{{- end -}}
