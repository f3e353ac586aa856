{{- $signUp := default dict .Values.signUp }}
{{- if and (include "pico.hasServers" .) .Values.rbac.create $signUp.serviceAccounts }}
{{- $name := printf "%s-signup" (include "pico.fullname" .) }}
{{- $verbs := list "create" "get" "list" "watch" }}
{{- if $signUp.mayChange }}{{ $verbs = concat $verbs (list "update" "patch" "delete") }}{{ end }}
# The vendor's application signs customers up. It cannot write a status, which says what a record holds.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "users" "name" $name) | nindent 2 }}
rules:
  - {apiGroups: [pico.dev], resources: [picocustomers], verbs: {{ toJson $verbs }}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "users" "name" $name) | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  {{- range $signUp.serviceAccounts }}
  - {kind: ServiceAccount, name: {{ quote .name }}, namespace: {{ quote .namespace }}}
  {{- end }}
{{- end }}
