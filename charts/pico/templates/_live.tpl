{{/* What depends on the objects that run now. Helm 4 applies on the server, which refuses to change a field that somebody else has written. */}}

{{/* "true" if Helm 4 applies this live object on the server: dict root, live. */}}
{{- define "pico.isApplied" -}}
{{- if semverCompare ">=4.0.0-0" .root.Capabilities.HelmVersion.Version -}}
{{- range dig "metadata" "managedFields" list .live }}{{ if and (eq .manager "helm") (eq .operation "Apply") }}true{{ end }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* The managers but Helm that own a field of a live object, separated by spaces: dict live, field. */}}
{{- define "pico.otherOwners" -}}
{{- range dig "metadata" "managedFields" list .live -}}
{{- if and (ne .manager "helm") (ne (toString .subresource) "status") (contains (printf "\"f:%s\":" $.field) (toJson .fieldsV1)) }}{{ .manager }} {{ end -}}
{{- end -}}
{{- end -}}

{{/* The options of the controller that runs now. */}}
{{- define "pico.controller.liveOptions" -}}
{{- include "pico.optionsOf" (lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-controller" (include "pico.fullname" .))) -}}
{{- end -}}

{{/* The options in a Deployment's arguments, as JSON, such as {"--release": "pico"}. */}}
{{- define "pico.optionsOf" -}}
{{- $options := dict -}}
{{- range dig "spec" "template" "spec" "containers" list . -}}
{{- range .args }}{{ $parts := splitn "=" 2 . }}{{ $_ := set $options $parts._0 $parts._1 }}{{ end -}}
{{- end -}}
{{- toJson $options -}}
{{- end -}}

{{/*
The servers' replicas; empty leaves the field out. A number in a revision comes back with each rollback, so the autoscaler's stays out where it can.
But Kubernetes takes 1 when the field goes. So a tool that only renders gets the minimum, and a Deployment that has the field keeps its present number
until a server-side apply can leave it to the autoscaler.
*/}}
{{- define "pico.server.replicas" -}}
{{- $autoscaling := .Values.server.autoscaling -}}
{{- if not $autoscaling.enabled -}}
{{- .Values.server.replicas -}}
{{- else -}}
{{- $live := lookup "apps/v1" "Deployment" .Release.Namespace (printf "%s-server" (include "pico.fullname" .)) -}}
{{- $isHandedOver := and (include "pico.isApplied" (dict "root" . "live" $live)) (include "pico.otherOwners" (dict "live" $live "field" "replicas")) -}}
{{- if not $live -}}
{{- if not (or $autoscaling.omitReplicas (include "pico.hasCluster" .)) }}{{ $autoscaling.minReplicas }}{{ end -}}
{{- else if not (or $isHandedOver (hasKey (dig "metadata" "annotations" dict $live) "pico.dev/autoscaled")) -}}
{{- max $live.spec.replicas $autoscaling.minReplicas -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
The webhook's caBundle (PEM); empty leaves it to the controller or to cert-manager. While the source changes, the old controllers still serve their certificate,
so that revision keeps the authorities that are trusted now.
*/}}
{{- define "pico.webhookAuthorities" -}}
{{- $certificate := .Values.injector.certificate -}}
{{- $live := lookup "admissionregistration.k8s.io/v1" "MutatingWebhookConfiguration" "" (printf "%s-injector" (include "pico.clusterName" .)) -}}
{{- $wasGiven := eq (dig "metadata" "annotations" "pico.dev/certificate-source" "" $live) "given" -}}
{{- $trusted := "" -}}
{{- range dig "webhooks" list $live }}{{ $trusted = dig "clientConfig" "caBundle" "" . | b64dec }}{{ end -}}
{{- if eq $certificate.source "given" -}}
{{- $given := required "injector.certificate.source is 'given': set injector.certificate.caBundle to the CA (PEM)" $certificate.caBundle -}}
{{- $owners := include "pico.otherOwners" (dict "live" $live "field" "caBundle") -}}
{{- $conflicts := and (contains "cainjector" $owners) (include "pico.isApplied" (dict "root" . "live" $live)) -}}
{{- if and (ne $trusted $given) (or (contains "pico-controller" $owners) $conflicts) -}}
{{- fail (printf "injector.certificate.source is 'given', but %sstill owns the webhook's caBundle. Upgrade with injector.certificate.source=self and --wait first, then with 'given'" $owners) -}}
{{- end -}}
{{- if or $wasGiven (not $trusted) }}{{ $given }}
{{- else if contains (trim $given) $trusted }}{{ $trusted }}
{{- else }}{{ printf "%s\n%s" $given $trusted }}
{{- end -}}
{{- else if and (eq $certificate.source "self") $wasGiven -}}
{{- $trusted -}}
{{- end -}}
{{- end -}}
