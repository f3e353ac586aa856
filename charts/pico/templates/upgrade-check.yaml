{{- /* Renders nothing. The check renders both Deployments, so it cannot stand in their files. */ -}}
{{- include "pico.checkProtections" . -}}
