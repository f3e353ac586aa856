{{/* Helm resets each value that an upgrade omits. These templates name the protections that a forgotten values file takes away. */}}

{{/*
The annotations that record the network policies on a Deployment, as JSON.
A lookup of the policies would fail an upgrade that may not read them.
*/}}
{{- define "pico.policyRecord" -}}
{{- $values := list -}}
{{- if .Values.networkPolicy.enabled -}}
{{- $values = append $values "enabled" -}}
{{- range list "proxyFrom" "upstreamFrom" "remoteFrom" -}}
{{- if get $.Values.networkPolicy . }}{{ $values = append $values . }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if include "pico.hasEgress" . }}{{ $values = append $values "egress.enabled" }}{{ end -}}
{{- toJson (ternary dict (dict "pico.dev/network-policies" (join "," $values)) (empty $values)) -}}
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
{{- range dig "metadata" "annotations" "pico.dev/network-policies" "" .deployment | splitList "," | compact }}
the network policies of networkPolicy.{{ . }}
{{- end }}
{{- $options := include "pico.optionsOf" .deployment | fromJson }}
{{- $agents := dict "priorityClassName" (get $options "--agent.priority-class-name") }}
{{- $_ := set $agents "tolerations" (get $options "--agent.tolerations" | default "[]" | fromJsonArray) }}
{{- range $owner, $placement := dict .owner $pod "the serviceRef agents'" $agents }}
{{- if $placement.priorityClassName }}
{{ $owner }} priority class
{{- end }}
{{- range $placement.tolerations }}
{{ $owner }} toleration of {{ default "all taints" .key }}
{{- end }}
{{- end }}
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
