{{- if and .Values.tests.enabled (include "pico.hasServers" .) (include "pico.hasHooks" .) }}
{{- /*
helm test: (1) a request goes the whole way, as a user's would: an agent beside a small service registers at the upstream Service, and a client asks through the proxy
Service, each time on a connection of its own; (2) the admin Service tells of it.
*/ -}}
{{- $server := .Values.server }}
{{- $fullname := include "pico.fullname" . }}
{{- $domain := printf "%s.svc.%s" .Release.Namespace .Values.cluster.domain }}
{{- $tests := .Values.tests }}
{{- $ca := default .Values.injector.agent.serverCa $tests.ca }}
{{- $tls := $server.tls }}
{{- $upstreamSecret := include "pico.upstreamSecret" . }}
{{- /* Helm prints the log of a test that fails, which says what the test needs. */}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
{{- /* AKS would add a no_proxy of its own. */}}
{{- $_ := set $hook "kubernetes.azure.com/no-http-proxy-vars" "true" }}
{{- $hasOperatorTokens := include "pico.hasTokens" (dict "root" . "port" "admin") }}
{{- /* Servers that have neither keys for operators nor the Kubernetes API show their status to no pod. */}}
{{- $mayReadStatus := or $hasOperatorTokens (include "pico.server.usesApi" .) }}
{{- /* The certificates themselves, where agents get them with --set-file. The test needs a file, which an annotation of its pod becomes. */}}
{{- $pem := "" }}
{{- if and $upstreamSecret (not (or $ca .Values.injector.agent.server)) }}
{{- $pem = get (include "pico.variables" .Values.injector.agent.config | fromJson) "PICO_SERVER_TLS_CA" }}
{{- end }}
{{- with $pem }}{{ $_ := set $hook "ca.crt" . }}{{ end }}
{{- $hasCa := or $ca $pem }}
{{- range $test := ternary (list "request") (list "request" "status") (empty $mayReadStatus) }}
{{- with $ }}
---
apiVersion: v1
kind: Pod
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "test" "name" (printf "%s-test-%s" $fullname $test) "annotations" (merge (dict "helm.sh/hook-weight" (ternary "0" "1" (eq $test "request"))) $hook)) | nindent 2 }}
spec:
  {{- if eq $test "request" }}
  restartPolicy: Never
  {{- else }}
  # A network plugin may reject a new pod for some seconds. pico check retries, but pico status asks only once.
  restartPolicy: OnFailure
  activeDeadlineSeconds: 120
  {{- end }}
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "pico.podSecurityContext" . | nindent 4 }}
  {{- include "pico.scheduling" (dict "root" . "component" "test" "values" (pick $server "nodeSelector" "tolerations")) | trim | nindent 2 }}
  containers:
    - name: {{ $test }}
      image: {{ include "pico.image" (dict "root" . "image" .Values.images.server) }}
      imagePullPolicy: {{ .Values.images.server.pullPolicy }}
      terminationMessagePolicy: FallbackToLogsOnError
      args:
        {{- if eq $test "request" }}
        - check
        - --server={{ include "pico.upstreamUrl" . }}
        - --proxy={{ ternary "https" "http" (ne $tls.proxySecret "") }}://{{ $fullname }}-proxy.{{ $domain }}:{{ $server.services.proxy.port }}
        # It begins with the namespace, as the ownership rule may ask for.
        - --endpoint={{ printf "%s-helm-test" (trunc 53 .Release.Namespace) }}
        - --token-file=/var/run/secrets/pico/agent/token
        {{- if $tests.clientTokenSecret }}
        - --client-token-file=/var/run/secrets/pico/client/token
        {{- end }}
        - --timeout=60s
        {{- if and $tests.serverName (or $upstreamSecret $tls.proxySecret) }}
        - --server-tls.server-name={{ $tests.serverName }}
        {{- else }}
        {{- with $tls.upstreamServerName }}
        - --server-tls.server-name={{ . }}
        {{- end }}
        {{- $proxyName := include "pico.proxyServerName" . }}
        {{- if and $tls.proxySecret (ne $proxyName (default "" $tls.upstreamServerName)) }}
        - --proxy-server-name={{ default (printf "%s-proxy.%s" $fullname $domain) $proxyName }}
        {{- end }}
        {{- end }}
        {{- if and $hasCa (or $upstreamSecret $tls.proxySecret) }}
        - --server-tls.ca-file=/etc/pico/ca/ca.crt
        {{- end }}
        {{- else }}
        - status
        - nodes
        - --server={{ ternary "https" "http" (ne $tls.adminSecret "") }}://{{ $fullname }}-admin.{{ $domain }}:{{ $server.services.admin.port }}
        {{- if or $tests.operatorTokenSecret (not $hasOperatorTokens) }}
        - --token-file=/var/run/secrets/pico/operator/token
        {{- end }}
        {{- if and $tls.adminSecret $tls.adminServerName }}
        - --server-tls.server-name={{ $tls.adminServerName }}
        {{- end }}
        {{- if and $hasCa $tls.adminSecret }}
        - --server-tls.ca-file=/etc/pico/ca/ca.crt
        {{- end }}
        {{- end }}
      # The test reaches only this release's Services, so it must not take a proxy that the platform puts into every pod.
      env: [{name: no_proxy, value: "*"}]
      resources: {requests: {cpu: 10m, memory: 64Mi}, limits: {{ toJson (merge (dict "memory" "256Mi") (pick (default dict (default dict $server.resources).limits) "cpu")) }}}
      securityContext:
        {{- include "pico.containerSecurityContext" . | nindent 8 }}
      volumeMounts:
        - {name: tokens, mountPath: /var/run/secrets/pico, readOnly: true}
        {{- if $hasCa }}
        - {name: ca, mountPath: /etc/pico/ca, readOnly: true}
        {{- end }}
  volumes:
    - name: tokens
      projected:
        defaultMode: {{ include "pico.secretMode" $ }}
        sources:
          {{- if $tests.agentTokenSecret }}
          - secret: {name: {{ $tests.agentTokenSecret }}, items: [{key: pico-token, path: agent/token}]}
          {{- else }}
          - serviceAccountToken: {audience: {{ .Values.injector.agent.tokenAudience }}, expirationSeconds: 600, path: agent/token}
          {{- end }}
          {{- with $tests.clientTokenSecret }}
          - secret: {name: {{ . }}, items: [{key: pico-token, path: client/token}]}
          {{- end }}
          {{- if not $hasOperatorTokens }}
          - serviceAccountToken: {audience: pico-admin, expirationSeconds: 600, path: operator/token}
          {{- else if $tests.operatorTokenSecret }}
          - secret: {name: {{ $tests.operatorTokenSecret }}, items: [{key: pico-token, path: operator/token}]}
          {{- end }}
    {{- if $hasCa }}
    - name: ca
      {{- if $pem }}
      downwardAPI: {items: [{path: ca.crt, fieldRef: {fieldPath: "metadata.annotations['ca.crt']"}}]}
      {{- else if hasPrefix "secret/" $ca }}
      secret: {secretName: {{ trimPrefix "secret/" $ca }}, items: [{key: ca.crt, path: ca.crt}]}
      {{- else }}
      configMap: {name: {{ trimPrefix "configmap/" $ca }}, items: [{key: ca.crt, path: ca.crt}]}
      {{- end }}
    {{- end }}
{{- end }}
{{- end }}
{{- end }}
