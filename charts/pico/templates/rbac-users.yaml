{{- if and .Values.rbac.create .Values.rbac.aggregate }}
{{- /* What the cluster's own roles may do with Pico's resources. */ -}}
{{- $roles := dict "view" (list "get" "list" "watch") "edit" (list "create" "update" "patch" "delete" "deletecollection") }}
{{- range $role, $verbs := $roles }}
{{- $labels := dict (printf "rbac.authorization.k8s.io/aggregate-to-%s" $role) "true" }}
{{- if eq $role "edit" }}{{ $_ := set $labels "rbac.authorization.k8s.io/aggregate-to-admin" "true" }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- include "pico.metadata" (dict "root" $ "component" "users" "name" (printf "%s-picoendpoints-%s" (include "pico.clusterName" $) $role) "labels" $labels "clusterScoped" true) | nindent 2 }}
rules:
  - apiGroups: [pico.dev]
    resources: [picoendpoints, picocustomers{{ if eq $role "view" }}, picoworkloadclusters{{ end }}]
    verbs: {{ toJson $verbs }}
  {{- if eq $role "view" }}
  - apiGroups: [pico.dev]
    resources: [picoendpoints/status, picocustomers/status, picoworkloadclusters/status]
    verbs: [get]
  {{- end }}
{{- end }}
---
# A PicoWorkloadCluster can permit any endpoint ID, so the role that edits endpoints and customers does not cover it.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  {{- $name := printf "%s-picoworkloadclusters-admin" (include "pico.clusterName" .) }}
  {{- $labels := dict "rbac.authorization.k8s.io/aggregate-to-admin" "true" }}
  {{- include "pico.metadata" (dict "root" . "component" "users" "name" $name "labels" $labels "clusterScoped" true) | nindent 2 }}
rules:
  - apiGroups: [pico.dev]
    resources: [picoworkloadclusters]
    verbs: {{ toJson (concat $roles.view $roles.edit) }}
{{- end }}
