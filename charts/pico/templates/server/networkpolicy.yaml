{{- if and (include "pico.hasServers" .) .Values.networkPolicy.enabled }}
{{- $server := .Values.server }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (printf "%s-server" (include "pico.fullname" .))) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 6 }}
  policyTypes: [Ingress]
  # Ports are numbers, because OVN-Kubernetes reads a named port as all ports.
  ingress:
    # Clients.
    - ports: [{port: {{ $server.ports.proxy }}}]
      {{- with .Values.networkPolicy.proxyFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        # helm test
        - podSelector:
            matchLabels:
              {{- include "pico.selectorLabels" (dict "root" $ "component" "test") | nindent 14 }}
      {{- end }}
    # Agents.
    - ports: [{port: {{ $server.ports.upstream }}}]
      {{- with .Values.networkPolicy.upstreamFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        # helm test
        - podSelector:
            matchLabels:
              {{- include "pico.selectorLabels" (dict "root" $ "component" "test") | nindent 14 }}
      {{- end }}
    # Other servers.
    - ports: [{port: {{ $server.ports.gossip }}}, {port: {{ $server.ports.gossip }}, protocol: UDP}]
      from:
        - podSelector:
            matchLabels:
              {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 14 }}
    # Operators and metrics. (The kubelet's probes and port-forwards come from the node and are let through by it.)
    - ports: [{port: {{ $server.ports.admin }}}]
      from:
        {{- with .Values.networkPolicy.adminFrom }}
        {{- toYaml . | nindent 8 }}
        # helm test
        - podSelector:
            matchLabels:
              {{- include "pico.selectorLabels" (dict "root" $ "component" "test") | nindent 14 }}
        {{- if include "pico.servicePorts" $ }}
        # The controller asks about remote endpoints.
        - podSelector:
            matchLabels:
              {{- include "pico.selectorLabels" (dict "root" $ "component" "controller") | nindent 14 }}
        {{- end }}
        {{- else }}
        - podSelector: {}
        {{- end }}
{{- end }}
