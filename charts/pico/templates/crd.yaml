{{- /* Removes the CEL rules from a schema and from all its properties. */ -}}
{{- define "pico.removeRules" -}}
{{- $_ := unset . "x-kubernetes-validations" -}}
{{- range .properties }}{{ include "pico.removeRules" . }}{{ end -}}
{{- with .items }}{{ include "pico.removeRules" . }}{{ end -}}
{{- end -}}
{{- /* The three forms of a spec, where there is no CEL. Beside the rules it would hide their messages. */ -}}
{{- define "pico.endpointForms" -}}
oneOf:
  - required: [selector, port]
    not: {anyOf: [required: [serviceRef], required: [server], required: [tokenSecretRef], required: [replicas], required: [remote], required: [service]]}
  - required: [serviceRef]
    not: {anyOf: [required: [selector], required: [port], required: [remote], required: [service]]}
  - required: [remote]
    not:
      anyOf: [required: [selector], required: [port], required: [serviceRef], required: [server], required: [tokenSecretRef], required: [replicas],
        required: [tls], required: [healthCheck]]
{{- end -}}
{{- /* The definition of PicoCustomer, with the parts that it shares with PicoEndpoint. */ -}}
{{- define "pico.customerDefinition" -}}
{{- $crd := .Files.Get "files/picocustomers.yaml" | fromYaml }}
{{- $_ := set $crd.metadata.annotations "argocd.argoproj.io/sync-options" "Prune=false" }}
{{- $customer := (first $crd.spec.versions).schema.openAPIV3Schema.properties }}
{{- $endpoint := (first (.Files.Get "files/picoendpoints.yaml" | fromYaml).spec.versions).schema.openAPIV3Schema.properties }}
{{- $entry := $customer.spec.properties.endpoints.items.properties }}
{{- range list "hostHeader" "origin" "forwarded" "sessionPersistence" "responseTimeout" "idleTimeout" "maxStreams" "access" }}
{{- $_ := set $entry . (get $endpoint.spec.properties .) }}
{{- end }}
{{- $_ := set $customer.spec.properties.endpoints.items "anyOf" $endpoint.spec.anyOf }}
{{- $_ := set $entry.hostHeader "description" "Overrides the Host header sent to the service, such as localhost:5173. The value 'local' is valid only in the agent's config file." }}
{{- $_ := set $entry.origin "description" "Overrides the Origin header of requests from the endpoint's own pages, such as http://localhost:5173. The value 'local' is valid only in the agent's config file." }}
{{- $_ := set $entry.sessionPersistence "description" "If set, a client's requests are routed to the same agent." }}
{{- $_ := set $entry "from" $endpoint.spec.properties.service.properties.from }}
{{- $_ := set $customer.status.properties "conditions" $endpoint.status.properties.conditions }}
{{- toYaml $crd }}
{{- end -}}
{{- /* The definition of PicoWorkloadCluster, with the conditions of a PicoEndpoint. */ -}}
{{- define "pico.workloadClusterDefinition" -}}
{{- $crd := .Files.Get "files/picoworkloadclusters.yaml" | fromYaml }}
{{- $endpoint := (first (.Files.Get "files/picoendpoints.yaml" | fromYaml).spec.versions).schema.openAPIV3Schema.properties }}
{{- $conditions := set $endpoint.status.properties.conditions "description" "Accepted, Connected and Ready, plus Warning while a warning applies." }}
{{- $schema := (first $crd.spec.versions).schema.openAPIV3Schema }}
{{- $_ := set $schema.properties.status.properties "conditions" $conditions }}
{{- /* Older API servers overestimate the cost of the last rule, and would refuse the whole definition. */}}
{{- if semverCompare "<1.30-0" .Capabilities.KubeVersion.Version }}
{{- $_ := set $schema "x-kubernetes-validations" (initial (get $schema "x-kubernetes-validations")) }}
{{- end }}
{{- toYaml $crd }}
{{- end -}}
{{- if .Values.crd.install }}
{{- /* Templates, not in crds/, so that upgrades reach them; they are kept when the release goes. */ -}}
{{- $customers := include "pico.customerDefinition" . | fromYaml }}
{{- $clusters := include "pico.workloadClusterDefinition" . | fromYaml }}
{{- if semverCompare "<1.31-0" .Capabilities.KubeVersion.Version }}{{ $_ := unset (first $customers.spec.versions) "selectableFields" }}{{ end }}
{{- if semverCompare ">=1.25-0" .Capabilities.KubeVersion.Version }}
{{ .Files.Get "files/picoendpoints.yaml" }}
{{- else }}
{{- /* Without CEL, which Kubernetes has from 1.25 on and which API servers before it refuse as an unknown field; the controller checks the same. */ -}}
{{- $crd := .Files.Get "files/picoendpoints.yaml" | fromYaml }}
{{- range $crd.spec.versions }}
{{- include "pico.removeRules" .schema.openAPIV3Schema }}
{{- $_ := merge .schema.openAPIV3Schema.properties.spec (include "pico.endpointForms" . | fromYaml) }}
{{- end }}
{{- include "pico.removeRules" (first $customers.spec.versions).schema.openAPIV3Schema }}
{{- include "pico.removeRules" (first $clusters.spec.versions).schema.openAPIV3Schema }}
{{ toYaml $crd }}
{{- end }}
---
{{ toYaml $customers }}
---
{{ toYaml $clusters }}
{{- end }}
