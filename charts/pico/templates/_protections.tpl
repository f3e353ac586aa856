{{/* Helm resets each value that an upgrade omits. These templates find the protections that a forgotten values file takes away. */}}

{{/*
The names of the restrictions in force, one a line: dict rows (by name, a list of two: whether it matters, and whether it is set), isNew.
The new revision also counts those that do not matter there, so that an upgrade may remove a restriction together with what it restricted.
*/}}
{{- define "pico.restrictions" -}}
{{- range $name, $row := .rows }}
{{- if ternary (or (not (first $row)) (last $row)) (and (first $row) (last $row)) (not (empty $.isNew)) }}
{{ $name }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Those that no Deployment shows: dict root, isNew. A load balancer's class and annotations can make it internal, or give it an allowlist. */}}
{{- define "pico.valueRestrictions" -}}
{{- $values := .root.Values }}
{{- $rows := dict "rbac.aggregate: false" (list $values.rbac.create (not $values.rbac.aggregate)) }}
{{- $_ := set $rows "injector.namespaceSelector" (list (and $values.controller.enabled $values.injector.enabled) $values.injector.namespaceSelector) }}
{{- range $port := list "proxy" "upstream" }}
{{- $service := get $values.server.services $port }}
{{- range list "loadBalancerSourceRanges" "loadBalancerClass" "annotations" }}
{{- $_ := set $rows (printf "server.services.%s.%s" $port .) (list (eq $service.type "LoadBalancer") (get $service .)) }}
{{- end }}
{{- $isLocal := eq (toString $service.externalTrafficPolicy) "Local" }}
{{- $_ := set $rows (printf "server.services.%s.externalTrafficPolicy: Local" $port) (list (eq $service.type "NodePort") $isLocal) }}
{{- range $kind, $fields := dict "ingress" (list "tls" "className" "annotations") "gateway" (list "hostnames" "annotations") }}
{{- $way := get (get $values $kind) $port }}
{{- range $fields }}{{ $_ := set $rows (printf "%s.%s.%s" $kind $port .) (list $way.enabled (get $way .)) }}{{ end }}
{{- end }}
{{- end }}
{{- include "pico.restrictions" (dict "rows" $rows "isNew" .isNew) }}
{{- end -}}

{{/* Those among the options of the servers and the controller: dict variables, options (as from pico.optionsOf), isNew. */}}
{{- define "pico.optionRestrictions" -}}
{{- $variables := .variables }}
{{- $rows := dict "controller.watchNamespaces" (list (hasKey .options "--release") (get .options "--watch-namespaces")) }}
{{- $_ := set $rows "controller.serviceRefs: false" (list true (eq (get .options "--service-refs") "false")) }}
{{- range $name := list "proxy" "upstream" "admin" }}
{{- $port := dict "port" $name "variables" $variables }}
{{- $prefix := printf "PICO_%s_" (upper $name) }}
{{- $hasTokens := include "pico.requiresTokens" $port }}
{{- range list "issuer" "audience" "algorithms" }}
{{- $_ := set $rows (printf "the %s port's auth.%s" $name .) (list $hasTokens (get $variables (print $prefix "AUTH_" (upper .)))) }}
{{- end }}
{{- $byDefault := not (empty (get $variables (print $prefix "AUTH_JWKS_URL"))) }}
{{- $needsClaim := get $variables (print $prefix "AUTH_REQUIRE_ENDPOINTS") | default $byDefault | toString | lower }}
{{- $_ := set $rows (printf "the %s port's auth.require-endpoints" $name) (list $hasTokens (ne $needsClaim "false")) }}
{{- $hasCredentials := or $hasTokens (include "pico.requiresClientCertificates" $port) }}
{{- $networks := get $variables (print $prefix "ALLOW_UNAUTHENTICATED_FROM") | toString }}
{{- $_ := set $rows (printf "%s.allow-unauthenticated-from" $name) (list (not $hasCredentials) (and $networks (not (contains "0.0.0.0/0" $networks)))) }}
{{- end }}
{{- $hasAccounts := regexMatch "(kubernetes-keys|local):true" (get $variables "PICO_UPSTREAM_AUTH_ISSUERS" | toString) }}
{{- $_ := set $rows "auth.serviceAccounts.policy: prefix" (list $hasAccounts (eq (get $variables "PICO_UPSTREAM_AUTH_UNCLAIMED" | toString) "prefix")) }}
{{- $upstream := dict "port" "upstream" "variables" $variables }}
{{- $hasCredentials := or (include "pico.requiresTokens" $upstream) (include "pico.requiresClientCertificates" $upstream) }}
{{- $_ := set $rows "auth.serviceAccounts.enabled: false" (list $hasCredentials (not $hasAccounts)) }}
{{- $_ := set $rows "proxy.allow-preflights: false" (list true (eq (get $variables "PICO_PROXY_ALLOW_PREFLIGHTS" | toString | lower) "false")) }}
{{- range list "max-rate-per-client" "max-rate-per-endpoint" "max-request-body-size" "max-requests-per-client" }}
{{- $limit := get $variables (printf "PICO_PROXY_%s" (replace "-" "_" . | upper)) | toString }}
{{- $_ := set $rows (print "proxy." .) (list true (not (has $limit (list "" "0")))) }}
{{- end }}
{{- /* Outside the base domains, a host reaches every endpoint by header. Under them, any team can register a host that is not among own-hosts. */}}
{{- $domains := get $variables "PICO_PROXY_BASE_DOMAIN" | toString | include "pico.listedNames" | fromJsonArray }}
{{- range $domains }}{{ $_ := set $rows (printf "%s from proxy.base-domain" .) (list true true) }}{{ end }}
{{- range get $variables "PICO_OWN_HOSTS" | toString | include "pico.listedNames" | fromJsonArray }}
{{- $_ := set $rows (printf "%s from own-hosts" .) (list (has (splitList "." . | rest | join ".") $domains) true) }}
{{- end }}
{{- include "pico.restrictions" (dict "rows" $rows "isNew" .isNew) }}
{{- end -}}

{{/*
The annotations that record on a Deployment what it does not show, as JSON: dict root, values (the server's or the controller's).
A lookup of the network policies would fail an upgrade that may not read them.
Admission webhooks add tolerations and priority classes of their own, which an upgrade does not remove.
*/}}
{{- define "pico.protectionRecord" -}}
{{- $record := dict -}}
{{- $policy := .root.Values.networkPolicy -}}
{{- $values := list -}}
{{- if $policy.enabled -}}
{{- $values = append $values "enabled" -}}
{{- range list "proxyFrom" "upstreamFrom" "adminFrom" "remoteFrom" -}}
{{- if get $policy . }}{{ $values = append $values . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if include "pico.hasEgress" .root }}{{ $values = append $values "egress.enabled" }}{{ end -}}
{{- with $values }}{{ $_ := set $record "pico.dev/network-policies" (join "," .) }}{{ end -}}
{{- with include "pico.valueRestrictions" (dict "root" .root) | splitList "\n" | compact }}{{ $_ := set $record "pico.dev/restrictions" (join "," .) }}{{ end -}}
{{- with .values.priorityClassName }}{{ $_ := set $record "pico.dev/priority-class-name" . }}{{ end -}}
{{- with .values.tolerations }}{{ $_ := set $record "pico.dev/tolerations" (toJson .) }}{{ end -}}
{{- toJson $record -}}
{{- end -}}

{{/* The priority and the tolerations of some pods, one a line: dict owner, priorityClassName, tolerations (JSON, which a manual edit can have broken). */}}
{{- define "pico.placementOfPods" -}}
{{- if .priorityClassName }}
{{ .owner }} priority class
{{- end }}
{{- range .tolerations | default "[]" | fromJsonArray }}
{{- if kindIs "map" . }}
{{ $.owner }} toleration of {{ default "all taints" .key }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The same for a Deployment's pods and the agents that it creates: dict deployment, owner (such as "the servers'"). */}}
{{- define "pico.placementProtections" -}}
{{- $record := default dict .deployment.metadata.annotations }}
{{- $own := dict "priorityClassName" (get $record "pico.dev/priority-class-name") "tolerations" (get $record "pico.dev/tolerations") }}
{{- include "pico.placementOfPods" (set $own "owner" .owner) }}
{{- $options := include "pico.optionsOf" .deployment | fromJson }}
{{- $agents := dict "priorityClassName" (get $options "--agent.priority-class-name") "tolerations" (get $options "--agent.tolerations") }}
{{- include "pico.placementOfPods" (set $agents "owner" "the serviceRef agents'") }}
{{- end -}}

{{/* What limits access to a Deployment's pods, one a line: dict deployment, config (the text of its server.yaml), revoked (the text of each list), isNew. */}}
{{- define "pico.accessProtections" -}}
{{- $pod := .deployment.spec.template.spec -}}
{{- $variables := include "pico.variables" (fromYaml .config) | fromJson -}}
{{- range $pod.containers }}{{ range .env }}{{ $_ := set $variables .name (or .value .valueFrom) }}{{ end }}{{ end -}}
{{- range $name := list "proxy" "upstream" "admin" }}
{{- $port := dict "port" $name "variables" $variables }}
{{- if include "pico.requiresTokens" $port }}
the {{ $name }} port's token authentication
{{- end }}
{{- if include "pico.requiresClientCertificates" $port }}
the {{ $name }} port's client certificate authentication
{{- end }}
{{- if get $variables (printf "PICO_%s_TLS_CERTIFICATE_FILE" (upper $name)) }}
the {{ $name }} port's TLS
{{- end }}
{{- if get $variables (printf "PICO_%s_AUTH_REVOKED_FILE" (upper $name)) }}
the {{ $name }} port's revoked-file
{{- end }}
{{- end }}
{{- range get (default dict .deployment.metadata.annotations) "pico.dev/network-policies" | splitList "," | compact }}
the network policies of networkPolicy.{{ . }}
{{- end }}
{{- include "pico.optionRestrictions" (dict "variables" $variables "options" (include "pico.optionsOf" .deployment | fromJson) "isNew" .isNew) }}
{{ get (default dict .deployment.metadata.annotations) "pico.dev/restrictions" | replace "," "\n" }}
{{- range $who, $text := .revoked }}
{{- range splitList "\n" $text }}
{{- /* A comment revokes nothing. Within quotes, # is part of a subject. */}}
{{- with regexReplaceAll `^\s*#.*|\s+#[^"']*$` . "" | trim }}
{{ . }} from auth.{{ $who }}.revoked
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The protections of a running Deployment that this revision lacks, as a list in a sentence: dict root, kind (access or placement). */}}
{{- define "pico.lostProtections" -}}
{{- $root := .root }}
{{- $protections := printf "pico.%sProtections" .kind }}
{{- $lost := list }}
{{- range $component := list "server" "controller" }}
{{- $owner := ternary "the servers'" "the controller's" (eq $component "server") }}
{{- $name := printf "%s-%s" (include "pico.fullname" $root) $component }}
{{- $live := lookup "apps/v1" "Deployment" $root.Release.Namespace $name }}
{{- $rendered := and $live (include (printf "%s/%s/deployment.yaml" $root.Template.BasePath $component) $root | fromYaml) }}
{{- if $rendered }}
{{- $old := dict "deployment" $live "owner" $owner "config" "" }}
{{- $new := dict "deployment" $rendered "owner" $owner "config" "" "isNew" true }}
{{- if and (eq $component "server") (eq $.kind "access") }}
{{- $_ := set $old "config" (dig "data" "server.yaml" "" (lookup "v1" "ConfigMap" $root.Release.Namespace $name)) }}
{{- $_ := set $old "revoked" (dig "data" dict (lookup "v1" "ConfigMap" $root.Release.Namespace (include "pico.revokedConfigMap" $root))) }}
{{- $_ := set $new "config" (include "pico.server.config" $root) }}
{{- $_ := set $new "revoked" (include "pico.server.revoked" $root | fromYaml) }}
{{- end }}
{{- $kept := dict }}
{{- range print (include $protections $new) (include "pico.valueRestrictions" (dict "root" $root "isNew" true)) | splitList "\n" }}{{ $_ := set $kept . true }}{{ end }}
{{- range include $protections $old | splitList "\n" | compact }}
{{- $wider := regexReplaceAll "toleration of .*" . "toleration of all taints" }}
{{- if not (or (hasKey $kept .) (hasKey $kept $wider)) }}{{ $lost = append $lost . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- uniq $lost | join ", " }}
{{- end -}}

