{{- /* Google's load balancers would ask for / on the port that they forward to, and cut each response after 30 s. */ -}}
{{- if and (include "pico.hasServers" .) (default dict .Values.gke).enabled }}
{{- $protocol := ternary "HTTPS" "HTTP" (ne .Values.server.tls.adminSecret "") }}
{{- $timeout := default 86400 .Values.gke.timeoutSeconds | int64 }}
{{- /* The balancer keeps an old server's connections for as long as its pod may stay. Google allows an hour at most. */}}
{{- $draining := min (include "pico.server.stopSeconds" .) 3600 }}
{{- range $port := list "proxy" "upstream" }}
{{- $name := printf "%s-%s" (include "pico.fullname" $) $port }}
{{- $metadata := include "pico.metadata" (dict "root" $ "component" "server" "name" $name) }}
{{- if (index $.Values.ingress $port).enabled }}
---
apiVersion: cloud.google.com/v1
kind: BackendConfig
metadata:
  {{- $metadata | nindent 2 }}
spec:
  timeoutSec: {{ $timeout }}
  connectionDraining: {drainingTimeoutSec: {{ $draining }}}
  healthCheck: {type: {{ $protocol }}, port: {{ $.Values.server.ports.admin }}, requestPath: /ready, checkIntervalSec: 5, timeoutSec: 5}
{{- end }}
{{- if (index $.Values.gateway $port).enabled }}
---
apiVersion: networking.gke.io/v1
kind: HealthCheckPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  targetRef: {group: "", kind: Service, name: {{ $name }}}
  default:
    checkIntervalSec: 5
    timeoutSec: 5
    config:
      type: {{ $protocol }}
      {{ lower $protocol }}HealthCheck: {portSpecification: USE_FIXED_PORT, port: {{ $.Values.server.ports.admin }}, requestPath: /ready}
---
apiVersion: networking.gke.io/v1
kind: GCPBackendPolicy
metadata:
  {{- $metadata | nindent 2 }}
spec:
  targetRef: {group: "", kind: Service, name: {{ $name }}}
  default:
    timeoutSec: {{ $timeout }}
    connectionDraining: {drainingTimeoutSec: {{ $draining }}}
{{- end }}
{{- end }}
{{- end }}
