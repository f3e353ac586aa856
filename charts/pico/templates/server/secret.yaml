{{- $name := printf "%s-gossip" (include "pico.fullname" .) }}
{{- $generates := include "pico.makesGossipKey" . }}
{{- $isNamed := and (include "pico.hasServers" .) (eq (toString .Values.cluster.gossipKey.existingSecret) $name) }}
{{- if or $generates $isNamed }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
{{- /* Made once. Where Helm only renders, the controller makes it, and then it stays the controller's. */}}
{{- $isOfController := eq (dig "metadata" "labels" "app.kubernetes.io/managed-by" "" $existing) "pico-controller" }}
{{- /* existingSecret may name the Secret that Helm has generated. Helm would delete it if it left the release without the policy "keep". */}}
{{- $isOfRelease := eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" $existing) .Release.Name }}
{{- /* A parent chart belongs to the same release, and may render a Secret of that name itself. */}}
{{- $labels := dig "metadata" "labels" dict $existing }}
{{- $isOfChart := and (eq (get $labels "app.kubernetes.io/name") (include "pico.name" .)) (eq (get $labels "app.kubernetes.io/component") "server") }}
{{- /* It stays in each later revision too, because Helm 3 cannot roll back to a revision with an object that the current one lacks. */}}
{{- $handsOver := and $isNamed $isOfRelease $isOfChart }}
{{- if or $handsOver (and $generates (not $isOfController) (or $existing (include "pico.hasCluster" .))) }}
{{- $annotations := dict }}
{{- if $handsOver }}{{ $_ := set $annotations "helm.sh/resource-policy" "keep" }}{{ end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "server" "name" $name "annotations" $annotations) | nindent 2 }}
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
