{{- with .Values.monitoring.prometheusRule }}
{{- if .enabled }}
{{- /* An AlertmanagerConfig routes only the alerts of its own namespace. An alert whose series has none, as with absent(), gets the release's. */}}
{{- $labels := printf "labels: {namespace: '{{ or $labels.namespace %q }}', severity:" $.Release.Namespace }}
{{- $spec := $.Files.Get "files/alerts.yaml" | replace "labels: {severity:" $labels | fromYaml }}
{{- $base := default "" .runbookBase }}
{{- $page := ternary $base (printf "%srunbook.md" $base) (regexMatch "\\.(html?|md)$" $base) }}
{{- $disabled := default list .disabled }}
{{- $unknown := $disabled }}
{{- range $group := $spec.groups }}
{{- $kept := list }}
{{- range $rule := $group.rules }}
{{- if $rule.alert }}
{{- $unknown = without $unknown $rule.alert }}
{{- if $base }}
{{- $_ := set $rule.annotations "runbook_url" (replace "runbook.md" $page $rule.annotations.runbook_url) }}
{{- else }}
{{- $_ := unset $rule.annotations "runbook_url" }}
{{- end }}
{{- if and (eq $rule.alert "PicoControllerNoLeader") (not $.Values.controller.enabled) }}
{{- $_ := set $rule "expr" (first (splitList " or " $rule.expr)) }}
{{- end }}
{{- end }}
{{- /* A workload cluster has no server metrics, so PicoNoServer would always fire. */}}
{{- $applies := or (include "pico.hasServers" $) (regexMatch "pico_(agent|controller)_" $rule.expr) }}
{{- if and $applies (not (and $rule.alert (has $rule.alert $disabled))) }}
{{- $kept = append $kept $rule }}
{{- end }}
{{- end }}
{{- $_ := set $group "rules" $kept }}
{{- end }}
{{- with $unknown }}
{{- fail (printf "monitoring.prometheusRule.disabled: there is no alert %q. Use a name from files/alerts.yaml, such as PicoFleetOffline." (first .)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "alerts" "name" (printf "%s-alerts" (include "pico.fullname" $)) "labels" .labels) | nindent 2 }}
spec:
  {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
