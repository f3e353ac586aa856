{{- if .Values.controller.enabled }}
{{- with .Values.controller.podDisruptionBudget }}
{{- if .enabled }}
apiVersion: {{ ternary "policy/v1" "policy/v1beta1" (semverCompare ">=1.21-0" $.Capabilities.KubeVersion.Version) }}
kind: PodDisruptionBudget
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "controller" "name" (printf "%s-controller" (include "pico.fullname" $))) | nindent 2 }}
spec:
  {{- include "pico.disruption" (dict "root" $ "budget" .) | nindent 2 }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "controller") | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
