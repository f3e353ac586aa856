{{/* Refuses values that contradict each other. The schema checks each value alone. */}}

{{/* A duration such as 1m30s, in milliseconds. */}}
{{- define "pico.milliseconds" -}}
{{- $units := dict "ms" 1 "s" 1000 "m" 60000 "h" 3600000 "d" 86400000 -}}
{{- $sum := 0.0 -}}
{{- range regexFindAll "[0-9.]+[a-z]+" . -1 -}}
{{- $sum = addf $sum (mulf (float64 (regexFind "[0-9.]+" .)) (get $units (regexFind "[a-z]+" .))) -}}
{{- end -}}
{{- int64 $sum -}}
{{- end -}}

{{/* Fails if two ports are equal: dict name (a format for the value's name), ports. */}}
{{- define "pico.checkPorts" -}}
{{- $seen := dict -}}
{{- range $purpose, $port := .ports -}}
{{- if and $port (hasKey $seen (toString $port)) -}}
{{- fail (printf "%s and %s are both %v: use different ports" (printf $.name (get $seen (toString $port))) (printf $.name $purpose) $port) -}}
{{- end -}}
{{- $_ := set $seen (toString $port) $purpose -}}
{{- end -}}
{{- end -}}

{{/* Fails if a port is published without a credential, unless the user has said who needs none. */}}
{{- define "pico.checkPublishedPorts" -}}
{{- $dangers := dict "proxy" "whoever reaches it could use your HTTP endpoints" "upstream" "a stranger could register any endpoint" -}}
{{- $remedies := dict "proxy" "auth.clients" "upstream" "auth.serviceAccounts.enabled or auth.agents" -}}
{{- range $name, $danger := $dangers -}}
{{- $port := dict "root" $ "port" $name -}}
{{- if and (include "pico.isPublished" $port) (not (include "pico.isPublishable" $port)) -}}
{{- $problem := printf "the %s port is published by its Service's type, an Ingress or a route, but asks for no credential, so %s" $name $danger -}}
{{- $consent := printf "list your clients' networks in server.config.%s.allow-unauthenticated-from" $name -}}
{{- fail (printf "%s: set %s, or require client certificates. To publish it without credentials, %s" $problem (get $remedies $name) $consent) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* The names in a server option that lists some, as the servers compare them, as a JSON array. */}}
{{- define "pico.listedNames" -}}
{{- $names := list -}}
{{- range splitList "," . }}{{ $names = append $names (trim . | trimAll "." | lower) }}{{ end -}}
{{- compact $names | toJson -}}
{{- end -}}

