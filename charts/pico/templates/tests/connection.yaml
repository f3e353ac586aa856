{{- if and .Values.tests.enabled (not (include "pico.hasServers" .)) (include "pico.hasHooks" .) }}
{{- /* helm test in a workload cluster: connects to the servers with the image, the options and the kind of token that agents get. */ -}}
{{- $agent := .Values.injector.agent }}
{{- $controller := .Values.controller }}
{{- $ca := include "pico.agentServerCa" . }}
{{- $name := printf "%s-test-connection" (include "pico.fullname" .) }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" }}
{{- /* The controller's tolerations let the test run in a cluster whose nodes are all tainted. */}}
{{- $tolerations := concat (default list $agent.tolerations) (default list $controller.tolerations) }}
{{- $placement := dict "nodeSelector" $agent.nodeSelector "tolerations" $tolerations }}
{{- $pullSecrets := concat (default list .Values.images.pullSecrets) (default list .Values.images.agentPullSecrets) | uniq }}
{{- /* As in the controller's AgentDefaults: no proxy for a release's Services, and no TLS options without TLS. */}}
{{- $variables := include "pico.variables" $agent.config | fromJson }}
{{- if regexMatch `^( *\w+://[^.,]+-upstream\.[^.,]+\.svc([.:/][^,]*)?(,|$))+$` $agent.server }}{{ $_ := set $variables "PICO_HTTP_PROXY" "none" }}{{ end }}
{{- if not (regexMatch "(^|,) *(wss|https)://" $agent.server) }}
{{- range keys $variables }}{{ if hasPrefix "PICO_SERVER_TLS_" . }}{{ $_ := unset $variables . }}{{ end }}{{ end }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "test" "name" $name "annotations" $hook) | nindent 2 }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext:
    {{- include "pico.podSecurityContext" . | nindent 4 }}
  {{- include "pico.scheduling" (dict "root" . "component" "test" "values" $placement "pullSecrets" $pullSecrets) | trim | nindent 2 }}
  containers:
    - name: connection
      image: {{ include "pico.image" (dict "root" . "image" .Values.images.agent) }}
      imagePullPolicy: {{ .Values.images.agent.pullPolicy }}
      terminationMessagePolicy: FallbackToLogsOnError
      args:
        - check
        - {{ printf "--server=%s" $agent.server | quote }}
        - --token-file=/var/run/secrets/pico/token
        # No endpoints, so the servers do not have to permit any for this namespace.
        - --endpoints-file=/dev/null
        {{- if $ca }}
        - --server-tls.ca-file=/etc/pico/ca/ca.crt
        {{- end }}
      {{- with $variables }}
      env:
        {{- range $variable, $text := . }}
        - {name: {{ quote $variable }}, value: {{ replace "$" "$$" $text | quote }}}
        {{- end }}
      {{- end }}
      resources:
        {{- toYaml $controller.resources | nindent 8 }}
      securityContext:
        {{- include "pico.containerSecurityContext" . | nindent 8 }}
      volumeMounts:
        - {name: token, mountPath: /var/run/secrets/pico, readOnly: true}
        {{- if $ca }}
        - {name: ca, mountPath: /etc/pico/ca, readOnly: true}
        {{- end }}
  volumes:
    - name: token
      projected:
        defaultMode: {{ include "pico.secretMode" . }}
        sources:
          {{- with .Values.tests.agentTokenSecret }}
          - secret: {name: {{ . }}, items: [{key: pico-token, path: token}]}
          {{- else }}
          - serviceAccountToken: {audience: {{ quote $agent.tokenAudience }}, expirationSeconds: 600, path: token}
          {{- end }}
    {{- if $ca }}
    # Optional, so that a missing CA bundle fails the test with a message instead of a timeout.
    - name: ca
      projected:
        sources:
          - {{ ternary "secret" "configMap" (hasPrefix "secret/" $ca) }}: {name: {{ base $ca }}, optional: true, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
{{- end }}
