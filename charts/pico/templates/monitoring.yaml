{{- /* honorLabels: the operator labels each target with `endpoint`, and Prometheus would rename Pico's own label of that name. */ -}}
{{- $name := include "pico.fullname" . }}
{{- $serverName := default (printf "%s-admin" $name) .Values.server.tls.adminServerName }}
{{- with .Values.monitoring.podMonitor }}
{{- if .enabled }}
{{- range $component := list "server" "controller" }}
{{- if ternary (include "pico.hasServers" $) $.Values.controller.enabled (eq $component "server") }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" $component "name" (printf "%s-%s" $name $component) "labels" $.Values.monitoring.podMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" $component) | nindent 6 }}
  podMetricsEndpoints:
    - port: admin
      path: /metrics
      honorLabels: true
      interval: {{ $.Values.monitoring.podMonitor.interval }}
      {{- if and (eq $component "server") $.Values.server.tls.adminSecret }}
      scheme: https
      tlsConfig: {ca: {secret: {name: {{ $.Values.server.tls.adminSecret }}, key: ca.crt}}, serverName: {{ $serverName }}}
      {{- end }}
      {{- if eq $component "server" }}
      {{- with $.Values.monitoring.podMonitor.authorization }}
      authorization:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      {{- with $.Values.monitoring.podMonitor.relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $.Values.controller.enabled (ternary .enabled .agents (kindIs "invalid" .agents)) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "agent" "name" (printf "%s-agent" $name) "labels" .labels) | nindent 2 }}
spec:
  namespaceSelector:
    {{- with $.Values.controller.watchNamespaces }}
    matchNames: {{ toJson . }}
    {{- else }}
    any: true
    {{- end }}
  selector:
    matchExpressions: [{key: pico.dev/agent, operator: Exists}]
  podMetricsEndpoints:
    - port: pico-agent
      path: /metrics
      interval: {{ .interval }}
      {{- with .relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
{{- if include "pico.hasServers" $ }}
---
# Kubernetes takes a terminating pod out of the admin Service, but a server that lingers still has traffic to count.
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" (printf "%s-metrics" $name) "labels" (dict "pico.dev/metrics" "true")) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "pico.selectorLabels" (dict "root" $ "component" "server") | nindent 4 }}
  ports:
    - {name: admin, port: {{ $.Values.server.ports.admin }}, targetPort: admin}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" (printf "%s-server" $name) "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "server") | nindent 6 }}
      pico.dev/metrics: "true"
  endpoints:
    - port: admin
      path: /metrics
      honorLabels: true
      interval: {{ .interval }}
      {{- if $.Values.server.tls.adminSecret }}
      scheme: https
      tlsConfig: {ca: {secret: {name: {{ $.Values.server.tls.adminSecret }}, key: ca.crt}}, serverName: {{ $serverName }}}
      {{- end }}
      {{- with .authorization }}
      authorization:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      relabelings:
        # Users' queries and stored series know the servers by the admin Service's name.
        - {action: replace, targetLabel: job, replacement: {{ $name }}-admin}
        - {action: replace, targetLabel: service, replacement: {{ $name }}-admin}
      {{- with .relabelings }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if $.Values.controller.enabled }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "controller" "name" (printf "%s-controller" $name)) | nindent 2 }}
spec:
  selector:
    {{- include "pico.selectorLabels" (dict "root" $ "component" "controller") | nindent 4 }}
  ports:
    - {name: admin, port: {{ $.Values.controller.ports.admin }}, targetPort: admin}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "controller" "name" (printf "%s-controller" $name) "labels" .labels) | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" $ "component" "controller") | nindent 6 }}
  endpoints:
    - port: admin
      path: /metrics
      honorLabels: true
      interval: {{ .interval }}
      {{- with .relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
