{{/* Names, labels and the parts that several templates share. */}}

{{- define "pico.name" -}}
{{- default .Chart.Name .Values.nameOverride | trunc 40 | trimSuffix "-" -}}
{{- end -}}

{{/* At most 40 characters, so that every suffix still fits a DNS label. */}}
{{- define "pico.fullname" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride | trunc 40 | trimSuffix "-" -}}
{{- else if contains (include "pico.name" .) .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name (include "pico.name" .) | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}

{{/* Cluster-scoped objects bear the namespace too: two releases of one name may live in two namespaces. */}}
{{- define "pico.clusterName" -}}
{{- if eq (include "pico.fullname" .) .Release.Namespace -}}
{{- include "pico.fullname" . -}}
{{- else -}}
{{- printf "%s-%s" .Release.Namespace (include "pico.fullname" .) -}}
{{- end -}}
{{- end -}}

{{- define "pico.selectorLabels" -}}
app.kubernetes.io/name: {{ include "pico.name" .root }}
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end -}}

{{- define "pico.labels" -}}
{{ include "pico.selectorLabels" . }}
app.kubernetes.io/version: {{ .root.Chart.AppVersion | quote }}
app.kubernetes.io/part-of: pico
pico.dev/component: {{ .component }}
app.kubernetes.io/managed-by: {{ .root.Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .root.Chart.Name .root.Chart.Version | replace "+" "_" }}
{{- with .root.Values.commonLabels }}
{{ include "pico.strings" . }}
{{- end }}
{{- end -}}

{{/* metadata of an object: dict root, component, name, and optionally annotations, labels, clusterScoped. */}}
{{- define "pico.metadata" -}}
name: {{ .name }}
{{- if not .clusterScoped }}
namespace: {{ default .root.Release.Namespace .namespace }}
{{- end }}
labels:
  {{- include "pico.labels" . | nindent 2 }}
  {{- with .labels }}
  {{- include "pico.strings" . | nindent 2 }}
  {{- end }}
{{- with merge (include "pico.strings" (default dict .annotations) | fromYaml) (include "pico.strings" (default dict .root.Values.commonAnnotations) | fromYaml) }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{- define "pico.image" -}}
{{- $repository := .image.repository -}}
{{- if .root.Values.images.registry -}}
{{- $repository = printf "%s/%s" (trimSuffix "/" .root.Values.images.registry) $repository -}}
{{- end -}}
{{- if .image.digest -}}
{{- printf "%s@%s" $repository .image.digest -}}
{{- else -}}
{{- printf "%s:%s" $repository (default .root.Chart.AppVersion .image.tag) -}}
{{- end -}}
{{- end -}}

{{/* The name of a component's ServiceAccount: dict root, component. */}}
{{- define "pico.serviceAccount" -}}
{{- $account := (get .root.Values .component).serviceAccount -}}
{{- $account.name | default (ternary (printf "%s-%s" (include "pico.fullname" .root) .component) "default" (not (empty $account.create))) -}}
{{- end -}}

{{/*
Whether there is a cluster to look into. Helm alone (helm template, and so most GitOps tools) has none, and then nothing may be made up that a next rendering would make
up otherwise. The release's namespace is one that whoever installs can read; it may be about to be created, by somebody who can read others.
*/}}
{{- define "pico.hasCluster" -}}
{{- if or (lookup "v1" "Namespace" "" .Release.Namespace) (lookup "v1" "Namespace" "" "kube-system") -}}true{{- end -}}
{{- end -}}

{{/* "true" unless the servers run in another cluster. The value is missing after helm upgrade --reuse-values. */}}
{{- define "pico.hasServers" -}}
{{- if ne (toString .Values.server.enabled) "false" }}true{{ end -}}
{{- end -}}

{{/* "true" if the chart or the controller generates the gossip key. */}}
{{- define "pico.makesGossipKey" -}}
{{- if and (include "pico.hasServers" .) (not .Values.cluster.gossipKey.existingSecret) }}true{{ end -}}
{{- end -}}

{{/* The Secret with the gossip keys. */}}
{{- define "pico.gossipSecret" -}}
{{- default (printf "%s-gossip" (include "pico.fullname" .)) .Values.cluster.gossipKey.existingSecret -}}
{{- end -}}

