{{- with .Values.monitoring.dashboards }}
{{- if .enabled }}
{{- /* A workload cluster has metrics only for the agents, and for the controller's panels in "cluster". */}}
{{- range $dashboard := ternary (list "cluster" "agents") (list "overview" "endpoint" "cluster" "agents") (empty (include "pico.hasServers" $)) }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "dashboards" "name" (printf "%s-dashboard-%s" (include "pico.fullname" $) $dashboard) "labels" $.Values.monitoring.dashboards.labels "annotations" $.Values.monitoring.dashboards.annotations) | nindent 2 }}
data:
  pico-{{ $dashboard }}.json: |
    {{- $.Files.Get (printf "files/dashboards/%s.json" $dashboard) | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