{{/* Fails an upgrade that opens access. The consent names a revision, so it has no effect if it stays in a values file. */}}
{{- define "pico.checkProtections" -}}
{{- if ne (int .Values.allowLessProtection) (int .Release.Revision) }}
{{- with include "pico.lostProtections" (dict "root" . "kind" "access") }}
{{- $remedy := "If you did not intend that, repeat it with all of your values files" }}
{{- fail (printf "this upgrade removes %s. %s. Otherwise, add --set allowLessProtection=%d" . $remedy $.Release.Revision) }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Whether this revision publishes a port in a way in which it is not published now: dict root, port, service (the live one). */}}
{{- define "pico.isNewlyPublished" -}}
{{- $values := .root.Values -}}
{{- $name := .service.metadata.name -}}
{{- $namespace := .root.Release.Namespace -}}
{{- $byType := and (eq .service.spec.type "ClusterIP") (ne (get $values.server.services .port).type "ClusterIP") -}}
{{- $byIngress := and (get $values.ingress .port).enabled (not (lookup "networking.k8s.io/v1" "Ingress" $namespace $name)) -}}
{{- $routes := "gateway.networking.k8s.io/v1" -}}
{{- $byRoute := and (get $values.gateway .port).enabled (not (and (.root.Capabilities.APIVersions.Has $routes) (lookup $routes "HTTPRoute" $namespace $name))) -}}
{{- if or $byType $byIngress $byRoute }}true{{ end -}}
{{- end -}}

{{/*
Whether a port's Service selects only the servers that may be published: dict root, port. Helm publishes at once, but old servers run until they have rolled.
Once the label is selected, it stays. If the new servers ask for no credential either, the Service keeps the old ones,
since it would have no endpoints until the first has rolled.
*/}}
{{- define "pico.excludesOpenServers" -}}
{{- $name := printf "%s-%s" (include "pico.fullname" .root) .port -}}
{{- with $service := and (include "pico.isPublished" .) (lookup "v1" "Service" .root.Release.Namespace $name) -}}
{{- $begins := and (include "pico.hasCredentials" $) (include "pico.isNewlyPublished" (dict "root" $.root "port" $.port "service" $service)) -}}
{{- if or $begins (hasKey (default dict $service.spec.selector) (printf "pico.dev/publishable-%s" $.port)) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- define "pico.warnings.lostPlacement" -}}
{{- with include "pico.lostProtections" (dict "root" . "kind" "placement") }}
This upgrade removes {{ . }}. If you did not intend that, repeat it with all of your values files.
{{- end }}
{{- end -}}
