{{- if .Values.controller.enabled }}
{{- with .Values.controller.podDisruptionBudget }}
{{- if .enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "controller" "name" (printf "%s-controller" (include "pico.fullname" $))) | nindent 2 }}
spec:
  {{- include "pico.disruption" . | nindent 2 }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "controller") | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
