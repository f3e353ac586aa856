{{- include "pico.checkValues" . }}
{{- if include "pico.hasServers" . }}
{{- $name := printf "%s-server" (include "pico.fullname" .) }}
{{- $server := .Values.server }}
{{- $authSecrets := dict "agents" .Values.auth.agents.keysSecret "clients" .Values.auth.clients.keysSecret "operators" .Values.auth.operators.keysSecret }}
{{- $tlsSecrets := dict "proxy" $server.tls.proxySecret "upstream" (include "pico.upstreamSecret" .) "admin" $server.tls.adminSecret }}
{{- $replicas := include "pico.server.replicas" . }}
{{- $linger := include "pico.server.lingerSeconds" . }}
{{- $annotations := include "pico.protectionRecord" (dict "root" . "values" $server) | fromJson }}
{{- if not $replicas }}{{ $_ := set $annotations "pico.dev/autoscaled" "true" }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" $name "annotations" $annotations) | nindent 2 }}
spec:
  {{- with $replicas }}
  replicas: {{ . }}
  {{- end }}
  {{- /* Without replicas an installation begins with one server. That must not count as done before the autoscaler's first pass, which comes after 15 s. */}}
  {{- $awaitsAutoscaler := and .Release.IsInstall (not $replicas) (include "pico.hasCluster" .) }}
  {{- with max (default 0 $server.minReadySeconds) (ternary 20 0 (not (empty $awaitsAutoscaler))) }}
  minReadySeconds: {{ . }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 6 }}
  # A new server is ready before an old one leaves.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  template:
    metadata:
      labels:
        {{- include "pico.selectorLabels" (dict "root" . "component" "server") | nindent 8 }}
        pico.dev/component: server
        {{- if include "pico.servicePorts" . }}
        # Services of remote endpoints select this.
        pico.dev/service-ports: "true"
        {{- end }}
        {{- range $port := list "proxy" "upstream" }}
        {{- if include "pico.isPublishable" (dict "root" $ "port" $port) }}
        pico.dev/publishable-{{ $port }}: "true"
        {{- end }}
        {{- end }}
        {{- with $server.podLabels }}
        {{- include "pico.strings" . | nindent 8 }}
        {{- end }}
      annotations:
        # Another configuration is taken up by new servers, one at a time.
        checksum/config: {{ include "pico.server.config" . | sha256sum }}
        kubectl.kubernetes.io/default-container: server
        {{- with $server.podAnnotations }}
        {{- include "pico.strings" . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "pico.serviceAccount" (dict "root" . "component" "server") }}
      automountServiceAccountToken: {{ ternary "true" "false" (eq (include "pico.server.usesApi" .) "true") }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ include "pico.server.stopSeconds" . }}
      securityContext:
        {{- include "pico.podSecurityContext" . | nindent 8 }}
      {{- include "pico.scheduling" (dict "root" . "component" "server" "values" $server) | trim | nindent 6 }}
      containers:
        - name: server
          image: {{ include "pico.image" (dict "root" . "image" .Values.images.server) }}
          imagePullPolicy: {{ .Values.images.server.pullPolicy }}
          terminationMessagePolicy: FallbackToLogsOnError
          args: [server, --config, /etc/pico/server.yaml]
          env:
            - {name: PICO_NODE_ID, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}}
            - {name: PICO_CLUSTER_ADVERTISE_ADDR, value: "$(POD_IP)"}
            {{- if .Values.cluster.kubernetesDiscovery }}
            - {name: PICO_CLUSTER_KUBERNETES_POD_UID, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.uid}}}
            {{- end }}
            {{- with include "pico.servicePorts" . }}
            - {name: PICO_PROXY_SERVICE_PORTS, value: {{ quote . }}}
            {{- end }}
            {{- /* Where operators need no credential, this also closes the status to other namespaces. */}}
            {{- if or (include "pico.servicePorts" .) (not (include "pico.hasCredentials" (dict "root" . "port" "admin"))) }}
            - {name: PICO_ADMIN_CONTROLLER_ACCOUNT, value: {{ printf "%s/%s" .Release.Namespace (include "pico.serviceAccount" (dict "root" . "component" "controller")) | quote }}}
            {{- end }}
            {{- with include "pico.clientAudience" . }}
            - {name: PICO_PROXY_CLIENT_AUDIENCE, value: {{ quote . }}}
            {{- end }}
            - {name: PICO_CLUSTER_KUBERNETES_REVOKED_FOLDER, value: /etc/pico/revoked}
            {{- if include "pico.server.usesApi" . }}
            - {name: PICO_CLUSTER_KUBERNETES_REVOKED_CONFIG_MAP, value: {{ include "pico.revokedConfigMap" . }}}
            {{- end }}
            {{- if $linger }}
            - {name: PICO_SESSION_GRACE_PERIOD, value: {{ quote $server.sessionGracePeriod }}}
            {{- end }}
            {{- with dig "upstream" "trustedProxies" list $server }}
            - {name: PICO_UPSTREAM_TRUSTED_PROXIES, value: {{ join "," . | quote }}}
            {{- end }}
            {{- if dig "upstream" "proxyProtocol" false $server }}
            - {name: PICO_UPSTREAM_PROXY_PROTOCOL, value: "true"}
            {{- end }}
            {{- /* Pods can have public addresses. */}}
            {{- $given := include "pico.server.variables" . | fromJson }}
            {{- range $port := list "proxy" "upstream" "admin" }}
            {{- $variable := printf "PICO_%s_ALLOW_UNAUTHENTICATED_FROM" (upper $port) }}
            {{- if not (or (hasKey $given $variable) (include "pico.isPublished" (dict "root" $ "port" $port))) }}
            - {name: {{ $variable }}, value: "0.0.0.0/0,::/0"}
            {{- end }}
            {{- end }}
            {{- with $server.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: proxy, containerPort: {{ $server.ports.proxy }}}
            - {name: upstream, containerPort: {{ $server.ports.upstream }}}
            - {name: gossip, containerPort: {{ $server.ports.gossip }}}
            - {name: gossip-udp, containerPort: {{ $server.ports.gossip }}, protocol: UDP}
            - {name: admin, containerPort: {{ $server.ports.admin }}}
          {{- $scheme := ternary "HTTPS" "HTTP" (ne $server.tls.adminSecret "") }}
          {{- /* A server that fails a probe must be started again, and not linger. */}}
          startupProbe:
            httpGet: {path: /health, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
            {{- if $linger }}
            terminationGracePeriodSeconds: {{ $server.terminationGracePeriodSeconds }}
            {{- end }}
          livenessProbe:
            httpGet: {path: /health, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            {{- if $linger }}
            terminationGracePeriodSeconds: {{ $server.terminationGracePeriodSeconds }}
            {{- end }}
          readinessProbe:
            httpGet: {path: /ready, port: admin, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1
          resources:
            {{- toYaml $server.resources | nindent 12 }}
          securityContext:
            {{- include "pico.containerSecurityContext" . | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/pico/server.yaml, subPath: server.yaml, readOnly: true}
            - {name: revoked, mountPath: /etc/pico/revoked, readOnly: true}
            - {name: gossip, mountPath: /etc/pico/gossip, readOnly: true}
            {{- range $port, $secret := $tlsSecrets }}
            {{- if $secret }}
            - {name: tls-{{ $port }}, mountPath: /etc/pico/tls/{{ $port }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- range $who, $secret := $authSecrets }}
            {{- if $secret }}
            - {name: auth-{{ $who }}, mountPath: /etc/pico/auth/{{ $who }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- range .Values.auth.issuers }}
            {{- if not .jwksUrl }}
            - {name: issuer-{{ .name }}, mountPath: /etc/pico/issuers/{{ .name }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- with $server.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: revoked, configMap: {name: {{ include "pico.revokedConfigMap" . }}}}
        - {name: gossip, secret: {secretName: {{ include "pico.gossipSecret" . }}, defaultMode: {{ include "pico.secretMode" $ }}}}
        {{- range $port, $secret := $tlsSecrets }}
        {{- if $secret }}
        - {name: tls-{{ $port }}, secret: {secretName: {{ $secret }}, defaultMode: {{ include "pico.secretMode" $ }}}}
        {{- end }}
        {{- end }}
        {{- range $who, $secret := $authSecrets }}
        {{- if $secret }}
        - {name: auth-{{ $who }}, secret: {secretName: {{ $secret }}, defaultMode: {{ include "pico.secretMode" $ }}}}
        {{- end }}
        {{- end }}
        {{- range .Values.auth.issuers }}
        {{- /* One workload cluster's missing keys must not keep the servers from starting. */}}
        {{- $optional := ternary "" ", optional: true" (empty .namespaces) }}
        {{- if .secret }}
        - {name: issuer-{{ .name }}, secret: {secretName: {{ .secret }}, defaultMode: {{ include "pico.secretMode" $ }}{{ $optional }}}}
        {{- else if .configMap }}
        - {name: issuer-{{ .name }}, configMap: {name: {{ .configMap }}{{ $optional }}}}
        {{- else if not .jwksUrl }}
        {{- fail (printf "auth.issuers: the issuer %s has no keys: specify a configMap or a secret with its JSON Web Key Set, or set its jwksUrl" .name) }}
        {{- end }}
        {{- end }}
        {{- with $server.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
