{{- /* Refuses a listener that serves anybody outside of Kubernetes. Takes a list: the chart's context, and the broker's settings. */ -}}
{{- define "chronik.checkExternal" -}}
{{- $root := first . }}
{{- $allowed := include "chronik.insecure" $root | fromJsonArray }}
{{- range (last .).listeners }}{{ if .isGuarded }}{{ $allowed = append $allowed .name }}{{ end }}{{ end }}
{{- range include "chronik.listeners" $root | fromYamlArray }}
{{- if and $root.Values.external.type .isExternal (not (has (upper .name) $allowed)) }}
{{- fail (cat
  (printf "`external` would publish the listener %s, which may admit anybody. Publish a SASL_SSL listener instead." .name)
  "If it does demand logins or certificates, set its protocol or ssl.client.auth=required in `options`, where the chart sees them."
  (printf "If your network protects it, add --set 'insecureEndpoints={%s}'" .name)) }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* Refuses values with which the broker would surely not start. Takes a list: the chart's context, and the broker's settings. */ -}}
{{- define "chronik.checkStart" -}}
{{- $root := first . }}
{{- $broker := last . }}
{{- $insecure := include "chronik.insecure" $root | fromJsonArray }}
{{- $names := list }}
{{- $hasOpen := false }}
{{- range $broker.listeners }}
{{- if and (has .name $names) (ne .name "PLAINTEXT") }}{{ fail (printf "`listeners` has %s twice: give each its own name" .name) }}{{ end }}
{{- $names = append $names .name }}
{{- $hasOpen = or $hasOpen (not .isGuarded) }}
{{- end }}

{{- if not $broker.isPartial }}
{{- range $broker.listeners }}
{{- if not .protocol }}
{{- fail (printf "the listener %s has no protocol: name it SASL_SSL, SSL, SASL_PLAINTEXT or PLAINTEXT, or add to `options`: %s%s:PROTOCOL"
  .name "--set, chronik.broker.listener.security.protocol.map=" .name) }}
{{- end }}
{{- end }}
{{- range $insecure }}
{{- if not (has . (concat $names (list "http" "registry" "nodes"))) }}
{{- fail (printf "`insecureEndpoints` has %s, which is none of %s, http, registry and nodes: remove it" . (join ", " $names)) }}
{{- end }}
{{- end }}
{{- $usesTls := or $broker.encrypted $broker.hasHttps }}
{{- if and $usesTls (not $broker.hasCertificate) }}
{{- fail (printf "%s needs a certificate: name a kubernetes.io/tls secret in `tlsSecret`" ($broker.encrypted | default "`https`")) }}
{{- end }}
{{- if and $root.Values.tlsSecret (not $usesTls) }}
{{- fail "no port uses `tlsSecret`: add SASL_SSL or SSL to `listeners`, or set `https`" }}
{{- end }}
{{- if and (eq $broker.acls "on") (not $broker.hasSuperUsers) }}
{{- fail "with ACLs, somebody must be allowed to create them: add to `options`: --set, chronik.broker.super.users=User:admin" }}
{{- end }}

{{- $weak := include "chronik.weaknesses" . | fromJson }}
{{- range $insecure }}{{ $_ := unset $weak . }}{{ end }}
{{- /* The broker only warns while the clients of a running cluster leave their open listener. */}}
{{- if and $weak (not (and $hasOpen (eq $broker.acls "log"))) }}
{{- $lines := list }}
{{- range $name, $weakness := $weak }}{{ $lines = printf "- The endpoint %s %s." $name $weakness | append $lines }}{{ end }}
{{- fail (printf "the broker would not start.\n%s\nIf your network protects these endpoints, add --set 'insecureEndpoints={%s}'. %s"
  (join "\n" $lines) (keys $weak | sortAlpha | concat $insecure | join ",")
  "A running cluster changes step by step (docs/reference/chart.md)") }}
{{- end }}
{{- end }}
{{- end -}}

{{- /* The endpoints that are surely weaker than a Kafka listener, each with its cure, as JSON. Takes the same list. */ -}}
{{- define "chronik.weaknesses" -}}
{{- $broker := last . }}
{{- $weak := dict }}
{{- $hasAcls := eq $broker.acls "on" }}
{{- $lacksHttps := and $broker.encrypted (not (or $broker.hasHttps $broker.guarded $broker.mayCheckClients $hasAcls)) }}
{{- $needsHttps := printf "has no TLS, unlike %s: set `https`" $broker.encrypted }}
{{- if $lacksHttps }}{{ $_ := set $weak "http" $needsHttps }}{{ end }}
{{- range $broker.listeners }}
{{- if and .isOpen $broker.guarded }}
{{- $_ := printf "admits anybody, unlike %s: take it out of `listeners`" $broker.guarded | set $weak .name }}
{{- if not $hasAcls }}{{ $_ := printf "admits anybody while %s does" .name | set $weak "http" }}{{ end }}
{{- else if and (not .hasTls) $broker.encrypted }}
{{- $_ := printf "has no TLS, unlike %s: use SASL_SSL or SSL" $broker.encrypted | set $weak .name }}
{{- if and $lacksHttps ((first $).Values.registry).enabled }}{{ $_ := set $weak "registry" $needsHttps }}{{ end }}
{{- end }}
{{- end }}
{{- if and $broker.isProtected (eq $broker.nodes "off") }}
{{- $_ := set $weak "nodes" "lets anybody join: remove chronik.cluster.tls = off from your options and files" }}
{{- end }}
{{- toJson $weak }}
{{- end -}}

{{- /* Refuses a secret of the nodes that cannot work. Takes the chart's context. */ -}}
{{- define "chronik.checkSecret" -}}
{{- $cluster := include "chronik.cluster" . | fromJson }}
{{- if and $cluster.isGenerated (not .chronik.canLook) }}
{{- fail (cat
  "the nodes need a shared secret. The chart cannot keep one, because this tool does not let it look at the cluster. Run"
  "`kubectl create secret generic NAME --from-literal=secret=$(openssl rand -hex 32)`, and set cluster.secret=NAME."
  "If the nodes already run without TLS between them, also set cluster.tls=accept, later send, and then require") }}
{{- end }}
{{- with $cluster.secret }}
{{- with lookup "v1" "Secret" $.Release.Namespace . }}
{{- if lt (dig "data" "secret" "" . | b64dec | trim | len) 32 }}
{{- fail (printf "the Secret %s needs the entry `secret`, with at least 32 characters: use `openssl rand -hex 32`" $cluster.secret) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
