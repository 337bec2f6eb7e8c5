{{- /*
Looks at the cluster once, and keeps the result in .chronik of the chart's context:
  name      of the objects
  replicas  the number of pods
  canLook   false under `helm template` and Argo CD, whose `lookup` finds nothing
  running   the StatefulSet, if there is one
*/ -}}
{{- define "chronik.look" -}}
{{- if not .chronik }}
{{- /* The budget tells the name, because the StatefulSet is missing while a user enlarges the disks. An empty list is still an answer. */}}
{{- $budgets := lookup "policy/v1" "PodDisruptionBudget" .Release.Namespace "" }}
{{- $installed := "" }}
{{- range $budgets.items }}
{{- $isOfRelease := eq (dig "annotations" "meta.helm.sh/release-name" "" .metadata) $.Release.Name }}
{{- $isOfChart := eq (dig "annotations" "chronik/dependency" $.Chart.Name .metadata) $.Chart.Name }}
{{- if and $isOfRelease $isOfChart (eq (dig "labels" "app.kubernetes.io/name" "" .metadata) "chronik") }}
{{- $installed = .metadata.name }}
{{- end }}
{{- end }}
{{- /* A tool that cannot look may be upgrading an installed dependency, whose pods would get empty disks under another name. */}}
{{- $isNewDependency := and (include "chronik.isDependency" .) $budgets | empty | not }}
{{- $usual := $isNewDependency | ternary (printf "%s-%s" .Release.Name .Chart.Name | lower) .Release.Name }}
{{- $name := .Values.fullnameOverride | default $installed | default $usual }}
{{- if and $installed (ne $name $installed) }}
{{- fail (printf "pods named %s would start with empty disks: set fullnameOverride=%s, or uninstall first" $name $installed) }}
{{- end }}
{{- if gt (len $name) 52 }}{{ fail (printf "the name %s has more than 52 characters: set `fullnameOverride`" $name) }}{{ end }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $replicas := .Values.replicas | default (dig "spec" "replicas" 3 $running) | int }}
{{- if not $replicas }}{{ fail "the StatefulSet is scaled to 0: set `replicas` to the number of nodes" }}{{ end }}
{{- $_ := set . "chronik" (dict "name" $name "replicas" $replicas "canLook" (not (empty $budgets)) "running" $running) }}
{{- end }}
{{- end -}}

{{- define "chronik.name" -}}
{{- include "chronik.look" . }}{{ .chronik.name }}
{{- end -}}

{{- /* Not empty if the chart is a part of another one. */ -}}
{{- define "chronik.isDependency" -}}
{{- if contains "/charts/" .Template.BasePath }}true{{ end }}
{{- end -}}