{{/* Fails if a published host of the proxy port is neither an endpoint's nor the servers' own. It would reach every endpoint by x-pico-endpoint. */}}
{{- define "pico.checkPublishedHosts" -}}
{{- $variables := include "pico.server.variables" . | fromJson -}}
{{- $domains := get $variables "PICO_PROXY_BASE_DOMAIN" | default "" -}}
{{- $own := get $variables "PICO_OWN_HOSTS" | default "" -}}
{{- /* The chart cannot read a variable with valueFrom. */ -}}
{{- if and (kindIs "string" $domains) (kindIs "string" $own) -}}
{{- $domains = include "pico.listedNames" $domains | fromJsonArray -}}
{{- $own = include "pico.listedNames" $own | fromJsonArray -}}
{{- $published := dict -}}
{{- with .Values.ingress.proxy }}{{ if .enabled }}{{ $_ := set $published "ingress.proxy.hosts" .hosts }}{{ end }}{{ end -}}
{{- with .Values.gateway.proxy -}}
{{- if .enabled -}}
{{- $_ := set $published "gateway.proxy.hostnames" .hostnames -}}
{{- if not (or .hostnames $domains $own) -}}
{{- $problem := "gateway.proxy.hostnames is empty, so the route takes the Gateway's hosts, and none of them names an endpoint" -}}
{{- $byHost := "To route ID.example.com to endpoint ID, add example.com to server.config.proxy.base-domain" -}}
{{- fail (printf "%s. %s. If clients select endpoints by x-pico-endpoint, list the hosts in server.config.own-hosts" $problem $byHost) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $value, $hosts := $published -}}
{{- range $host := $hosts -}}
{{- $labels := trimAll "." $host | lower | splitList "." -}}
{{- $domain := rest $labels | join "." -}}
{{- if not (or (has $domain (default (list "localhost") $domains)) (has (join "." $labels) $own)) -}}
{{- $remedies := list (printf "%s has %s, which names no endpoint, and would reach all of them by x-pico-endpoint" $value $host) -}}
{{- $isWildcard := eq (first $labels) "*" -}}
{{- if $domain -}}
{{- $target := ternary (printf "ID.%s to endpoint ID" $domain) (printf "it to the endpoint '%s'" (first $labels)) $isWildcard -}}
{{- $remedies = append $remedies (printf "To route %s, add %s to server.config.proxy.base-domain" $target $domain) -}}
{{- end -}}
{{- if not $isWildcard -}}
{{- $remedies = append $remedies (printf "If that header is meant to select the endpoint, add %s to server.config.own-hosts" $host) -}}
{{- end -}}
{{- fail (join ". " $remedies) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Fails if a value of auth would restrict a port, and has no effect. */}}
{{- define "pico.checkAuth" -}}
{{- /* These ports also check their revocation list for customers, and for clients that are ServiceAccounts. */ -}}
{{- $others := dict "upstream" (include "pico.servicePorts" .) "proxy" (include "pico.clientAudience" .) -}}
{{- range $port, $who := dict "upstream" "agents" "proxy" "clients" "admin" "operators" -}}
{{- $auth := get $.Values.auth $who -}}
{{- if and (not $auth.keysSecret) (or $auth.secretEntries $auth.publicKeyEntries $auth.jwksEntry) -}}
{{- fail (printf "auth.%s lists entries, but no keysSecret, so the %s port would not get these keys: set auth.%s.keysSecret" $who $port $who) -}}
{{- end -}}
{{- $hasEntries := regexMatch `(?m)^\s*[^#\s]` (join "\n" (default list $auth.revoked)) -}}
{{- $verifies := or (include "pico.hasTokens" (dict "root" $ "port" $port)) (get $others $port) -}}
{{- if and $hasEntries (not $verifies) -}}
{{- fail (printf "auth.%s.revoked has no effect, because the %s port asks for no token: set auth.%s.keysSecret, or remove the entries" $who $port $who) -}}
{{- end -}}
{{- end -}}
{{- if and (eq .Values.auth.serviceAccounts.policy "prefix") (not (include "pico.server.hasAccounts" .)) -}}
{{- fail "auth.serviceAccounts.policy has no effect, because the servers verify no ServiceAccounts: set auth.serviceAccounts.enabled to true" -}}
{{- end -}}
{{- end -}}

{{/* Fails if a release without servers has values that only servers enforce. */}}
{{- define "pico.checkNoAuth" -}}
{{- $ignored := list -}}
{{- if .Values.auth.issuers }}{{ $ignored = append $ignored "auth.issuers" }}{{ end -}}
{{- if eq .Values.auth.serviceAccounts.policy "prefix" }}{{ $ignored = append $ignored "auth.serviceAccounts.policy" }}{{ end -}}
{{- range $who, $auth := pick .Values.auth "agents" "clients" "operators" -}}
{{- if or $auth.keysSecret $auth.revoked }}{{ $ignored = append $ignored (print "auth." $who) }}{{ end -}}
{{- end -}}
{{- with $ignored -}}
{{- fail (printf "these values have no effect without servers: %s. Set them in the server cluster instead" (join ", " .)) -}}
{{- end -}}
{{- end -}}

