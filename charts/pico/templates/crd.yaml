{{- if .Values.crd.install }}
{{- /* Templates, not in crds/, so that upgrades reach them; they are kept when the release goes. */}}
{{ .Files.Get "files/picoendpoints.yaml" }}
---
{{- $others := .Files.Get "files/generated-crds.yaml" }}
{{- /* Kubernetes 1.30 drops this field, so a GitOps tool would find the definition out of sync for ever. */}}
{{- if semverCompare "<1.31-0" .Capabilities.KubeVersion.Version }}{{ $others = regexReplaceAll ` +selectableFields:\n( +- jsonPath: .*\n)+` $others "" }}{{ end }}
{{ $others }}
{{- end }}
