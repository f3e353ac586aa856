{{- if include "pico.hasServers" . }}
{{- $name := printf "%s-server" (include "pico.fullname" .) }}
{{- $account := include "pico.serviceAccount" (dict "root" . "component" "server") }}
{{- $namespaces := .Values.controller.watchNamespaces }}
{{- if .Values.server.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" $account "annotations" .Values.server.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
{{- if .Values.cluster.kubernetesDiscovery }}
---
# Servers know each other's pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (printf "%s-pods" $name)) | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  {{- if .Values.cluster.evictUnreachable }}
  - {apiGroups: [""], resources: [pods/eviction], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" (printf "%s-pods" $name)) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-pods}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ .Release.Namespace }}}
{{- if not $namespaces }}
{{- include "pico.grant" (dict "root" . "component" "server" "suffix" "server-zones" "serviceAccount" $account "namespaces" list
  "rules" (list (dict "apiGroups" (list "") "resources" (list "nodes") "verbs" (list "get")))) }}
{{- end }}
{{- end }}
{{- if include "pico.server.usesApi" . }}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list (include "pico.revokedConfigMap" .)) "verbs" (list "list" "watch")) }}
{{- $rules = append $rules (dict "apiGroups" (list "pico.dev") "resources" (list "picoworkloadclusters") "verbs" (list "list" "watch")) }}
{{- if include "pico.server.hasAccounts" . }}
{{- $ids := printf "%s-ids" (include "pico.fullname" .) }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list $ids) "verbs" (list "list" "watch" "patch")) }}
{{- end }}
{{- if include "pico.servicePorts" . }}
{{- $rules = append $rules (dict "apiGroups" (list "pico.dev") "resources" (list "picocustomers") "verbs" (list "list" "watch")) }}
{{- end }}
{{- include "pico.grant" (dict "root" . "component" "server" "name" (printf "%s-access" $name) "serviceAccount" $account "namespaces" (list .Release.Namespace) "rules" $rules) }}
{{- end }}
{{- $hasAccounts := include "pico.server.hasAccounts" . }}
{{- if or $hasAccounts (include "pico.servicePorts" .) }}
{{- $claimed := ternary $namespaces (list .Release.Namespace) (eq $hasAccounts "true") }}
{{- include "pico.grant" (dict "root" . "component" "server" "suffix" "server-claims" "name" (printf "%s-claims" $name) "serviceAccount" $account "namespaces" $claimed
  "rules" (list (dict "apiGroups" (list "pico.dev") "resources" (list "picoendpoints") "verbs" (list "list" "watch")))) }}
{{- if not $namespaces }}
{{- include "pico.grant" (dict "root" . "component" "server" "suffix" "server-keys" "serviceAccount" $account "namespaces" list
  "rules" (list (dict "nonResourceURLs" (list "/openid/v1/jwks") "verbs" (list "get")))) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