{{/* Fails if a list of peers would not be enforced as it is written: dict policy (the value networkPolicy), names. */}}
{{- define "pico.checkPeers" -}}
{{- range $name := .names -}}
{{- $peers := get $.policy $name | default list -}}
{{- if and $peers (not $.policy.enabled) -}}
{{- fail (printf "networkPolicy.%s is set, but would not be enforced: set networkPolicy.enabled to true" $name) -}}
{{- end -}}
{{- $unknown := list -}}
{{- range $peer := $peers -}}
{{- $unknown = concat $unknown (keys (omit $peer "podSelector" "namespaceSelector" "ipBlock")) -}}
{{- range $key, $value := pick $peer "podSelector" "namespaceSelector" "ipBlock" -}}
{{- if kindIs "map" $value -}}
{{- $unknown = concat $unknown (keys (ternary (omit $value "cidr" "except") (omit $value "matchLabels" "matchExpressions") (eq $key "ipBlock"))) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with sortAlpha $unknown | uniq | join ", " -}}
{{- fail (printf "networkPolicy.%s has the unknown key %s. Kubernetes would drop it, and an empty selector matches everything: correct it" $name .) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "pico.checkValues" -}}
{{- if include "pico.hasServers" . -}}
{{- include "pico.checkServerValues" . -}}
{{- else if not .Values.controller.enabled -}}
{{- fail "server.enabled and controller.enabled are both false, so nothing would run: enable at least one" -}}
{{- else if not .Values.injector.agent.server -}}
{{- fail "server.enabled is false, so injector.agent.server is required: set it to your servers' URL, such as wss://agents.example.com" -}}
{{- else -}}
{{- include "pico.checkNoAuth" . -}}
{{- include "pico.checkPeers" (dict "policy" .Values.networkPolicy "names" (list "adminFrom")) -}}
{{- end -}}
{{- if and .Values.controller.enabled .Values.injector.enabled -}}
{{- include "pico.checkPorts" (dict "name" "controller.ports.%s" "ports" .Values.controller.ports) -}}
{{- end -}}
{{- if and .Values.images.copyAgentPullSecrets (not .Values.images.agentPullSecrets) -}}
{{- fail "images.copyAgentPullSecrets is true, but images.agentPullSecrets is empty: list the Secrets to copy" -}}
{{- end -}}
{{- $reserved := list "app.kubernetes.io/managed-by" "app.kubernetes.io/name" "pod-template-hash" "topology.kubernetes.io/region" "topology.kubernetes.io/zone" -}}
{{- range $label, $_ := .Values.injector.agent.podLabels -}}
{{- if or (hasPrefix "pico.dev/" $label) (has $label $reserved) -}}
{{- fail (printf "injector.agent.podLabels has the label %s, which is reserved for Pico or Kubernetes: remove it" $label) -}}
{{- end -}}
{{- end -}}
{{- range $annotation, $_ := .Values.injector.agent.podAnnotations -}}
{{- if hasPrefix "pico.dev/" $annotation -}}
{{- fail (printf "injector.agent.podAnnotations has the annotation %s, which is reserved for Pico: remove it" $annotation) -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "pico.checkServerValues" -}}
{{- $server := .Values.server -}}
{{- if .Values.clusterName -}}
{{- fail "clusterName is only for a workload cluster, but this release has servers: remove clusterName, or set server.enabled to false" -}}
{{- end -}}
{{- $grace := include "pico.milliseconds" $server.gracePeriod | int64 -}}
{{- if gt $grace (mul $server.terminationGracePeriodSeconds 1000) -}}
{{- fail (printf "server.gracePeriod (%s) is longer than server.terminationGracePeriodSeconds (%v), so the kubelet would kill a draining server: increase terminationGracePeriodSeconds" $server.gracePeriod $server.terminationGracePeriodSeconds) -}}
{{- end -}}
{{- if gt (include "pico.milliseconds" $server.drainDelay | int64) $grace -}}
{{- fail (printf "server.drainDelay (%s) is longer than server.gracePeriod (%s), which includes the delay: reduce server.drainDelay" $server.drainDelay $server.gracePeriod) -}}
{{- end -}}
{{- with include "pico.server.lingerSeconds" . -}}
{{- if gt (int64 .) 86400 -}}
{{- fail (printf "server.sessionGracePeriod is %s: must be at most 24h" $server.sessionGracePeriod) -}}
{{- end -}}
{{- if not (include "pico.server.usesApi" $) -}}
{{- fail "server.sessionGracePeriod requires the Kubernetes API, so that draining servers see revoked tokens: set cluster.kubernetesDiscovery to true" -}}
{{- end -}}
{{- range $port := list "upstream" "proxy" "admin" -}}
{{- range $file, $instead := dict "revoked-file" "the lists auth.*.revoked" "customers-file" "PicoCustomers" -}}
{{- if dig $port "auth" $file "" $server.config -}}
{{- fail (printf "server.sessionGracePeriod and server.config.%s.auth.%s are both set, but the kubelet does not update files in a terminating pod: use %s instead" $port $file $instead) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if hasKey $server.config "session-grace-period" -}}
{{- fail "server.config.session-grace-period does not extend the pod's termination grace period: set server.sessionGracePeriod instead" -}}
{{- end -}}
{{- if and $server.tls.upstreamServerName (not (include "pico.upstreamSecret" .)) -}}
{{- fail "server.tls.upstreamServerName is set, but the upstream port has no certificate: set server.tls.upstreamSecret or server.tls.upstreamIssuerRef" -}}
{{- end -}}
{{- if and $server.tls.proxyServerName (not $server.tls.proxySecret) -}}
{{- fail "server.tls.proxyServerName is set, but the proxy port has no certificate: set server.tls.proxySecret" -}}
{{- end -}}
{{- if and $server.tls.upstreamIssuerRef (not $server.tls.upstreamIssuerRef.name) -}}
{{- fail "server.tls.upstreamIssuerRef has no name: specify the issuer, as in {kind: ClusterIssuer, name: letsencrypt}" -}}
{{- end -}}
{{- if and (dig "upstream" "proxyProtocol" false $server) (not (dig "upstream" "trustedProxies" list $server)) -}}
{{- fail "server.upstream.proxyProtocol without trusted proxies would reject sidecars and helm test, which send no PROXY protocol header: list your load balancers in server.upstream.trustedProxies" -}}
{{- end -}}
{{- /* The servers take 1,000 issuers, and this cluster's ServiceAccounts are one of them. */ -}}
{{- $maxIssuers := ternary 1000 999 (empty .Values.auth.serviceAccounts.enabled) -}}
{{- if gt (len (default list .Values.auth.issuers)) $maxIssuers -}}
{{- fail (printf "auth.issuers has %d entries, but the limit is %d: use PicoWorkloadClusters instead" (len .Values.auth.issuers) $maxIssuers) -}}
{{- end -}}
{{- include "pico.checkPublishedPorts" . -}}
{{- include "pico.checkPublishedHosts" . -}}
{{- include "pico.checkAuth" . -}}
{{- include "pico.checkPeers" (dict "policy" .Values.networkPolicy "names" (list "proxyFrom" "upstreamFrom" "adminFrom" "remoteFrom")) -}}
{{- with $server.autoscaling -}}
{{- if and (not .enabled) (eq (int $server.replicas) 0) -}}
{{- fail "server.replicas is 0 and server.autoscaling.enabled is false, so no server would run: set at least 1 replica" -}}
{{- end -}}
{{- if and .enabled (gt (int .minReplicas) (int .maxReplicas)) -}}
{{- fail (printf "server.autoscaling.minReplicas (%v) is greater than server.autoscaling.maxReplicas (%v): reduce minReplicas" .minReplicas .maxReplicas) -}}
{{- end -}}
{{- end -}}
{{- with include "pico.servicePorts" . -}}
{{- $first := splitList "-" . | first | int -}}
{{- $last := splitList "-" . | last | int -}}
{{- if or (lt $first 1024) (gt $first $last) (gt $last 65535) -}}
{{- fail (printf "server.servicePorts is %s: expected a port range (FIRST-LAST) between 1024 and 65535, such as 20000-29999" .) -}}
{{- end -}}
{{- end -}}
{{- include "pico.checkPorts" (dict "name" "server.ports.%s" "ports" $server.ports) -}}
{{- include "pico.checkPorts" (dict "name" "server.services.%s.nodePort" "ports" (dict "proxy" $server.services.proxy.nodePort "upstream" $server.services.upstream.nodePort)) -}}
{{- range $name, $service := pick $server.services "proxy" "upstream" -}}
{{- if and $service.nodePort (eq $service.type "ClusterIP") -}}
{{- fail (printf "server.services.%s.nodePort is set, but server.services.%s.type is ClusterIP: use NodePort or LoadBalancer" $name $name) -}}
{{- end -}}
{{- end -}}
{{- range $port, $who := dict "upstream" "agents" "proxy" "clients" "admin" "operators" -}}
{{- if and (get $.Values.auth $who).revoked (dig $port "auth" "revoked-file" "" $server.config) -}}
{{- fail (printf "auth.%s.revoked and server.config.%s.auth.revoked-file are both set: remove one of them" $who $port) -}}
{{- end -}}
{{- end -}}
{{- if and (include "pico.servicePorts" .) (dig "upstream" "auth" "customers-file" "" $server.config) -}}
{{- fail "server.config.upstream.auth.customers-file would make the servers ignore every PicoCustomer: apply the PicoCustomers instead, or set server.servicePorts to \"\"" -}}
{{- end -}}
{{- end -}}
