{{/* Values that were meant to restrict, and do not. Earlier releases took them, so NOTES.txt warns, and nothing fails. */}}
{{- define "pico.warnings" -}}
{{- range $port, $who := dict "upstream" "agents" "proxy" "clients" "admin" "operators" }}
{{- $auth := get $.Values.auth $who }}
{{- if and (not $auth.keysSecret) (or $auth.secretEntries $auth.publicKeyEntries $auth.jwksEntry) }}

WARNING: auth.{{ $who }} names entries, but no keysSecret, so the {{ $port }} port does not get these keys. Set auth.{{ $who }}.keysSecret.
{{- end }}
{{- end }}
{{- range $name := list "proxyFrom" "upstreamFrom" "adminFrom" }}
{{- $peers := get $.Values.networkPolicy $name | default list }}
{{- if and $peers (not $.Values.networkPolicy.enabled) }}

WARNING: networkPolicy.{{ $name }} keeps nobody out. Set networkPolicy.enabled to true.
{{- end }}
{{- $unknown := list }}
{{- range $peer := $peers }}
{{- $unknown = concat $unknown (keys (omit $peer "podSelector" "namespaceSelector" "ipBlock")) }}
{{- range $key, $value := pick $peer "podSelector" "namespaceSelector" "ipBlock" }}
{{- if kindIs "map" $value }}
{{- $unknown = concat $unknown (keys (ternary (omit $value "cidr" "except") (omit $value "matchLabels" "matchExpressions") (eq $key "ipBlock"))) }}
{{- end }}
{{- end }}
{{- end }}
{{- with $unknown }}

WARNING: networkPolicy.{{ $name }} has the unknown key {{ sortAlpha . | uniq | join ", " }}. Kubernetes drops it, and a selector without keys admits everybody.
{{- end }}
{{- end }}
{{- end -}}
