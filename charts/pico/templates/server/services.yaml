{{- if include "pico.hasServers" . }}
{{- range $port := list "proxy" "upstream" }}
{{- $service := index $.Values.server.services $port }}
{{- $name := printf "%s-%s" (include "pico.fullname" $) $port }}
{{- $annotations := deepCopy (default dict $service.annotations) }}
{{- if and (default dict $.Values.gke).enabled (index $.Values.ingress $port).enabled }}
{{- /* Only a balancer that goes straight to the pods can check their admin port. */}}
{{- $annotations = merge $annotations (dict "cloud.google.com/neg" (toJson (dict "ingress" true)) "cloud.google.com/backend-config" (toJson (dict "default" $name))) }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name "annotations" $annotations) | nindent 2 }}
spec:
  {{- include "pico.ipFamilyPolicy" $ }}
  type: {{ $service.type }}
  {{- with $service.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- /* With Cluster, a client gets a node's private address, which an allowlist or a port without credentials would admit. */}}
  {{- $judgesAddresses := or (eq $port "proxy") (not (include "pico.hasCredentials" (dict "root" $ "port" $port))) }}
  {{- with $service.externalTrafficPolicy | default (ternary "Local" "" (and $judgesAddresses (eq $service.type "LoadBalancer"))) }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  selector:
    {{- include "pico.selectorLabels" (dict "root" $ "component" "server") | nindent 4 }}
    {{- if include "pico.excludesOpenServers" (dict "root" $ "port" $port) }}
    pico.dev/publishable-{{ $port }}: "true"
    {{- end }}
  ports:
    - name: {{ $port }}
      port: {{ $service.port }}
      targetPort: {{ $port }}
      {{- with $service.appProtocol }}
      appProtocol: {{ . }}
      {{- end }}
      {{- with $service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (printf "%s-admin" (include "pico.fullname" .)) "annotations" .Values.server.services.admin.annotations) | nindent 2 }}
spec:
  {{- include "pico.ipFamilyPolicy" $ }}
  selector:
    {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 4 }}
  ports:
    - {name: admin, port: {{ .Values.server.services.admin.port }}, targetPort: admin}
---
# Resolves to every server, also to those that are not ready yet: they must find each other to become ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (include "pico.gossipService" .)) | nindent 2 }}
spec:
  {{- include "pico.ipFamilyPolicy" $ }}
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 4 }}
  ports:
    - {name: gossip, port: {{ .Values.server.ports.gossip }}, targetPort: gossip}
    - {name: gossip-udp, port: {{ .Values.server.ports.gossip }}, targetPort: gossip-udp, protocol: UDP}
{{- end }}