{{/* The ConfigMap with the lists of revoked tokens. */}}
{{- define "pico.revokedConfigMap" -}}
{{- printf "%s-revoked" (include "pico.fullname" .) -}}
{{- end -}}

{{/* The headless Service through which servers find each other. */}}
{{- define "pico.gossipService" -}}
{{- printf "%s-gossip" (include "pico.fullname" .) -}}
{{- end -}}

{{/* "true" if servers know agents by ServiceAccounts of this cluster. */}}
{{- define "pico.server.hasAccounts" -}}
{{- $has := .Values.auth.serviceAccounts.enabled }}
{{- range .Values.auth.issuers }}{{- if .local }}{{- $has = true }}{{- end }}{{- end }}
{{- if $has }}true{{ end }}
{{- end -}}

{{/* "true" if servers ask the Kubernetes API. */}}
{{- define "pico.server.usesApi" -}}
{{- if and (include "pico.hasServers" .) (or .Values.cluster.kubernetesDiscovery (include "pico.server.hasAccounts" .)) }}true{{ end }}
{{- end -}}

{{/* For how many seconds an old server may linger; empty if it does not. */}}
{{- define "pico.server.lingerSeconds" -}}
{{- with include "pico.milliseconds" (default "" .Values.server.sessionGracePeriod) | int64 }}{{ div (add . 999) 1000 }}{{ end -}}
{{- end -}}

{{/* For how many seconds the kubelet waits for a server that stops. */}}
{{- define "pico.server.stopSeconds" -}}
{{- $linger := include "pico.server.lingerSeconds" . -}}
{{- max .Values.server.terminationGracePeriodSeconds (ternary (add $linger 15) 0 (ne $linger "")) -}}
{{- end -}}

{{/* The ports for the Services of remote endpoints; empty if this release serves none. The default is repeated for helm upgrade --reuse-values. */}}
{{- define "pico.servicePorts" -}}
{{- $watched := .Values.controller.watchNamespaces -}}
{{- if and .Values.controller.enabled (include "pico.server.usesApi" .) (or (not $watched) (has .Release.Namespace (default list $watched))) -}}
{{- dig "servicePorts" "20000-29999" .Values.server -}}
{{- end -}}
{{- end -}}

{{/* The labels of the servers' pods, as kubectl --selector takes them. */}}
{{- define "pico.server.selector" -}}
{{- $labels := list -}}
{{- range $label, $value := include "pico.selectorLabels" (dict "root" . "component" "server") | fromYaml }}{{- $labels = append $labels (printf "%s=%s" $label $value) }}{{- end -}}
{{- join "," $labels -}}
{{- end -}}

{{/* The Secret with the upstream port's certificate; empty if that port has no TLS. */}}
{{- define "pico.upstreamSecret" -}}
{{- $tls := .Values.server.tls -}}
{{- if $tls.upstreamSecret }}{{ $tls.upstreamSecret }}{{ else if $tls.upstreamIssuerRef }}{{ include "pico.fullname" . }}-upstream-certificate{{ end -}}
{{- end -}}

{{/* The full name of one of the servers' Services: dict root, port. */}}
{{- define "pico.serviceHost" -}}
{{- printf "%s-%s.%s.svc.%s" (include "pico.fullname" .root) .port .root.Release.Namespace .root.Values.cluster.domain -}}
{{- end -}}

