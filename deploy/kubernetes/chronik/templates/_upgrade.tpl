{{- /*
Refuses an upgrade that endangers the running cluster. Takes a list: the chart's context, and the broker's new settings.
A confirmation names one revision, so that `--reuse-values` does not carry it into later upgrades.
*/ -}}
{{- define "chronik.checkUpgrade" -}}
{{- $root := first . }}
{{- $running := $root.chronik.running }}
{{- $before := dig "spec" "replicas" 0 $running | int }}
{{- /* During a rollout, pods have older settings than the StatefulSet. While a user enlarges the disks, there are only pods. */}}
{{- $specs := dig "spec" "template" "spec" dict $running | list | compact }}
{{- range until (max $before $root.chronik.replicas | int) }}
{{- with lookup "v1" "Pod" $root.Release.Namespace (printf "%s-%d" $root.chronik.name .) }}{{ $specs = append $specs .spec }}{{ end }}
{{- end }}
{{- $dangers := list (include "chronik.droppedPods" (list $before $root.chronik.replicas)) }}
{{- range $index, $spec := $specs }}
{{- range $spec.containers }}
{{- if eq .name "chronik" }}
{{- $change := dict "root" $root "old" (include "chronik.settings" (list $root .args) | fromJson) "new" (last $) "volumes" $spec.volumes }}
{{- if eq $index 0 }}{{ $dangers = include "chronik.lostProtection" $change | append $dangers }}{{ end }}
{{- if gt (max $before $root.chronik.replicas) 1 }}{{ $dangers = include "chronik.split" $change | append $dangers }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and (compact $dangers) (ne (int $root.Values.confirmRevision) (int $root.Release.Revision)) }}
{{- fail (printf "this upgrade is refused.\n- %s\nIf you do want this change, set confirmRevision=%d."
  (compact $dangers | uniq | join "\n- ") (int $root.Release.Revision)) }}
{{- end }}
{{- end -}}

{{- /* Takes a list: the numbers of pods before and after. The chart cannot see a drain, so it allows the steps that follow one. */ -}}
{{- define "chronik.droppedPods" -}}
{{- if and (lt (last .) (first .)) (lt (last .) (max 3 (sub (first .) 1))) -}}
It lowers {{ first . }} pods to {{ last . }}. Set replicas={{ first . }}. To remove pods, drain the last one, lower `replicas` by one,
{{- " and keep at least three (docs/operate/kubernetes.md)." }}
{{- end }}
{{- end -}}

{{- /* Takes a map with the chart's context as `root`, and the settings `old` and `new`. */ -}}
{{- define "chronik.lostProtection" -}}
{{- $lost := list }}
{{- if and .old.encrypted (not .new.encrypted) }}{{ $lost = append $lost "TLS for clients" }}{{ end }}
{{- if and .old.hasHttps (not .new.hasHttps) }}{{ $lost = append $lost "TLS of the HTTP port" }}{{ end }}
{{- if and .old.asksClients (not .new.asksClients) }}{{ $lost = append $lost "logins" }}{{ end }}
{{- if and (eq .old.acls "on") (ne .new.acls "on") }}{{ $lost = append $lost "ACLs" }}{{ end }}
{{- if and (eq .old.nodes "require") (has .new.nodes (list "" "off")) }}{{ $lost = append $lost "TLS between nodes" }}{{ end }}
{{- range .old.unread }}
{{- if not (has . $.new.unread) }}{{ $lost = printf "whatever %s protects" . | append $lost }}{{ end }}
{{- end }}
{{- with $lost }}It loses {{ join ", " . }}. Give your values again, or use --reuse-values.{{ end }}
{{- end -}}

{{- /* Says why old and new pods could not talk to each other. Takes the same map, with the old pod's `volumes`. */ -}}
{{- define "chronik.split" -}}
{{- $modes := list "off" "accept" "send" "require" }}
{{- $ranks := dict "" 0 "off" 0 "accept" 1 "send" 2 "require" 3 }}
{{- $old := dig .old.nodes 3 $ranks }}
{{- $new := dig .new.nodes 3 $ranks }}
{{- $cluster := include "chronik.cluster" .root | fromJson }}
{{- $oldSecret := "" }}
{{- range .volumes }}{{ if eq .name "cluster-secret" }}{{ $oldSecret = .secret.secretName }}{{ end }}{{ end }}
{{- if gt (max (sub $new $old) (sub $old $new)) 1 -}}
TLS between nodes would jump from {{ index $modes $old }} to {{ index $modes $new }}, which splits the cluster.
{{- printf " Set cluster.tls=%s first, and wait for the rollout." (add $old (gt $new $old | ternary 1 -1) | int | index $modes) }}
{{- " The steps are off, accept, send and require." }}
{{- else if and (gt (max $old $new) 1) (or $oldSecret $cluster.secret) }}
{{- $was := and $oldSecret (include "chronik.secretIn" (list .root $oldSecret)) }}
{{- $will := and $cluster.secret (include "chronik.secretIn" (list .root $cluster.secret)) }}
{{- if not $oldSecret -}}
It replaces the nodes' certificates by a secret, which splits the cluster. Remove `cluster.tls` and `cluster.secret`.
{{- else if and (not $was) (not $will) -}}
The nodes' Secret {{ $oldSecret }} is gone. Make a Secret from a pod's /etc/chronik-cluster/secret, and name it in `cluster.secret`.
{{- else if and $was (ne $was ($will | default "")) -}}
It loses the nodes' secret, which splits the cluster. Set cluster.secret={{ $oldSecret }}.
{{- end }}
{{- end }}
{{- end -}}
