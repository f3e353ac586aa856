{{- /* Ways in from outside: Ingress and Gateway API routes for the proxy and the upstream port. */ -}}
{{- if include "pico.hasServers" . }}
{{- range $port := list "proxy" "upstream" }}
{{- $name := printf "%s-%s" (include "pico.fullname" $) $port }}
{{- $service := index $.Values.server.services $port }}
{{- with index $.Values.ingress $port }}
{{- if .enabled }}
{{- if not .hosts }}{{ fail (printf "ingress.%s.hosts is empty; specify at least one hostname" $port) }}{{ end }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name "annotations" .annotations) | nindent 2 }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range .hosts }}
    - host: {{ . | quote }}
      http:
        paths:
          - path: {{ ternary "/" "/pico/v1/tunnel" (eq $port "proxy") }}
            pathType: Prefix
            backend: {service: {name: {{ $name }}, port: {name: {{ $port }}}}}
    {{- end }}
{{- end }}
{{- end }}
{{- with index $.Values.gateway $port }}
{{- if .enabled }}
{{- if not .parentRefs }}{{ fail (printf "gateway.%s.parentRefs is empty; specify the Gateway" $port) }}{{ end }}
---
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "server" "name" $name "annotations" .annotations) | nindent 2 }}
spec:
  {{- /* With the API's defaults written out, or Argo CD finds the route out of sync for ever. */}}
  parentRefs:
    {{- range .parentRefs }}
    - {{ toJson (set (merge (deepCopy .) (dict "kind" "Gateway")) "group" (dig "group" "gateway.networking.k8s.io" .)) }}
    {{- end }}
  {{- with .hostnames }}
  hostnames:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    - matches: [{path: {type: PathPrefix, value: {{ ternary "/" "/pico/v1/tunnel" (eq $port "proxy") }}}}]
      {{- if include "pico.gateway.hasTimeouts" $ }}
      # Streams have no limit of duration.
      timeouts: {request: 0s}
      {{- end }}
      backendRefs: [{group: "", kind: Service, name: {{ $name }}, port: {{ $service.port }}, weight: 1}]
{{- end }}
{{- end }}
{{- end }}
{{- end }}
