{{- with .Values.monitoring.prometheusRule }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "alerts" "name" (printf "%s-alerts" (include "pico.fullname" $)) "labels" .labels) | nindent 2 }}
spec:
  {{- $rules := $.Files.Get "files/alerts.yaml" | replace "runbook_url: 'runbook.md" (printf "runbook_url: '%srunbook.md" .runbookBase) }}
  {{- /* An AlertmanagerConfig routes only the alerts of its own namespace. An alert whose series has none, as with absent(), gets the release's. */}}
  {{- $rules = replace "labels: {severity:" (printf "labels: {namespace: '{{ or $labels.namespace %q }}', severity:" $.Release.Namespace) $rules }}
  {{- $spec := fromYaml $rules }}
  {{- /* A workload cluster has no server metrics, so PicoNoServer would always fire. */}}
  {{- if not (include "pico.hasServers" $) }}
  {{- range $group := $spec.groups }}
  {{- $kept := list }}
  {{- range $group.rules }}{{ if regexMatch "pico_(agent|controller)_" .expr }}{{ $kept = append $kept . }}{{ end }}{{ end }}
  {{- $_ := set $group "rules" $kept }}
  {{- end }}
  {{- end }}
  {{- toYaml $spec | nindent 2 }}
{{- end }}
{{- end }}
