{{- if and .Values.controller.enabled .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" (printf "%s-controller" (include "pico.fullname" .))) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" . "component" "controller") | nindent 6 }}
  policyTypes: [Ingress]
  # Ports are numbers, because OVN-Kubernetes reads a named port as all ports.
  ingress:
    {{- if .Values.injector.enabled }}
    # The API server, whose address no selector names.
    - ports: [{port: {{ .Values.controller.ports.webhook }}}]
    {{- end }}
    - ports: [{port: {{ .Values.controller.ports.admin }}}]
      from:
        {{- with .Values.networkPolicy.adminFrom }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - podSelector: {}
        {{- end }}
{{- end }}
