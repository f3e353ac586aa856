{{- if include "pico.makesGossipKey" . }}
{{- $name := include "pico.gossipSecret" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
{{- /* Made once. Where Helm only renders, the controller makes it, and then it stays the controller's. */}}
{{- $isOfController := eq (dig "metadata" "labels" "app.kubernetes.io/managed-by" "" $existing) "pico-controller" }}
{{- if and (not $isOfController) (or $existing (include "pico.hasCluster" .)) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" $name) | nindent 2 }}
type: Opaque
data:
  {{- if and $existing $existing.data }}
  {{- toYaml $existing.data | nindent 2 }}
  {{- else }}
  {{- /* randBytes gives base64 already, which is the text of a key. */}}
  {{ first .Values.cluster.gossipKey.entries }}: {{ randBytes 32 | b64enc }}
  {{- end }}
{{- end }}
{{- end }}
