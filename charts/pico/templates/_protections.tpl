{{/* Helm resets each value that an upgrade omits. These templates find the protections that a forgotten values file takes away. */}}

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
{{- range list "proxyFrom" "upstreamFrom" "remoteFrom" -}}
{{- if get $policy . }}{{ $values = append $values . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if include "pico.hasEgress" .root }}{{ $values = append $values "egress.enabled" }}{{ end -}}
{{- with $values }}{{ $_ := set $record "pico.dev/network-policies" (join "," .) }}{{ end -}}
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

{{/* What limits access to a Deployment's pods, one a line: dict deployment, config (the text of its server.yaml), revoked (the text of each list). */}}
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
{{- $new := dict "deployment" $rendered "owner" $owner "config" "" }}
{{- if and (eq $component "server") (eq $.kind "access") }}
{{- $_ := set $old "config" (dig "data" "server.yaml" "" (lookup "v1" "ConfigMap" $root.Release.Namespace $name)) }}
{{- $_ := set $old "revoked" (dig "data" dict (lookup "v1" "ConfigMap" $root.Release.Namespace (include "pico.revokedConfigMap" $root))) }}
{{- $_ := set $new "config" (include "pico.server.config" $root) }}
{{- $_ := set $new "revoked" (include "pico.server.revoked" $root | fromYaml) }}
{{- end }}
{{- $kept := dict }}
{{- range include $protections $new | splitList "\n" }}{{ $_ := set $kept . true }}{{ end }}
{{- range include $protections $old | splitList "\n" | compact }}
{{- $wider := regexReplaceAll "toleration of .*" . "toleration of all taints" }}
{{- if not (or (hasKey $kept .) (hasKey $kept $wider)) }}{{ $lost = append $lost . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- uniq $lost | join ", " }}
{{- end -}}

{{/*
Fails an upgrade that has kept the defaults of 0.15.0, which has no allowLessProtection.
A template cannot tell those defaults from the user's own values, so it cannot replace them.
*/}}
{{- define "pico.checkDefaults" -}}
{{- if and .Release.IsUpgrade (not (hasKey .Values "allowLessProtection")) }}
{{- $problem := "--reuse-values keeps the installed chart's defaults, such as injector.failurePolicy: Ignore and the servers' memory limit of 1Gi" }}
{{- fail (printf "%s. Pass your values files instead, or use --reset-then-reuse-values, which keeps only your own values" $problem) }}
{{- end }}
{{- end -}}

{{/* Fails an upgrade that opens access. The consent names a revision, so it has no effect if it stays in a values file. */}}
{{- define "pico.checkProtections" -}}
{{- if ne (int .Values.allowLessProtection) (int .Release.Revision) }}
{{- with include "pico.lostProtections" (dict "root" . "kind" "access") }}
{{- $remedy := "If you did not intend that, repeat it with all of your values files (docs/kubernetes.md#change-values)" }}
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
Servers of 0.15.0 lack the label, so it is not selected if they are published already, or ask for a credential. Once it is selected, it stays.
If the new servers ask for no credential either, the Service keeps the old ones, since it would have no endpoints until the first has rolled.
*/}}
{{- define "pico.excludesOpenServers" -}}
{{- $prefix := include "pico.fullname" .root -}}
{{- $namespace := .root.Release.Namespace -}}
{{- $label := printf "pico.dev/publishable-%s" .port -}}
{{- $service := and (include "pico.isPublished" .) (lookup "v1" "Service" $namespace (printf "%s-%s" $prefix .port)) -}}
{{- $servers := and $service (lookup "apps/v1" "Deployment" $namespace (printf "%s-server" $prefix)) -}}
{{- if $servers -}}
{{- $config := dig "data" "server.yaml" "" (lookup "v1" "ConfigMap" $namespace (printf "%s-server" $prefix)) -}}
{{- $protections := include "pico.accessProtections" (dict "deployment" $servers "config" $config) -}}
{{- $hasCredentials := regexMatch (printf "the %s port's [a-z ]+ authentication" .port) $protections -}}
{{- $lacksOnlyLabel := and $hasCredentials (not (hasKey $servers.spec.template.metadata.labels $label)) -}}
{{- $begins := and (include "pico.hasCredentials" .) (not $lacksOnlyLabel) (include "pico.isNewlyPublished" (dict "root" .root "port" .port "service" $service)) -}}
{{- if or $begins (hasKey (default dict $service.spec.selector) $label) }}true{{ end -}}
{{- end -}}
{{- end -}}

{{- define "pico.warnings.lostPlacement" -}}
{{- with include "pico.lostProtections" (dict "root" . "kind" "placement") }}
This upgrade removes {{ . }}. If you did not intend that, repeat it with all of your values files (docs/kubernetes.md#change-values).
{{- end }}
{{- end -}}
