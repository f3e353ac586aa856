{{- /* Options that the chart decides; the user's server.config may set all others. */ -}}
{{- define "pico.server.auth" -}}
{{- $auth := dict }}
{{- $directory := printf "/etc/pico/auth/%s" .name }}
{{- range $key, $value := pick .auth "issuer" "audience" }}{{- with $value }}{{- $_ := set $auth $key . }}{{- end }}{{- end }}
{{- /* False lets more tokens in, so it never overrides server.config. */}}
{{- $isConfigured := hasKey (include "pico.server.variables" .root | fromJson) (printf "PICO_%s_AUTH_REQUIRE_ENDPOINTS" (upper .port)) }}
{{- $isWaived := and (eq (toString .auth.requireEndpoints) "false") (not $isConfigured) }}
{{- if or .auth.requireEndpoints $isWaived }}{{- $_ := set $auth "require-endpoints" .auth.requireEndpoints }}{{- end }}
{{- if .auth.keysSecret }}
{{- range $option, $entries := dict "secret-files" .auth.secretEntries "public-key-files" .auth.publicKeyEntries }}
{{- $files := list }}{{- range $entries }}{{- $files = append $files (printf "%s/%s" $directory .) }}{{- end }}
{{- with $files }}{{- $_ := set $auth $option . }}{{- end }}
{{- end }}
{{- with .auth.jwksEntry }}{{- $_ := set $auth "jwks-file" (printf "%s/%s" $directory .) }}{{- end }}
{{- if not (or .auth.secretEntries .auth.publicKeyEntries .auth.jwksEntry) }}
{{- fail (printf "auth.%s.keysSecret is set, but no data keys are selected: set secretEntries, publicKeyEntries or jwksEntry" .name) }}
{{- end }}
{{- end }}
{{- toYaml $auth }}
{{- end -}}
{{- define "pico.server.config" -}}
{{- $server := .Values.server -}}
{{- $proxy := dict "bind-addr" (printf ":%v" $server.ports.proxy) "auth" (include "pico.server.auth" (dict "root" . "port" "proxy" "auth" .Values.auth.clients "name" "clients") | fromYaml) -}}
{{- $upstream := dict "bind-addr" (printf ":%v" $server.ports.upstream) "auth" (include "pico.server.auth" (dict "root" . "port" "upstream" "auth" .Values.auth.agents "name" "agents") | fromYaml) -}}
{{- $admin := dict "bind-addr" (printf ":%v" $server.ports.admin) "auth" (include "pico.server.auth" (dict "root" . "port" "admin" "auth" .Values.auth.operators "name" "operators") | fromYaml) -}}
{{- with $server.tls.proxySecret }}{{- $_ := merge $proxy (dict "tls" (dict "certificate-file" "/etc/pico/tls/proxy/tls.crt" "key-file" "/etc/pico/tls/proxy/tls.key")) }}{{- end -}}
{{- with include "pico.upstreamSecret" . }}{{- $_ := merge $upstream (dict "tls" (dict "certificate-file" "/etc/pico/tls/upstream/tls.crt" "key-file" "/etc/pico/tls/upstream/tls.key")) }}{{- end -}}
{{- with $server.tls.adminSecret }}{{- $_ := merge $admin (dict "tls" (dict "certificate-file" "/etc/pico/tls/admin/tls.crt" "key-file" "/etc/pico/tls/admin/tls.key")) }}{{- end -}}
{{- $issuers := list -}}
{{- if .Values.auth.serviceAccounts.enabled -}}
{{- $issuers = append $issuers (dict "name" "cluster" "kubernetes-keys" true "audience" .Values.injector.agent.tokenAudience) -}}
{{- end -}}
{{- range $issuer := .Values.auth.issuers -}}
{{- $entry := dict "name" $issuer.name "audience" (default $.Values.injector.agent.tokenAudience $issuer.audience) -}}
{{- with $issuer.issuer }}{{- $_ := set $entry "issuer" . }}{{- end -}}
{{- with $issuer.local }}{{- $_ := set $entry "local" true }}{{- end -}}
{{- with $issuer.namespaces }}{{- $_ := set $entry "namespaces" . }}{{- end -}}
{{- if $issuer.jwksUrl -}}
{{- $_ := set $entry "jwks-url" $issuer.jwksUrl -}}
{{- else -}}
{{- $_ := set $entry "jwks-file" (printf "/etc/pico/issuers/%s/%s" $issuer.name (default "jwks.json" $issuer.entry)) -}}
{{- end -}}
{{- $issuers = append $issuers $entry -}}
{{- end -}}
{{- with $issuers }}{{- $_ := set $upstream.auth "issuers" . }}{{- end -}}
{{- if include "pico.server.hasAccounts" . -}}
{{- /* The chart's default must not undo the stricter rule in server.config. */ -}}
{{- $isPrefix := eq (dig "upstream" "auth" "unclaimed" "" $server.config | toString | lower) "prefix" -}}
{{- $_ := set $upstream.auth "unclaimed" (ternary "prefix" .Values.auth.serviceAccounts.policy $isPrefix) -}}
{{- end -}}
{{- $keys := list -}}
{{- range .Values.cluster.gossipKey.entries }}{{- $keys = append $keys (printf "/etc/pico/gossip/%s" .) }}{{- end -}}
{{- $cluster := dict
  "bind-addr" (printf ":%v" $server.ports.gossip)
  "join" (list (printf "%s.%s.svc.%s:%v" (include "pico.gossipService" .) .Release.Namespace .Values.cluster.domain $server.ports.gossip))
  "key-files" $keys -}}
{{- $kubernetes := dict -}}
{{- with .Values.controller.watchNamespaces }}{{- $_ := set $kubernetes "claim-namespaces" . }}{{- end -}}
{{- if .Values.cluster.kubernetesDiscovery -}}
{{- $_ := merge $kubernetes (dict "namespace" .Release.Namespace "selector" (include "pico.server.selector" .) "evict-unreachable" .Values.cluster.evictUnreachable) -}}
{{- end -}}
{{- with $kubernetes }}{{- $_ := set $cluster "kubernetes" . }}{{- end -}}
{{- $mine := dict
  "proxy" $proxy "upstream" $upstream "admin" $admin "cluster" $cluster
  "grace-period" $server.gracePeriod "drain-delay" $server.drainDelay
  "log" (dict "level" $server.log.level "format" $server.log.format) -}}
{{- toYaml (mergeOverwrite (deepCopy $server.config) $mine) -}}
{{- end -}}
{{- define "pico.server.revoked" -}}
{{- range $who := list "agents" "clients" "operators" }}
{{ $who }}: {{ join "\n" (default list (get $.Values.auth $who).revoked) | quote }}
{{- end }}
{{- end -}}
{{- if include "pico.hasServers" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (printf "%s-server" (include "pico.fullname" .))) | nindent 2 }}
data:
  server.yaml: |
    {{- include "pico.server.config" . | nindent 4 }}
---
# Apart from the configuration, so that a new line restarts no server.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (include "pico.revokedConfigMap" .)) | nindent 2 }}
data:
  {{- include "pico.server.revoked" . | trim | nindent 2 }}
{{- end }}
