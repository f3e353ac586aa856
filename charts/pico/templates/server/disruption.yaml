{{- if include "pico.hasServers" . }}
{{- $name := printf "%s-server" (include "pico.fullname" .) }}
{{- with .Values.server.podDisruptionBudget }}
{{- if .enabled }}
---
apiVersion: {{ ternary "policy/v1" "policy/v1beta1" (semverCompare ">=1.21-0" $.Capabilities.KubeVersion.Version) }}
kind: PodDisruptionBudget
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name) | nindent 2 }}
spec:
  {{- include "pico.disruption" (dict "root" $ "budget" .) | nindent 2 }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "server") | nindent 6 }}
{{- end }}
{{- end }}
{{- with .Values.server.autoscaling }}
{{- if .enabled }}
---
apiVersion: {{ ternary "autoscaling/v2" "autoscaling/v2beta2" (semverCompare ">=1.23-0" $.Capabilities.KubeVersion.Version) }}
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
