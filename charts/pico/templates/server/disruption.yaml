{{- if include "pico.hasServers" . }}
{{- $name := printf "%s-server" (include "pico.fullname" .) }}
{{- with .Values.server.podDisruptionBudget }}
{{- if .enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name) | nindent 2 }}
spec:
  {{- include "pico.disruption" . | nindent 2 }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "server") | nindent 6 }}
{{- end }}
{{- end }}
{{- with .Values.server.autoscaling }}
{{- if .enabled }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name) | nindent 2 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: {{ $name }}}
  minReplicas: {{ .minReplicas }}
  maxReplicas: {{ .maxReplicas }}
  metrics:
    {{- with .targetCPUUtilizationPercentage }}
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: {{ . }}}
    {{- end }}
    {{- with .metrics }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with .behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
