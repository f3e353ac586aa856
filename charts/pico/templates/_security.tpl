{{/* The security contexts of Pico's pods: the restricted Pod Security Standard, with the user's values on top. */}}

{{/*
dict root, base, ids, given. A null in given removes the field. Helm 4 drops the nulls of an umbrella chart, so there is fixedIds too.
*/}}
{{- define "pico.securityContext" -}}
{{- $context := merge (dict "runAsNonRoot" true "seccompProfile" (dict "type" "RuntimeDefault")) .base -}}
{{- range $field, $value := .given -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset $context $field }}{{ else }}{{ $_ := set $context $field $value }}{{ end -}}
{{- end -}}
{{- if eq (toString .root.Values.fixedIds) "false" }}{{ range .ids }}{{ $_ := unset $context . }}{{ end }}{{ end -}}
{{- toYaml $context -}}
{{- end -}}

{{- define "pico.containerSecurityContext" -}}
{{- $base := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{- include "pico.securityContext" (dict "root" . "base" $base "ids" (list "runAsUser" "runAsGroup") "given" (default dict .Values.securityContext)) -}}
{{- end -}}

{{- define "pico.podSecurityContext" -}}
{{- include "pico.securityContext" (dict "root" . "base" dict "ids" (list "runAsUser" "runAsGroup" "fsGroup") "given" (default dict .Values.podSecurityContext)) -}}
{{- end -}}

{{/* The mode of mounted Secrets. Without an fsGroup their files belong to root's group, and Pico could not read 0440. */}}
{{- define "pico.secretMode" -}}
{{- ternary "0440" "0444" (hasKey (include "pico.podSecurityContext" . | fromYaml) "fsGroup") -}}
{{- end -}}
