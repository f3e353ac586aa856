{{- if and .Values.controller.enabled .Values.injector.enabled }}
{{- $fullname := include "pico.fullname" . }}
{{- $service := printf "%s-webhook" $fullname }}
{{- $certificate := .Values.injector.certificate }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $service) | nindent 2 }}
spec:
  {{- include "pico.ipFamilyPolicy" . }}
  selector:
    {{- include "pico.selectorLabels" (dict "root" . "component" "controller") | nindent 4 }}
  ports:
    - {name: webhook, port: 443, targetPort: webhook}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  {{- $annotations := deepCopy (default dict .Values.injector.annotations) }}
  {{- if ne $certificate.source "self" }}
  {{- $_ := set $annotations "pico.dev/certificate-source" $certificate.source }}
  {{- end }}
  {{- if eq $certificate.source "cert-manager" }}
  {{- $_ := set $annotations "cert-manager.io/inject-ca-from" (printf "%s/%s" .Release.Namespace (include "pico.webhookSecret" .)) }}
  {{- end }}
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" (printf "%s-injector" (include "pico.clusterName" .)) "annotations" $annotations "clusterScoped" true) | nindent 2 }}
webhooks:
  - name: injector.pico.dev
    admissionReviewVersions: [v1]
    clientConfig:
      {{- with include "pico.webhookAuthorities" . }}
      caBundle: {{ b64enc . }}
      {{- end }}
      service: {name: {{ $service }}, namespace: {{ .Release.Namespace }}, path: /inject, port: 443}
    rules:
      - {apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE], scope: Namespaced}
    # With Fail, a rollout waits for the controller. With Ignore, it replaces working pods with pods that have no sidecar.
    failurePolicy: {{ default "Fail" .Values.injector.failurePolicy }}
    sideEffects: None
    reinvocationPolicy: IfNeeded
    timeoutSeconds: {{ .Values.injector.timeoutSeconds }}
    namespaceSelector:
      {{- $selector := deepCopy .Values.injector.namespaceSelector }}
      {{- $expressions := list (dict "key" "kubernetes.io/metadata.name" "operator" "NotIn" "values" (list "kube-system" "kube-node-lease")) }}
      {{- with .Values.controller.watchNamespaces }}
      {{- $expressions = append $expressions (dict "key" "kubernetes.io/metadata.name" "operator" "In" "values" .) }}
      {{- end }}
      {{- $_ := set $selector "matchExpressions" (concat $expressions (default list $selector.matchExpressions)) }}
      {{- with $selector.matchLabels }}{{ $_ := set $selector "matchLabels" (include "pico.strings" . | fromYaml) }}{{ end }}
      {{- toYaml $selector | nindent 6 }}
    objectSelector:
      matchExpressions:
        - {key: pico.dev/component, operator: DoesNotExist}
    # Only pods that ask for a sidecar, if only by a misspelt annotation, are sent at all, so no other pod ever waits for the controller.
    # The annotation pico.dev/inject counts before the label.
    matchConditions:
      - name: asks-for-an-agent
        expression: >-
          (has(object.metadata.annotations) && 'pico.dev/forward' in object.metadata.annotations)
          || (has(object.metadata.annotations) && 'pico.dev/inject' in object.metadata.annotations ? object.metadata.annotations['pico.dev/inject'] != 'false'
          : has(object.metadata.labels) && 'pico.dev/inject' in object.metadata.labels ? object.metadata.labels['pico.dev/inject'] != 'false'
          : has(object.metadata.annotations) && object.metadata.annotations.exists(key, key.startsWith('pico.dev/')))
{{- if eq $certificate.source "cert-manager" }}
{{- $authority := printf "%s-ca" $service }}
{{- if not $certificate.issuerRef }}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $service) | nindent 2 }}
spec:
  selfSigned: {}
---
# The API server trusts this authority, so a renewed certificate is trusted at once.
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $authority) | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $authority }}
  secretName: {{ $authority }}
  duration: 87600h0m0s
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {kind: Issuer, name: {{ $service }}}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" $authority) | nindent 2 }}
spec:
  ca: {secretName: {{ $authority }}}
{{- end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "pico.metadata" (dict "root" . "component" "controller" "name" (include "pico.webhookSecret" .)) | nindent 2 }}
spec:
  secretName: {{ include "pico.webhookSecret" . }}
  {{- $host := printf "%s.%s.svc" $service .Release.Namespace }}
  {{- /* Vault and Venafi want a common name, which may have 64 characters. */}}
  {{- if le (len $host) 64 }}
  commonName: {{ $host }}
  {{- end }}
  dnsNames:
    - {{ $host }}
  issuerRef:
    {{- toYaml (default (dict "kind" "Issuer" "name" $authority) $certificate.issuerRef) | nindent 4 }}
{{- end }}
{{- end }}
