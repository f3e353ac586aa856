{{- if .Values.controller.enabled }}
{{- $controller := .Values.controller }}
{{- $name := printf "%s-controller" (include "pico.fullname" .) }}
{{- $account := include "pico.serviceAccount" (dict "root" . "component" "controller") }}
{{- if $controller.serviceAccount.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $account "annotations" $controller.serviceAccount.annotations) | nindent 2 }}
automountServiceAccountToken: false
{{- end }}
{{- if .Values.rbac.create }}
{{- $makesCertificate := and .Values.injector.enabled (eq .Values.injector.certificate.source "self") }}
{{- $podVerbs := list "list" "watch" }}
{{- if $controller.refreshPods }}{{ $podVerbs = append $podVerbs "patch" }}{{ end }}
{{- $rules := list
  (dict "apiGroups" (list "pico.dev") "resources" (list "picoendpoints" "picocustomers" "picoworkloadclusters") "verbs" (list "list" "watch"))
  (dict "apiGroups" (list "pico.dev") "resources" (list "picoendpoints/status" "picocustomers/status" "picoworkloadclusters/status") "verbs" (list "patch"))
  (dict "apiGroups" (list "") "resources" (list "pods") "verbs" $podVerbs)
  (dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list "pico-agent-endpoints") "verbs" (list "list" "watch" "patch" "delete"))
  (dict "apiGroups" (list "") "resources" (list "configmaps") "verbs" (list "create"))
  (dict "apiGroups" (list "apps") "resources" (list "deployments" "statefulsets" "daemonsets") "verbs" (list "list" "watch"))
  (dict "apiGroups" (list "") "resources" (list "events") "verbs" (list "list" "watch" "create" "patch"))
  (dict "apiGroups" (list "") "resources" (list "resourcequotas" "limitranges") "verbs" (list "list"))
}}
{{- if dig "serviceRefs" true $controller }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "services") "verbs" (list "list" "watch")) }}
{{- $rules = append $rules (dict "apiGroups" (list "discovery.k8s.io") "resources" (list "endpointslices") "verbs" (list "list" "watch")) }}
{{- $rules = append $rules (dict "apiGroups" (list "policy") "resources" (list "poddisruptionbudgets") "verbs" (list "list" "create" "patch" "delete")) }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "serviceaccounts") "verbs" (list "get" "create" "patch" "delete")) }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list "deployments") "verbs" (list "get" "create" "patch" "delete")) }}
{{- $rules = append $rules (dict "apiGroups" (list "apps") "resources" (list "replicasets") "verbs" (list "list" "delete")) }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "delete")) }}
{{- end }}
{{- if .Values.images.copyAgentPullSecrets }}
{{- $rules = append $rules (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" .Values.images.agentPullSecrets "verbs" (list "get" "create" "patch" "delete")) }}
{{- end }}
{{- include "pico.grant" (dict "root" . "component" "controller" "suffix" "controller" "name" $name "serviceAccount" $account "namespaces" $controller.watchNamespaces "rules" $rules) }}
---
# In the release's own namespace: the Lease by which one controller leads, its conditions, and the Secrets that it makes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" (printf "%s-own" $name)) | nindent 2 }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create]}
  - {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [{{ $name }}], verbs: [get, update]}
  - {apiGroups: [apps], resources: [deployments], resourceNames: [{{ $name }}], verbs: [get]}
  - {apiGroups: [apps], resources: [deployments/status], resourceNames: [{{ $name }}], verbs: [patch]}
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  {{- if include "pico.hasServers" . }}
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ include "pico.fullname" . }}-ids], verbs: [list, watch, patch]}
  {{- end }}
  {{- if include "pico.servicePorts" . }}
  # Remote endpoints, also those of customers.
  - {apiGroups: [pico.dev], resources: [picoendpoints], verbs: [create, patch, delete]}
  - {apiGroups: [""], resources: [services], verbs: [list, watch, create, patch, delete]}
  - {apiGroups: [networking.k8s.io], resources: [networkpolicies], verbs: [list, watch, delete{{ if .Values.networkPolicy.enabled }}, create, patch{{ end }}]}
  {{- end }}
  {{- if .Values.images.copyAgentPullSecrets }}
  - {apiGroups: [""], resources: [secrets], resourceNames: {{ toJson .Values.images.agentPullSecrets }}, verbs: [get]}
  {{- end }}
  {{- if or $makesCertificate (include "pico.makesGossipKey" .) }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  {{- end }}
  {{- if $makesCertificate }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ include "pico.fullname" . }}-webhook-certificate], verbs: [get, list, watch, update]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" (printf "%s-own" $name)) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-own}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ .Release.Namespace }}}
{{- if include "pico.controller.isClusterWide" . }}
{{- $view := list
  (dict "apiGroups" (list "") "resources" (list "namespaces") "verbs" (list "list" "watch"))
  (dict "apiGroups" (list "admissionregistration.k8s.io") "resources" (list "mutatingwebhookconfigurations") "verbs" (list "list" "watch"))
  (dict "apiGroups" (list "rbac.authorization.k8s.io") "resources" (list "clusterroles") "verbs" (list "list" "watch"))
}}
{{- include "pico.grant" (dict "root" . "component" "controller" "suffix" "cluster-view" "serviceAccount" $account "namespaces" list "rules" $view) }}
{{- end }}
{{- if $makesCertificate }}
{{- include "pico.grant" (dict "root" . "component" "controller" "suffix" "injector" "serviceAccount" $account "namespaces" list
  "rules" (list (dict "apiGroups" (list "admissionregistration.k8s.io") "resources" (list "mutatingwebhookconfigurations") "resourceNames" (list (printf "%s-injector" (include "pico.clusterName" .))) "verbs" (list "get" "list" "watch" "update")))) }}
{{- end }}
{{- end }}
{{- end }}
