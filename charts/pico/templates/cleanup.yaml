{{- if and .Values.controller.enabled .Values.cleanup.enabled (include "pico.hasHooks" .) }}
{{- /*
Removes what the controller has made. It runs after Helm has deleted the release's objects, and Helm removes the release even if it fails. It has an account of
its own, so that no running pod has these permissions.
*/ -}}
{{- $controller := .Values.controller }}
{{- $fullname := include "pico.fullname" . }}
{{- $name := printf "%s-cleanup" $fullname }}
{{- $account := include "pico.serviceAccount" (dict "root" . "component" "cleanup") }}
{{- $hook := dict "helm.sh/hook" "post-delete" "helm.sh/hook-weight" "-5" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded,hook-failed" }}
{{- if .Values.cleanup.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "cleanup" "name" $account "annotations" (merge (dict) $hook .Values.cleanup.serviceAccount.annotations)) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
{{- $rules := list
  (dict "apiGroups" (list "apps") "resources" (list "deployments") "verbs" (list "list" "delete"))
  (dict "apiGroups" (list "") "resources" (list "serviceaccounts") "verbs" (list "list" "delete"))
  (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list "pico-agent-endpoints") "verbs" (list "list" "patch" "delete"))
  (dict "apiGroups" (list "pico.dev") "resources" (list "picoendpoints") "verbs" (list "list"))
  (dict "apiGroups" (list "pico.dev") "resources" (list "picoendpoints/status") "verbs" (list "patch"))
}}
{{- if .Values.images.copyAgentPullSecrets }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" .Values.images.agentPullSecrets "verbs" (list "list" "delete")) }}
{{- end }}
{{- $namespaces := $controller.watchNamespaces }}
{{- if include "pico.controller.isClusterWide" . }}
{{- $rules = append $rules (dict "apiGroups" (list "admissionregistration.k8s.io") "resources" (list "mutatingwebhookconfigurations") "verbs" (list "list")) }}
{{- $rules = append $rules (dict "apiGroups" (list "rbac.authorization.k8s.io") "resources" (list "clusterroles") "verbs" (list "list")) }}
{{- if .Values.injector.enabled }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "list")) }}
{{- $labeling := dict "apiGroups" (list "") "resources" (list "namespaces") "verbs" (list "get" "patch") }}
{{- with $namespaces }}{{ $_ := set $labeling "resourceNames" . }}{{ end }}
{{- $rules = append $rules $labeling }}
{{- end }}
{{- /* A Role cannot be created in a watched namespace that has been deleted. */}}
{{- $namespaces = list }}
{{- end }}
{{- include "pico.grant" (dict "root" . "component" "cleanup" "suffix" "cleanup" "name" $name "serviceAccount" $account "namespaces" $namespaces "rules" $rules "annotations" $hook) }}
---
# In the release's own namespace: the controller's Lease and Secrets, and what it made for remote endpoints.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "cleanup" "name" (printf "%s-own" $name) "annotations" $hook) | nindent 2 }}
rules:
  {{- if has .Release.Namespace (default (list .Release.Namespace) $controller.watchNamespaces) }}
  - {apiGroups: [pico.dev], resources: [picocustomers, picoworkloadclusters], verbs: [list]}
  - {apiGroups: [pico.dev], resources: [picocustomers/status, picoworkloadclusters/status], verbs: [patch]}
  - {apiGroups: [""], resources: [services], verbs: [list, delete]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, delete]}
  {{- end }}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ $fullname }}-controller], verbs: [list, delete]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $fullname }}-webhook-certificate], verbs: [list, delete]}
  {{- if include "pico.makesGossipKey" . }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ include "pico.gossipSecret" . }}], verbs: [list, delete]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "cleanup" "name" (printf "%s-own" $name) "annotations" $hook) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-own}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ .Release.Namespace }}}
{{- end }}
{{- if include "pico.hasEgress" . }}
---
# Helm has already deleted the release's egress policy.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "cleanup" "name" $name "annotations" $hook) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "pico.selectorLabels" (dict "root" . "component" "cleanup") | nindent 6 }}
  policyTypes: [Egress]
  egress:
    {{- include "pico.egress.rules" (dict "root" .) | nindent 4 }}
{{- end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "cleanup" "name" $name "annotations" (merge (dict "helm.sh/hook-weight" "0") $hook)) | nindent 2 }}
spec:
  backoffLimit: 2
  # The longest that a removal waits for a pod that cannot start.
  activeDeadlineSeconds: 90
  template:
    metadata:
      labels:
        {{- include "pico.selectorLabels" (dict "root" . "component" "cleanup") | nindent 8 }}
        pico.dev/component: cleanup
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $account }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      securityContext:
        {{- include "pico.podSecurityContext" . | nindent 8 }}
      {{- include "pico.scheduling" (dict "root" . "component" "cleanup" "values" (pick $controller "affinity" "nodeSelector" "tolerations" "priorityClassName")) | trim | nindent 6 }}
      containers:
        - name: cleanup
          image: {{ include "pico.image" (dict "root" . "image" .Values.images.server) }}
          imagePullPolicy: {{ .Values.images.server.pullPolicy }}
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - cleanup
            - --best-effort
            {{- include "pico.releaseFlags" . | nindent 12 }}
            - --leadership.lease-name={{ $fullname }}-controller
            - --webhook.secret-name={{ $fullname }}-webhook-certificate
            {{- with $controller.watchNamespaces }}
            - --watch-namespaces={{ join "," . }}
            {{- end }}
            - --timeout=60s
            - --log.format={{ $controller.log.format }}
          resources:
            {{- toYaml $controller.resources | nindent 12 }}
          securityContext:
            {{- include "pico.containerSecurityContext" . | nindent 12 }}
{{- end }}
