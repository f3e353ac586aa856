{{- /* The definitions of PicoCustomer and PicoWorkloadCluster, with the parts that they share with PicoEndpoint. manifests/render-crds renders this. */ -}}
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
{{ toYaml $crd }}
---
{{- $crd = .Files.Get "files/picoworkloadclusters.yaml" | fromYaml }}
{{- $conditions := set $endpoint.status.properties.conditions "description" "Accepted, Connected and Ready, plus Warning while a warning applies." }}
{{- $_ := set (first $crd.spec.versions).schema.openAPIV3Schema.properties.status.properties "conditions" $conditions }}
{{ toYaml $crd }}
