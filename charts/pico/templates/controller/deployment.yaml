{{- if .Values.controller.enabled }}
{{- $controller := .Values.controller }}
{{- $agent := .Values.injector.agent }}
{{- $fullname := include "pico.fullname" . }}
{{- $name := printf "%s-controller" $fullname }}
{{- $certificate := .Values.injector.certificate }}
{{- $mountsCertificate := and .Values.injector.enabled (ne $certificate.source "self") }}
{{- $asksServers := include "pico.servicePorts" . }}
{{- $annotations := include "pico.protectionRecord" (dict "root" . "values" $controller) | fromJson }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $name "annotations" $annotations) | nindent 2 }}
spec:
  replicas: {{ $controller.replicas }}
  selector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" . "component" "controller") | nindent 6 }}
  # The webhook answers throughout.
  strategy:
    type: RollingUpdate
    {{- /* On the host's network, a new pod may need the ports of an old one. */}}
    rollingUpdate: {maxSurge: 1, maxUnavailable: {{ if $controller.hostNetwork }}1{{ else }}0{{ end }}}
  template:
    metadata:
      labels:
        {{- include "pico.selectorLabels" (dict "root" . "component" "controller") | nindent 8 }}
        pico.dev/component: controller
        {{- with $controller.podLabels }}
        {{- include "pico.strings" . | nindent 8 }}
        {{- end }}
      annotations:
        kubectl.kubernetes.io/default-container: controller
        {{- with $controller.podAnnotations }}
        {{- include "pico.strings" . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ include "pico.serviceAccount" (dict "root" . "component" "controller") }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      {{- if $controller.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      terminationGracePeriodSeconds: 30
      securityContext:
        {{- include "pico.podSecurityContext" . | nindent 8 }}
      {{- include "pico.scheduling" (dict "root" . "component" "controller" "values" $controller) | trim | nindent 6 }}
      containers:
        - name: controller
          image: {{ include "pico.image" (dict "root" . "image" .Values.images.server) }}
          imagePullPolicy: {{ .Values.images.server.pullPolicy }}
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - controller
            - --bind-addr=:{{ $controller.ports.admin }}
            {{- if .Values.injector.enabled }}
            - --webhook.bind-addr=:{{ $controller.ports.webhook }}
            - --webhook.service-name={{ $fullname }}-webhook
            - --webhook.configuration-name={{ include "pico.clusterName" . }}-injector
            {{- if eq $certificate.source "self" }}
            - --webhook.secret-name={{ $fullname }}-webhook-certificate
            {{- else }}
            - --webhook.certificate-file=/etc/pico/webhook/tls.crt
            - --webhook.key-file=/etc/pico/webhook/tls.key
            {{- end }}
            {{- else }}
            - --webhook.bind-addr
            - ""
            {{- end }}
            - --leadership.lease-name={{ $name }}
            {{- with $controller.watchNamespaces }}
            - --watch-namespaces={{ join "," . }}
            {{- end }}
            {{- include "pico.releaseFlags" . | nindent 12 }}
            {{- if include "pico.makesGossipKey" . }}
            - --gossip-key.entry={{ first .Values.cluster.gossipKey.entries }}
            {{- end }}
            - --controller-deployment={{ $name }}
            {{- if not (include "pico.hasServers" .) }}
            - --local-servers=false
            {{- end }}
            {{- with .Values.clusterName }}
            - --cluster-name={{ . }}
            {{- end }}
            - --service-refs={{ dig "serviceRefs" true $controller }}
            - --check-agents={{ dig "checkAgents" true $controller }}
            {{- if $asksServers }}
            - --remote.server-labels={{ include "pico.server.selector" . }}
            - --remote.network-policy={{ $fullname }}-server
            {{- with .Values.networkPolicy.remoteFrom }}
            - {{ printf "--remote.default-from=%s" (toJson .) | quote }}
            {{- end }}
            {{- with .Values.ipFamilyPolicy }}
            - --remote.ip-family-policy={{ . }}
            {{- end }}
            - --remote.token-file=/var/run/secrets/pico/admin/token
            {{- if .Values.server.tls.adminSecret }}
            - --remote.certificate-file=/var/run/secrets/pico/admin/tls.crt
            {{- end }}
            {{- end }}
            - --touch-pods={{ $controller.refreshPods }}
            {{- with $controller.urlTemplate }}
            - --url-template={{ . }}
            {{- end }}
            - --agent.image={{ include "pico.image" (dict "root" . "image" .Values.images.agent) }}
            - --agent.image-pull-policy={{ .Values.images.agent.pullPolicy }}
            - --agent.server={{ include "pico.agentServer" . }}
            {{- with include "pico.agentServerCa" . }}
            - --agent.server-ca={{ . }}
            {{- end }}
            {{- with include "pico.agentServerName" . }}
            - --agent.server-name={{ . }}
            {{- end }}
            {{- if include "pico.clientAudience" . }}
            - --agent.client-audience={{ include "pico.clientAudience" . }}
            - --agent.proxy-url={{ include "pico.proxyUrl" . }}
            {{- with and .Values.server.tls.proxySecret $agent.serverCa }}
            - --agent.proxy-ca={{ . }}
            {{- end }}
            {{- with include "pico.proxyServerName" . }}
            - --agent.proxy-name={{ . }}
            {{- end }}
            {{- end }}
            {{- with include "pico.agentConfig" . }}
            - {{ printf "--agent.config=%s" . | quote }}
            {{- end }}
            {{- with $agent.tolerations }}
            - {{ printf "--agent.tolerations=%s" (toJson .) | quote }}
            {{- end }}
            {{- with $agent.nodeSelector }}
            - {{ printf "--agent.node-selector=%s" (include "pico.strings" . | fromYaml | toJson) | quote }}
            {{- end }}
            {{- with $agent.priorityClassName }}
            - --agent.priority-class-name={{ . }}
            {{- end }}
            {{- with $agent.podLabels }}
            - {{ printf "--agent.pod-labels=%s" (include "pico.strings" . | fromYaml | toJson) | quote }}
            {{- end }}
            {{- with $agent.podAnnotations }}
            {{- /* The kubelet would expand $(NAME), and reads $$ as $. */}}
            - {{ printf "--agent.pod-annotations=%s" (include "pico.strings" . | fromYaml | toJson | replace "$" "$$") | quote }}
            {{- end }}
            {{- with .Values.images.agentPullSecrets }}
            - --agent.image-pull-secrets={{ join "," . }}
            {{- end }}
            {{- /* The default is left out, so that PICO_AGENT_RUN_AS_USER in extraEnv still counts. */}}
            {{- $user := (include "pico.containerSecurityContext" . | fromYaml).runAsUser | int64 }}
            {{- if ne $user 1654 }}
            - --agent.run-as-user={{ $user }}
            {{- end }}
            - --agent.token-audience={{ $agent.tokenAudience }}
            - --agent.cpu-request
            - {{ dig "requests" "cpu" "" $agent.resources | quote }}
            - --agent.cpu-limit
            - {{ dig "limits" "cpu" "" $agent.resources | quote }}
            - --agent.memory-request
            - {{ dig "requests" "memory" "" $agent.resources | quote }}
            - --agent.memory-limit
            - {{ dig "limits" "memory" "" $agent.resources | quote }}
            - --log.level={{ $controller.log.level }}
            - --log.format={{ $controller.log.format }}
          env:
            - {name: PICO_NAMESPACE, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: metadata.namespace}}}
            {{- with $controller.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: admin, containerPort: {{ $controller.ports.admin }}}
            {{- if .Values.injector.enabled }}
            - {name: webhook, containerPort: {{ $controller.ports.webhook }}}
            {{- end }}
          startupProbe:
            httpGet: {path: /health, port: admin}
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /health, port: admin}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml $controller.resources | nindent 12 }}
          securityContext:
            {{- include "pico.containerSecurityContext" . | nindent 12 }}
          {{- if or $asksServers $mountsCertificate $controller.extraVolumeMounts }}
          volumeMounts:
          {{- end }}
            {{- if $mountsCertificate }}
            - {name: webhook, mountPath: /etc/pico/webhook, readOnly: true}
            {{- end }}
            {{- if $asksServers }}
            - {name: pico-admin, mountPath: /var/run/secrets/pico/admin, readOnly: true}
            {{- end }}
            {{- with $controller.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $asksServers $mountsCertificate $controller.extraVolumes }}
      volumes:
      {{- end }}
        {{- if $mountsCertificate }}
        - name: webhook
          secret:
            secretName: {{ include "pico.webhookSecret" . }}
            defaultMode: {{ include "pico.secretMode" $ }}
        {{- end }}
        {{- if $asksServers }}
        - name: pico-admin
          projected:
            defaultMode: {{ include "pico.secretMode" $ }}
            sources:
              - serviceAccountToken: {audience: pico-admin, expirationSeconds: 3600, path: token}
              {{- with .Values.server.tls.adminSecret }}
              - secret: {name: {{ . }}, items: [{key: tls.crt, path: tls.crt}]}
              {{- end }}
        {{- end }}
        {{- with $controller.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
