{{/* Helm resets each value that an upgrade omits. These templates name the protections that a forgotten values file takes away. */}}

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

{{/* The protections of a placement, one a line: dict owner, priorityClassName, tolerations (JSON, which a manual edit can have broken). */}}
{{- define "pico.placementProtections" -}}
{{- if .priorityClassName }}
{{ .owner }} priority class
{{- end }}
{{- range .tolerations | default "[]" | fromJsonArray }}
{{- if kindIs "map" . }}
{{ $.owner }} toleration of {{ default "all taints" .key }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The protections that a Deployment shows, one a line: dict deployment, owner (such as "the servers'"), and config (the text of its server.yaml). */}}
{{- define "pico.protections" -}}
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
{{- end }}
{{- $record := default dict .deployment.metadata.annotations }}
{{- range get $record "pico.dev/network-policies" | splitList "," | compact }}
the network policies of networkPolicy.{{ . }}
{{- end }}
{{- $own := dict "priorityClassName" (get $record "pico.dev/priority-class-name") "tolerations" (get $record "pico.dev/tolerations") }}
{{- include "pico.placementProtections" (set $own "owner" .owner) }}
{{- $options := include "pico.optionsOf" .deployment | fromJson }}
{{- $agents := dict "priorityClassName" (get $options "--agent.priority-class-name") "tolerations" (get $options "--agent.tolerations") }}
{{- include "pico.placementProtections" (set $agents "owner" "the serviceRef agents'") }}
{{- end -}}

{{/* Compares each Deployment that runs with the one that this revision renders. */}}
{{- define "pico.warnings.lostProtections" -}}
{{- $lost := list }}
{{- range $component := list "server" "controller" }}
{{- $isServer := eq $component "server" }}
{{- $name := printf "%s-%s" (include "pico.fullname" $) $component }}
{{- $live := lookup "apps/v1" "Deployment" $.Release.Namespace $name }}
{{- $rendered := and $live (include (printf "%s/%s/deployment.yaml" $.Template.BasePath $component) $ | fromYaml) }}
{{- if $rendered }}
{{- $owner := ternary "the servers'" "the controller's" $isServer }}
{{- $old := dict "deployment" $live "owner" $owner "config" "" }}
{{- $new := dict "deployment" $rendered "owner" $owner "config" "" }}
{{- if $isServer }}
{{- $_ := set $old "config" (dig "data" "server.yaml" "" (lookup "v1" "ConfigMap" $.Release.Namespace $name)) }}
{{- $_ := set $new "config" (include "pico.server.config" $) }}
{{- end }}
{{- $kept := include "pico.protections" $new | splitList "\n" }}
{{- range include "pico.protections" $old | splitList "\n" | compact }}
{{- $wider := regexReplaceAll "toleration of .*" . "toleration of all taints" }}
{{- if not (or (has . $kept) (has $wider $kept)) }}{{ $lost = append $lost . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- with uniq $lost }}
This upgrade removes {{ join ", " . }}. If you did not intend that, repeat it with all of your values files (docs/kubernetes.md#change-values).
{{- end }}
{{- end -}}
