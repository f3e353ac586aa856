{{- /* Alertmanager's matchers, such as alertname=~"A|B", in the Prometheus Operator's form. */ -}}
{{- define "pico.matchers" -}}
{{- $pattern := `^(\w+)(=~?)"(.*)"$` }}
{{- range . }}
- name: {{ regexReplaceAll $pattern . "${1}" }}
  matchType: {{ regexReplaceAll $pattern . "${2}" | quote }}
  value: {{ regexReplaceAll $pattern . "${3}" | quote }}
{{- end }}
{{- end -}}

{{- with .Values.monitoring.alertmanagerConfig }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1alpha1
kind: AlertmanagerConfig
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "alerts" "name" (printf "%s-inhibition" (include "pico.fullname" $)) "labels" .labels) | nindent 2 }}
spec:
  inhibitRules:
    {{- range ($.Files.Get "files/inhibition.yaml" | fromYaml).inhibit_rules }}
    - sourceMatch:
        {{- include "pico.matchers" .source_matchers | trim | nindent 8 }}
      targetMatch:
        {{- include "pico.matchers" .target_matchers | trim | nindent 8 }}
      equal: {{ toJson .equal }}
    {{- end }}
{{- end }}
{{- end }}