{{/* A Service's ipFamilyPolicy, to follow its "spec:". Those in monitoring.yaml have none, since Prometheus would scrape a pod once for each family. */}}
{{- define "pico.ipFamilyPolicy" -}}
{{- with .Values.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
{{- end }}
{{- end -}}

{{/* The URL of the upstream Service. */}}
{{- define "pico.upstreamUrl" -}}
{{- $scheme := ternary "wss" "ws" (ne (include "pico.upstreamSecret" .) "") -}}
{{- printf "%s://%s:%v" $scheme (include "pico.serviceHost" (dict "root" . "port" "upstream")) .Values.server.services.upstream.port -}}
{{- end -}}

{{/* The URL of the proxy Service, for the sidecars of pico.dev/forward. */}}
{{- define "pico.proxyUrl" -}}
{{- $scheme := ternary "wss" "ws" (not (empty .Values.server.tls.proxySecret)) -}}
{{- printf "%s://%s:%v" $scheme (include "pico.serviceHost" (dict "root" . "port" "proxy")) .Values.server.services.proxy.port -}}
{{- end -}}

{{/* The name that they expect in its certificate; empty for the Service's own. */}}
{{- define "pico.proxyServerName" -}}
{{- $tls := .Values.server.tls -}}
{{- if $tls.proxySecret -}}
{{- $shared := and (eq $tls.proxySecret (include "pico.upstreamSecret" .)) $tls.upstreamServerName -}}
{{- coalesce $tls.proxyServerName $shared .Values.tests.serverName | default "" -}}
{{- end -}}
{{- end -}}

{{/* The audience of the ServiceAccount tokens that clients show; empty if there are none. It names the release, so that no other release takes them. */}}
{{- define "pico.clientAudience" -}}
{{- if and (include "pico.hasServers" .) .Values.auth.serviceAccounts.enabled }}pico-clients.{{ .Release.Namespace }}.{{ include "pico.fullname" . }}{{ end -}}
{{- end -}}

{{/* Where injected agents connect. */}}
{{- define "pico.agentServer" -}}
{{- default (include "pico.upstreamUrl" .) .Values.injector.agent.server -}}
{{- end -}}

{{/* Whom those agents trust; only for servers that speak TLS. The value may also be meant for the proxy port alone. */}}
{{- define "pico.agentServerCa" -}}
{{- if .Values.injector.agent.serverCa -}}
{{- if regexMatch "(^|,) *(wss|https)://" (include "pico.agentServer" .) -}}
{{- .Values.injector.agent.serverCa -}}
{{- else if not .Values.server.tls.proxySecret -}}
{{- fail (printf "injector.agent.serverCa is set, but agents connect to %s without TLS: set server.tls.upstreamSecret, or use a wss:// URL in injector.agent.server" (include "pico.agentServer" .)) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The name that those agents expect in the certificate; only where they dial this release's own Service. */}}
{{- define "pico.agentServerName" -}}
{{- if not .Values.injector.agent.server }}{{ default "" .Values.server.tls.upstreamServerName }}{{ end -}}
{{- end -}}

{{/* "true" if hooks are rendered. A tool that only renders would apply them at once, as ordinary objects. */}}
{{- define "pico.hasHooks" -}}
{{- if eq (toString .Values.hooks) "always" }}true{{ else }}{{ include "pico.hasCluster" . }}{{ end -}}
{{- end -}}

{{/* "true" if the controller has permissions beyond single namespaces. */}}
{{- define "pico.controller.isClusterWide" -}}
{{- if or .Values.injector.enabled (not .Values.controller.watchNamespaces) }}true{{ end -}}
{{- end -}}

{{/* The flags by which the controller and the clean-up know what belongs to this release. */}}
{{- define "pico.releaseFlags" -}}
- --release={{ include "pico.clusterName" . }}
{{- if include "pico.makesGossipKey" . }}
- --gossip-key.secret-name={{ include "pico.gossipSecret" . }}
{{- end }}
{{- if .Values.images.copyAgentPullSecrets }}
- --copy-pull-secrets={{ join "," .Values.images.agentPullSecrets }}
{{- end }}
{{- end -}}

{{/* Labels, annotations or a node selector. The API takes only strings there, also for true or 8003. */}}
{{- define "pico.strings" -}}
{{- $strings := dict -}}
{{- range $key, $value := . }}{{ $_ := set $strings $key (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end -}}
{{- toYaml $strings -}}
{{- end -}}

{{/* How many pods a value podDisruptionBudget lets be missing at a time: minAvailable if it is set, else maxUnavailable. */}}
{{- define "pico.disruption" -}}
{{- if not (kindIs "invalid" .minAvailable) -}}
minAvailable: {{ .minAvailable }}
{{- else -}}
maxUnavailable: {{ .maxUnavailable }}
{{- end -}}
{{- with .unhealthyPodEvictionPolicy }}
unhealthyPodEvictionPolicy: {{ . }}
{{- end -}}
{{- end -}}

{{/*
Where a pod may run: dict root, component, values, and optionally pullSecrets.
The scheduler leaves a node out of all soft spreading if it lacks one of the constraints' labels, and many clusters have no zones. So beside other constraints,
a soft one for zones becomes an anti-affinity.
*/}}
{{- define "pico.scheduling" -}}
{{- $own := dict "matchLabels" (include "pico.selectorLabels" . | fromYaml) }}
{{- $zones := dict "maxSkew" 1 "topologyKey" "topology.kubernetes.io/zone" "whenUnsatisfiable" "ScheduleAnyway" }}
{{- $affinity := deepCopy (default dict .values.affinity) }}
{{- $given := default list .values.topologySpreadConstraints }}
{{- $constraints := list }}
{{- /* Without the key, the pods of a roll are spread around those that it replaces, and at its end stand wherever there was room. */}}
{{- $ofOneRoll := dict "matchLabelKeys" (list "pod-template-hash") }}
{{- $kubernetes := .root.Capabilities.KubeVersion.Version }}
{{- range $given }}
{{- if and (gt (len $given) 1) (eq (toJson .) (toJson $zones)) }}
{{- $term := merge (dict "labelSelector" $own "topologyKey" .topologyKey) (ternary $ofOneRoll dict (semverCompare ">=1.31-0" $kubernetes)) }}
{{- $apart := default dict $affinity.podAntiAffinity }}
{{- $preferred := append (default list $apart.preferredDuringSchedulingIgnoredDuringExecution) (dict "weight" 50 "podAffinityTerm" $term) }}
{{- $_ := set $affinity "podAntiAffinity" (set $apart "preferredDuringSchedulingIgnoredDuringExecution" $preferred) }}
{{- else if hasKey . "labelSelector" }}
{{- $constraints = append $constraints . }}
{{- else }}
{{- $constraints = append $constraints (merge (dict "labelSelector" $own) . $ofOneRoll) }}
{{- end }}
{{- end }}
{{- with $constraints }}
topologySpreadConstraints:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with $affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
nodeSelector:
  {{- include "pico.strings" (merge (deepCopy (default dict .values.nodeSelector)) (dict "kubernetes.io/os" "linux")) | nindent 2 }}
{{- with .values.tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .values.priorityClassName }}
priorityClassName: {{ . }}
{{- end }}
{{- with default .root.Values.images.pullSecrets .pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
{{- end -}}

{{/* Role or ClusterRole plus binding in every place where the controller works: dict root, component, name, serviceAccount, rules, namespaces ([]: cluster-wide), and optionally annotations. */}}
{{- define "pico.grant" -}}
{{- $kind := ternary "ClusterRole" "Role" (empty .namespaces) -}}
{{- $name := ternary (printf "%s-%s" (include "pico.clusterName" .root) .suffix) .name (empty .namespaces) -}}
{{- range default (list "") .namespaces }}
{{- $metadata := dict "root" $.root "component" $.component "name" $name "namespace" . "clusterScoped" (empty .) "annotations" $.annotations }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  {{- include "pico.metadata" $metadata | nindent 2 }}
rules:
  {{- toYaml $.rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  {{- include "pico.metadata" $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $.serviceAccount }}, namespace: {{ $.root.Release.Namespace }}}
{{- end }}
{{- end -}}

{{/* The Secret of the webhook's certificate, where it is not the controller's. */}}
{{- define "pico.webhookSecret" -}}
{{- if eq .Values.injector.certificate.source "given" -}}
{{- required "injector.certificate.source is 'given': set injector.certificate.existingSecret" .Values.injector.certificate.existingSecret -}}
{{- else -}}
{{- printf "%s-webhook-certificate" (include "pico.fullname" .) -}}
{{- end -}}
{{- end -}}

{{/* "true" unless the cluster's HTTPRoute is known to lack timeouts, as in Gateway API 1.1. Only a release that installs a CRD is sure to be allowed to read one. */}}
{{- define "pico.gateway.hasTimeouts" -}}
{{- $has := true -}}
{{- if kindIs "bool" .Values.gateway.timeouts -}}
{{- $has = .Values.gateway.timeouts -}}
{{- else if .Values.crd.install -}}
{{- range dig "spec" "versions" list (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "httproutes.gateway.networking.k8s.io") -}}
{{- if eq .name "v1" }}{{ $has = hasKey (dig "schema" "openAPIV3Schema" "properties" "spec" "properties" "rules" "items" "properties" dict .) "timeouts" }}{{ end -}}
{{- end -}}
{{- end -}}
{{- if $has }}true{{ end -}}
{{- end -}}
