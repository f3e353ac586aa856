{{/* What this release's pods may connect to with networkPolicy.egress.enabled. Ports are numbers, because OVN-Kubernetes reads a named port as all ports. */}}

{{/* "true" if the chart renders egress policies. The value is missing after helm upgrade --reuse-values. */}}
{{- define "pico.hasEgress" -}}
{{- if dig "egress" "enabled" false .Values.networkPolicy }}true{{ end -}}
{{- end -}}

{{/* The URLs in the values that a pod of this release connects to, separated by commas. */}}
{{- define "pico.egress.urls" -}}
{{- $urls := list -}}
{{- $variables := list -}}
{{- if include "pico.hasServers" . -}}
{{- $variables = append $variables (include "pico.server.variables" . | fromJson) -}}
{{- $issuers := dig "upstream" "auth" "issuers" list (include "pico.server.config" . | fromYaml) -}}
{{- range ternary $issuers list (kindIs "slice" $issuers) }}{{ $urls = append $urls (get . "jwks-url") }}{{ end -}}
{{- else -}}
{{- /* helm test connects as an agent does. */ -}}
{{- $urls = append $urls .Values.injector.agent.server -}}
{{- $variables = append $variables (include "pico.variables" .Values.injector.agent.config | fromJson) -}}
{{- end -}}
{{- range .Values.controller.extraEnv }}{{ $variables = append $variables (dict .name .value) }}{{ end -}}
{{- range $variables -}}
{{- range $name, $value := . -}}
{{- $isUrl := regexMatch "^(PICO_.*_JWKS_URL|OTEL_EXPORTER_.*_ENDPOINT|(PICO_HTTP|HTTPS?|ALL)_PROXY)$" (upper $name) -}}
{{- if and $isUrl (kindIs "string" $value) }}{{ $urls = append $urls $value }}{{ end -}}
{{- end -}}
{{- end -}}
{{- join "," (compact $urls) -}}
{{- end -}}

{{/* The port of a URL, or of a bare host:port. Empty if the text names neither a port nor a scheme. */}}
{{- define "pico.portOfUrl" -}}
{{- $url := trim . | lower -}}
{{- $authority := regexReplaceAll "^[a-z0-9]+://" $url "" | regexFind "^[^/?#]*" -}}
{{- with regexFind ":[0-9]+$" $authority -}}
{{- trimPrefix ":" . -}}
{{- else -}}
{{- get (dict "http:" "80" "ws:" "80" "https:" "443" "wss:" "443") (regexFind "^[a-z]+:" $url) -}}
{{- end -}}
{{- end -}}

{{/* The rules that every pod needs: dict root, and optionally urls (as from pico.egress.urls). */}}
{{- define "pico.egress.rules" -}}
{{- $ports := list 443 6443 -}}
{{- range splitList "," (default "" .urls) -}}
{{- with include "pico.portOfUrl" . }}{{ $ports = append $ports (atoi .) }}{{ end -}}
{{- end -}}
# DNS at any address, since a node-local cache is no pod. OpenShift's listens on 5353.
- ports: [{port: 53}, {port: 53, protocol: UDP}, {port: 5353}, {port: 5353, protocol: UDP}]
# The API server, whose address no selector names{{ if .urls }}, and the URLs in the values{{ end }}.
- ports:
    {{- range uniq $ports }}
    - port: {{ . }}
    {{- end }}
{{- with dig "egress" "extra" list .root.Values.networkPolicy }}
# networkPolicy.egress.extra
{{ toYaml . }}
{{- end }}
{{- end -}}
