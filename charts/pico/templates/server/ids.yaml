{{- if include "pico.hasServers" . }}
# The servers record here which namespace has which endpoint ID. It has no data in the chart, so that applying the chart again keeps the entries.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- /* Without its annotation, Flux would revert the entries that an administrator has written with kubectl. */}}
  {{- $kept := dict "helm.sh/resource-policy" "keep" "kustomize.toolkit.fluxcd.io/ssa" "merge" }}
  {{- if not (include "pico.server.hasAccounts" .) }}{{ $_ := set $kept "pico.dev/unused" "true" }}{{ end }}
  {{- include "pico.metadata" (dict "root" . "component" "ids" "name" (printf "%s-ids" (include "pico.fullname" .)) "annotations" $kept) | nindent 2 }}
{{- end }}
