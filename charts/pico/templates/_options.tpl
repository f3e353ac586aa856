{{/* Reads the options that users pass to Pico's programs, in server.config and injector.agent.config. */}}

{{/* A mapping of options, with nested or dotted keys, as JSON that maps each option's environment variable to its text. Nulls are left out. */}}
{{- define "pico.variables" -}}
{{- $variables := dict -}}
{{- range $key, $value := . -}}
{{- $name := printf "PICO_%s" (regexReplaceAll "[.-]" $key "_" | upper) -}}
{{- if kindIs "map" $value -}}
{{- range $inner, $text := include "pico.variables" $value | fromJson }}{{ $_ := set $variables (print $name (trimPrefix "PICO" $inner)) $text }}{{ end -}}
{{- else if kindIs "slice" $value -}}
{{- $_ := set $variables $name (join "," $value) -}}
{{- else if not (kindIs "invalid" $value) -}}
{{- $_ := set $variables $name (ternary $value (toJson $value) (kindIs "string" $value) | trim) -}}
{{- end -}}
{{- end -}}
{{- toJson $variables -}}
{{- end -}}

{{/* The same for server.config and server.extraEnv together. */}}
{{- define "pico.server.variables" -}}
{{- $variables := include "pico.variables" .Values.server.config | fromJson -}}
{{- range .Values.server.extraEnv }}{{ $_ := set $variables .name (or .value .valueFrom) }}{{ end -}}
{{- toJson $variables -}}
{{- end -}}

{{/* Whether a port has keys for tokens, which makes them mandatory: dict port, variables. */}}
{{- define "pico.requiresTokens" -}}
{{- $has := false -}}
{{- range list "SECRET" "SECRET_FILES" "PUBLIC_KEY" "PUBLIC_KEY_FILES" "JWKS_FILE" "JWKS_URL" "ISSUERS" "CUSTOMERS_FILE" -}}
{{- $has = or $has (get $.variables (printf "PICO_%s_AUTH_%s" (upper $.port) .)) -}}
{{- end -}}
{{- if $has }}true{{ end -}}
{{- end -}}

{{/* Whether a port requires client certificates: dict port, variables. */}}
{{- define "pico.requiresClientCertificates" -}}
{{- $prefix := printf "PICO_%s_TLS_CLIENT_" (upper .port) -}}
{{- $mode := get .variables (print $prefix "AUTH") | default "auto" | toString | lower -}}
{{- if and (get .variables (print $prefix "CA_FILE")) (has $mode (list "auto" "require")) }}true{{ end -}}
{{- end -}}

{{/* Whether the chart makes a port reachable from outside the cluster: dict root, port. */}}
{{- define "pico.isPublished" -}}
{{- if ne .port "admin" -}}
{{- $values := .root.Values -}}
{{- if or (get $values.ingress .port).enabled (get $values.gateway .port).enabled (ne (get $values.server.services .port).type "ClusterIP") }}true{{ end -}}
{{- end -}}
{{- end -}}

{{/* Whether the values give a port keys for tokens: dict root, port. For the proxy port, that also enables the SOCKS5 and HTTP proxy. */}}
{{- define "pico.hasTokens" -}}
{{- $who := get (dict "proxy" "clients" "upstream" "agents" "admin" "operators") .port -}}
{{- $hasIssuers := and (eq .port "upstream") (or .root.Values.auth.serviceAccounts.enabled .root.Values.auth.issuers) -}}
{{- $isConfigured := include "pico.requiresTokens" (dict "port" .port "variables" (include "pico.server.variables" .root | fromJson)) -}}
{{- if or (get .root.Values.auth $who).keysSecret $hasIssuers $isConfigured }}true{{ end -}}
{{- end -}}

{{/* Whether the values make a port ask for a token or a client certificate: dict root, port. */}}
{{- define "pico.hasCredentials" -}}
{{- $port := dict "port" .port "variables" (include "pico.server.variables" .root | fromJson) -}}
{{- if or (include "pico.hasTokens" .) (include "pico.requiresClientCertificates" $port) }}true{{ end -}}
{{- end -}}

{{/* Whether a port asks for a credential, or the user has said who needs none: dict root, port. */}}
{{- define "pico.isPublishable" -}}
{{- $hasConsent := get (include "pico.server.variables" .root | fromJson) (printf "PICO_%s_ALLOW_UNAUTHENTICATED_FROM" (upper .port)) -}}
{{- if or $hasConsent (include "pico.hasCredentials" .) }}true{{ end -}}
{{- end -}}

{{/* The value of the controller's --agent.config; empty if there is none. The kubelet would expand $(NAME), and reads $$ as $. */}}
{{- define "pico.agentConfig" -}}
{{- with .Values.injector.agent.config }}{{ toJson . | replace "$" "$$" }}{{ end -}}
{{- end -}}
