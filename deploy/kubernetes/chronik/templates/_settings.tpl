{{- /* The last value of a key in a text of options and files. Takes a list: the text, and a pattern for the end of the key. */ -}}
{{- define "chronik.setting" -}}
{{- $pattern := printf `(?:^|[\s.{,"])%s"?[ \t]*[=:][ \t]*("[^"\n]*"|[^\n}]*)` (last .) }}
{{- with regexFindAll $pattern (first .) -1 }}{{ regexReplaceAll $pattern (last .) "${1}" | trim | trimAll `"` }}{{ end }}
{{- end -}}

{{- /*
What a broker's arguments say about security, as JSON. Takes a list: the chart's context, and the arguments.
The chart searches the configuration files in `secrets` for a few keys, if `lookup` finds them. `isPartial` is true if it misses a file.
A listener has `isGuarded` if it surely demands a login or a certificate, and `isOpen` if it surely does not.
*/ -}}
{{- define "chronik.settings" -}}
{{- $root := first . }}
{{- $options := regexReplaceAll `(?m)^(--(?:set|config|kafka|http))\n` (last . | join "\n") "${1}=" }}
{{- $text := "" }}
{{- $unread := list }}
{{- range regexFindAll `(?m)^--config=.*` $options -1 }}
{{- $path := trimPrefix "--config=" . }}
{{- $entry := base $path | replace "$(POD_INDEX)" "0" }}
{{- $entries := dict }}
{{- if eq (dir (dir $path)) "/etc/chronik" }}
{{- $entries = lookup "v1" "Secret" $root.Release.Namespace (base (dir $path)) | dig "data" dict }}
{{- end }}
{{- $file := regexReplaceAll `(?m)(^|\s)(#|//).*` (get $entries $entry | default "" | b64dec) "" }}
{{- if or (not (hasKey $entries $entry)) (regexMatch `\binclude\s` $file) }}{{ $unread = append $unread $path }}{{ end }}
{{- $text = printf "%s\n%s" $text $file }}
{{- end }}
{{- $sets := regexFindAll `(?m)^--set=.*` $options -1 | join "\n" }}
{{- $text = printf "%s\n%s" $text $sets }}
{{- $addresses := regexFindAll `(?m)^--kafka=.*` $options -1 }}
{{- $isPartial := or (not (empty $unread)) (and (empty $addresses) (regexMatch `\blisteners\b` $text)) }}

{{- $protocols := dict "PLAINTEXT" "PLAINTEXT" "SSL" "SSL" "SASL_PLAINTEXT" "SASL_PLAINTEXT" "SASL_SSL" "SASL_SSL" }}
{{- range include "chronik.setting" (list $text `protocol\.map`) | nospace | upper | splitList "," }}
{{- $_ := set $protocols (splitList ":" . | first) (splitList ":" . | last) }}
{{- end }}
{{- $mayCheckClients := or $isPartial (regexMatch `client\.auth|truststore` $text) }}
{{- /* In a file with a block for a listener, a short key may belong to that listener alone. */}}
{{- $common := regexMatch `\b(listener|name)[\w.-]*\s*[=:]?\s*\{` $text | ternary $sets $text }}
{{- $commonClients := include "chronik.setting" (list (regexReplaceAll `.*listener\.name\..*` $common "") `ssl\.client\.auth`) }}
{{- $listeners := list }}
{{- range $addresses | default (list "") }}
{{- $name := regexFind `^[^:]+://` (trimPrefix "--kafka=" .) | trimSuffix "://" | default "PLAINTEXT" | upper }}
{{- $protocol := get $protocols $name }}
{{- $hasLogin := hasPrefix "SASL_" $protocol }}
{{- $hasTls := hasSuffix "SSL" $protocol }}
{{- $clients := include "chronik.setting" (list $text (printf `name\.%s\.ssl\.client\.auth` (lower $name))) | default $commonClients }}
{{- $isGuarded := or $hasLogin (and $hasTls (eq (lower $clients) "required")) }}
{{- $isOpen := and (not $isGuarded) (or (eq $protocol "PLAINTEXT") (and $hasTls (not $mayCheckClients))) }}
{{- $listeners = dict "name" $name "protocol" $protocol "hasTls" $hasTls "isGuarded" $isGuarded "isOpen" $isOpen | append $listeners }}
{{- end }}
{{- $guarded := "" }}
{{- $encrypted := "" }}
{{- range reverse $listeners }}
{{- if .isGuarded }}{{ $guarded = .name }}{{ end }}
{{- if .hasTls }}{{ $encrypted = .name }}{{ end }}
{{- end }}

{{- $acls := include "chronik.setting" (list $text "acls") | regexFind `^\w+` | replace "true" "on" }}
{{- if and (not $acls) (include "chronik.setting" (list $text `authorizer\.class\.name`)) }}{{ $acls = "on" }}{{ end }}
{{- $nodes := include "chronik.setting" (list $text "tls") | regexFind `^[^\s,]+` }}
{{- if and (not $nodes) (include "chronik.setting" (list $text "secret-file")) }}{{ $nodes = "require" }}{{ end }}
{{- $found := dict "listeners" $listeners "guarded" $guarded "encrypted" $encrypted "acls" $acls "nodes" $nodes }}
{{- $_ := set $found "isProtected" (or $guarded $encrypted (eq $acls "on") | empty | not) }}
{{- $_ = set $found "hasHttps" (or (regexMatch `(?m)^--http=https:` $options) (regexMatch `\bhttp\s*[=:]\s*"?https:` $text)) }}
{{- $_ = set $found "hasCertificate" (contains "keystore" $text) }}
{{- $_ = set $found "hasSuperUsers" (contains "super" $text) }}
{{- $_ = set $found "asksClients" (or (not (empty $guarded)) (regexMatch `(?i)client\.auth"?\s*[=:]\s*"?required` $text)) }}
{{- $_ = set $found "mayCheckClients" $mayCheckClients }}
{{- merge $found (dict "unread" $unread "isPartial" $isPartial) | toJson }}
{{- end -}}
