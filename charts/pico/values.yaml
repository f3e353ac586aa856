# All chart values and their defaults. `helm show values charts/pico` prints this file.

# -- For `condition: pico.enabled` in an umbrella chart. It has no effect by itself.
enabled: true
# -- Replaces the chart name in all object names.
nameOverride: ""
# -- Replaces the full prefix of all object names.
fullnameOverride: ""
# -- Labels for every object.
commonLabels: {}
# -- Annotations for every object.
commonAnnotations: {}
# -- When to render the cleanup Job and test pods. `auto`: only when Helm has cluster access, so `helm template` output can be applied as is.
# `always`: for render-only tools that support Helm hooks. For Argo CD, see docs/install.md#gitops-with-argo-cd-or-flux.
hooks: auto
# -- PreferDualStack or RequireDualStack gives the Services, including your customers', an IPv4 and an IPv6 address. SingleStack removes the secondary address.
# If empty, Kubernetes gives a new Service one address, and existing Services keep their policy.
# If the cluster rejects the policy, each resource reports AdmissionRefused, and its Service is left unchanged.
ipFamilyPolicy: ""
# -- In a workload cluster: the name of its PicoWorkloadCluster. It replaces `$(CLUSTER_NAME)` at the start of an endpoint ID, so all clusters can
# get the same manifests (docs/workload-clusters.md). Requires server.enabled=false. Quote a numeric name, or use --set-string.
clusterName: ""
# -- An upgrade fails if it removes a value that restricts access (docs/production.md#change-values). If you intend that, pass the revision that
# the error names. It holds for that revision only. Tools that only render, such as Argo CD, skip this check.
allowLessProtection: 0

# -- If false, the platform assigns runAsUser, runAsGroup and fsGroup, as OpenShift requires.
fixedIds: true
# -- The security context of Pico's pods, on top of the restricted Pod Security Standard.
podSecurityContext: {runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654}
# -- The security context of Pico's containers, on top of the restricted Pod Security Standard. runAsUser also applies to agents.
securityContext: {runAsUser: 1654, runAsGroup: 1654}

images:
  # -- Prefix for every repository, such as registry.example.com/team.
  registry: ""
  # -- Names of image pull Secrets for Pico's own pods, in the release's namespace.
  pullSecrets: []
  # -- Names of image pull Secrets for agents, in each agent's namespace. They are appended to the pod's imagePullSecrets.
  agentPullSecrets: []
  # -- Copy the agentPullSecrets from the release's namespace to every namespace with an agent. Anyone who can create a pod there can then read them.
  copyAgentPullSecrets: false
  server:
    repository: pico-server
    # -- Default: the chart's appVersion.
    tag: ""
    # -- Image digest (sha256:…). Overrides the tag.
    digest: ""
    pullPolicy: IfNotPresent
  agent:
    repository: pico-agent
    # -- Default: the chart's appVersion.
    tag: ""
    # -- Overrides the tag.
    digest: ""
    pullPolicy: IfNotPresent

# The servers: clients send requests to them, and agents open tunnels to them.
server:
  # -- Set to false in a workload cluster, whose agents connect to servers elsewhere (docs/workload-clusters.md). Requires injector.agent.server.
  # All other `server`, `auth`, `ingress` and `gateway` values are then ignored.
  enabled: true
  # -- Number of servers. Ignored if autoscaling is enabled.
  replicas: 3
  # -- Options of `pico server` (docs/configuration.md), as nested keys: {proxy: {base-domain: example.com}}. The chart's own settings take precedence.
  # If an option opens another port, create a Service for it yourself.
  config: {}
  log:
    level: info
    format: json
  # -- How long in-flight requests and streams may take to finish when a server stops.
  gracePeriod: 60s
  # -- Extended drain: how long a stopping server waits for active TCP connections, WebSockets and downloads, such as 5m; at most 24h. This does not slow a
  # rolling update, but draining a Kubernetes node waits for the pod, and cloud providers limit that wait (docs/availability.md#rolling-updates). If empty, connections end within the
  # grace period.
  sessionGracePeriod: ""
  # -- How long a stopping server keeps accepting connections, so that load balancers can deregister it. This time can triple if clients keep arriving.
  # Part of the grace period.
  drainDelay: 5s
  # -- Seconds before the kubelet kills a stopping server. Must exceed gracePeriod. The chart uses sessionGracePeriod plus 15 s if that is longer.
  terminationGracePeriodSeconds: 75
  # -- How long a new server must be ready before a rolling update stops the next old one. Allow enough time for your load balancer to register it.
  minReadySeconds: 0
  ports:
    # -- The port for clients.
    proxy: 8000
    # -- The port for agents.
    upstream: 8001
    # -- The port for server-to-server traffic (UDP and TCP).
    gossip: 8002
    # -- The port for health checks, metrics and the status page.
    admin: 8003
  # -- Server port range. Each remote PicoEndpoint's Service uses one port. "" disables remote endpoints, PicoCustomers, and the status of
  # PicoWorkloadClusters. Never narrow the range: a Service whose port falls outside it is down until all servers are updated.
  servicePorts: 20000-29999
  # TLS termination: names of Secrets of type kubernetes.io/tls. Renewed certificates are reloaded without a restart.
  tls:
    # -- Enables TLS on the proxy port with this Secret.
    proxySecret: ""
    # -- The name that forward sidecars and helm test expect in the proxy certificate, such as pico.example.com.
    # Default: upstreamServerName if both ports have the same Secret, otherwise tests.serverName if set, or else the full name of the Service.
    proxyServerName: ""
    # -- Enables TLS on the upstream port with this Secret.
    upstreamSecret: ""
    # -- Let cert-manager issue and renew the upstream certificate, for upstreamServerName: {kind: ClusterIssuer, name: letsencrypt}. It writes upstreamSecret,
    # by default RELEASE-upstream-certificate. For a private issuer, also set injector.agent.serverCa (docs/production.md).
    upstreamIssuerRef: {}
    # -- The name that injected agents and helm test expect in the upstream certificate, such as agents.example.com. Default: the full name of the Service.
    upstreamServerName: ""
    # -- Enables TLS on the admin port with this Secret. For a PodMonitor or ServiceMonitor, it must also contain ca.crt.
    adminSecret: ""
    # -- The name that Prometheus and helm test expect in the admin certificate. Default: RELEASE-admin for Prometheus, RELEASE-admin.NAMESPACE.svc.DOMAIN for helm test.
    adminServerName: ""
  # Load balancers in front of the upstream port. Set these so that the status and logs show each agent's source address (docs/production.md#load-balancers).
  upstream:
    # -- CIDR ranges of your load balancers, as the servers see them. Their X-Forwarded-For header is trusted. Do not include pod addresses.
    trustedProxies: []
    # -- Expect a PROXY protocol header from those load balancers.
    proxyProtocol: false
  services:
    proxy:
      # -- NodePort and LoadBalancer publish the port, as an Ingress or a route does. That requires auth.clients, client certificates, or
      # proxy.allow-unauthenticated-from in server.config.
      type: ClusterIP
      port: 8000
      nodePort: null
      # -- The protocol that a gateway should use, such as https with a TLS Secret. Set kubernetes.io/h2c only if your gateway needs it for gRPC,
      # because it can break WebSockets: Traefik's Gateway then answers them with 500, and serves gRPC without it.
      appProtocol: null
      annotations: {}
      loadBalancerClass: null
      loadBalancerSourceRanges: []
      # -- Default: Local for a LoadBalancer, so that allowlists see the client's address. With Cluster, the default for a NodePort, they see a node's.
      externalTrafficPolicy: null
    upstream:
      type: ClusterIP
      port: 8001
      nodePort: null
      # -- The protocol that a gateway should use, such as kubernetes.io/ws.
      appProtocol: null
      annotations: {}
      loadBalancerClass: null
      loadBalancerSourceRanges: []
      # -- Default: Local for a LoadBalancer if agents need no credential, otherwise Cluster.
      externalTrafficPolicy: null
    admin:
      port: 8003
      annotations: {}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 2Gi}
  autoscaling:
    enabled: false
    minReplicas: 3
    maxReplicas: 10
    # -- Omit `replicas` in render-only installations (helm template, Argo CD). If false, it is set to minReplicas, because removing the field scales the
    # Deployment to 1.
    omitReplicas: false
    targetCPUUtilizationPercentage: 70
    # -- Additional metrics, in autoscaling/v2 format.
    metrics: []
    # -- Scale down slowly, because removing a server moves its tunnels to the others.
    behavior:
      scaleDown:
        stabilizationWindowSeconds: 300
        policies: [{type: Pods, value: 1, periodSeconds: 60}]
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
    # -- Alternative to maxUnavailable.
    minAvailable: null
    # -- IfHealthyBudget or AlwaysAllow.
    unhealthyPodEvictionPolicy: null
  # -- Spreads servers across Kubernetes nodes and zones where possible. Set [] to disable this, or provide your own constraints. The chart adds labelSelector
  # if missing, and matchLabelKeys to preserve the spread across rolling updates. A zone constraint disables the hostname constraint on nodes
  # without a zone label, so the default one is rendered as a preferred podAntiAffinity. To prevent that, set its labelSelector.
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  affinity: {}
  nodeSelector: {}
  # -- Servers are stateless, so a pod on a failed Kubernetes node is replaced after 30 seconds instead of five minutes. This also applies to replacement pods
  # scheduled on the failed node.
  tolerations:
    - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
    - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 30}
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  serviceAccount:
    create: true
    name: ""
    annotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# How servers find and trust each other.
cluster:
  # -- Discover servers through the Kubernetes API as well as the headless Service's DNS name. Servers then detect deleted pods immediately, and know their
  # zones. Either method works if the other is unavailable.
  kubernetesDiscovery: true
  # -- Evict a server's pod when its peers find its Kubernetes node unreachable, so that Services drop it in seconds instead of a minute. Respects the
  # podDisruptionBudget, and requires kubernetesDiscovery. The eviction permission cannot be limited to specific pods: it covers the release's whole namespace.
  evictUnreachable: true
  # -- The cluster's DNS domain.
  domain: cluster.local
  gossipKey:
    # -- An existing Secret with the gossip keys. By default, the chart creates RELEASE-gossip on install, keeps it across upgrades, and deletes it on
    # uninstall. In render-only installations (helm template, most GitOps tools), the controller creates the Secret. If such an installation has no
    # controller, you must provide the Secret.
    existingSecret: ""
    # -- The Secret's data keys to read. Each holds gossip keys (32 bytes in base64), one per line. The first key encrypts, and all keys decrypt.
    entries: [keys]

# Authentication. Each keysSecret names a Secret with token verification keys; the values below it select its data keys. Without a Secret, no token
# is required, except from agents when `serviceAccounts` is enabled or `issuers` is set.
auth:
  # Agents authenticate with their pods' ServiceAccount tokens (audience: injector.agent.tokenAudience), and need no Secret. So do the clients that a
  # PicoCustomer lists (audience: pico-clients.NAMESPACE.RELEASE).
  serviceAccounts:
    enabled: true
    # -- Who may register an endpoint that no PicoEndpoint claims. `open`: the first namespace that does. `prefix`: pods in namespace `shop` may register
    # only `shop` and IDs beginning with `shop-`.
    policy: open
  # -- Additional issuers of agent tokens, at most 999. Each change restarts the servers, so use a PicoWorkloadCluster for another cluster
  # (docs/workload-clusters.md). The verifying key identifies a token's issuer:
  #   - name: eu                        # a name for this issuer
  #     jwksUrl: https://eu.example.com/keys   # the issuer's own keys; the servers follow their rotation
  #     configMap: eu-keys              # (or secret) replaces jwksUrl with a copy (kubectl get --raw /openid/v1/jwks); only if keys never rotate, so not on EKS
  #     entry: jwks.json                # the data key to read
  #     issuer: https://eu.example.com  # the token's iss, if it should be verified
  #     audience: pico                  # default: injector.agent.tokenAudience
  #     namespaces: {shop: [orders, "shop-*"], "*": ["eu-*"]}   # for another cluster: what the ServiceAccounts of each namespace may register
  #     local: true                     # alternatively, for this cluster's ServiceAccounts: PicoEndpoints control access
  issuers: []
  agents:
    # -- The Secret with token verification keys for the upstream port. Also set secretEntries, publicKeyEntries or jwksEntry.
    keysSecret: ""
    # -- Data keys of keysSecret that hold shared secrets (HMAC).
    secretEntries: []
    # -- Data keys of keysSecret that hold public keys or certificates (PEM).
    publicKeyEntries: []
    # -- The data key of keysSecret that holds a JSON Web Key Set.
    jwksEntry: ""
    # -- Required issuer (iss), if set.
    issuer: ""
    # -- Required audience (aud), if set.
    audience: ""
    # -- If true, a token without the pico.endpoints claim permits no endpoints. If false, it permits every endpoint. If unset, only the tokens
    # of a jwks-url need the claim.
    requireEndpoints: null
    # -- Revoked tokens, by subject, jti or fingerprint (sha256:…). Revoking a token closes its connections without restarting the servers.
    revoked: []
  clients:
    # -- The Secret with token verification keys for the proxy port. Also set secretEntries, publicKeyEntries or jwksEntry.
    keysSecret: ""
    # -- Data keys of keysSecret that hold shared secrets (HMAC).
    secretEntries: []
    # -- Data keys of keysSecret that hold public keys or certificates (PEM).
    publicKeyEntries: []
    # -- The data key of keysSecret that holds a JSON Web Key Set.
    jwksEntry: ""
    # -- Required issuer (iss), if set.
    issuer: ""
    # -- Required audience (aud), if set.
    audience: ""
    # -- If true, a token without the pico.endpoints claim permits no endpoints. If false, it permits every endpoint. If unset, only the tokens
    # of a jwks-url need the claim.
    requireEndpoints: null
    # -- Revoked tokens (see auth.agents.revoked). Also accepts a client's ServiceAccount as NAMESPACE/NAME, which does not require keysSecret.
    revoked: []
  operators:
    # -- The Secret with token verification keys for the admin port. Also set secretEntries, publicKeyEntries or jwksEntry.
    # Without it, only kubectl port-forward and the ServiceAccounts of the release's namespace can read the status. Probes and /metrics stay open.
    keysSecret: ""
    # -- Data keys of keysSecret that hold shared secrets (HMAC).
    secretEntries: []
    # -- Data keys of keysSecret that hold public keys or certificates (PEM).
    publicKeyEntries: []
    # -- The data key of keysSecret that holds a JSON Web Key Set.
    jwksEntry: ""
    # -- Required issuer (iss), if set.
    issuer: ""
    # -- Required audience (aud), if set.
    audience: ""
    # -- Revoked tokens (see auth.agents.revoked).
    revoked: []

# The controller reconciles Pico's custom resources, and injects agents into annotated pods.
controller:
  enabled: true
  replicas: 2
  log:
    level: info
    format: json
  # -- Namespaces to watch for PicoEndpoints (all if empty). If set, the controller can read and modify workloads only in these namespaces.
  # Remote endpoints, customers and the status of PicoWorkloadClusters need the release's own namespace in the list.
  watchNamespaces: []
  # -- Annotate running pods, so that their agents follow the application's readiness and pick up changes within seconds. Requires permission to patch pods.
  # If false, agents register whether the application is ready or not, a change takes up to two minutes, and a serviceRef's access needs a rollout.
  refreshPods: true
  # -- Template for the URL in a PicoEndpoint's status, such as https://{endpoint}.example.com. By default, no URL is shown.
  urlTemplate: ""
  # -- Run agents for PicoEndpoints with a serviceRef. If false, the controller is not allowed to create Deployments or ServiceAccounts.
  serviceRefs: true
  # -- Probe each agent, so the Ready condition reflects whether it can serve requests. Also drain a deleted pod's agent on a hung node.
  checkAgents: true
  # -- Enable if the API server cannot reach pod addresses, as on EKS with an overlay CNI. The ports below must be free on the nodes, and the namespace must
  # allow privileged pods. An upgrade then stops one old controller before a new one is ready, so keep at least two replicas.
  hostNetwork: false
  ports:
    # -- The port of the injection webhook. The API server must be able to reach it.
    webhook: 8443
    # -- The port for health checks and metrics.
    admin: 8005
  resources:
    requests: {cpu: 20m, memory: 96Mi}
    limits: {memory: 256Mi}
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
    # -- Alternative to maxUnavailable.
    minAvailable: null
    # -- IfHealthyBudget or AlwaysAllow.
    unhealthyPodEvictionPolicy: null
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  affinity: {}
  nodeSelector: {}
  tolerations: []
  priorityClassName: ""
  podLabels: {}
  podAnnotations: {}
  serviceAccount:
    create: true
    name: ""
    annotations: {}
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# A Job that runs on helm uninstall, and deletes what the controller created: agents for Services, Services of remote endpoints, ConfigMaps, its Lease and its
# Secrets. Unless the injector is disabled, the running Job may delete such objects in all namespaces, even with controller.watchNamespaces. To avoid granting
# that permission, disable the Job and run `pico cleanup` yourself.
cleanup:
  enabled: true
  serviceAccount:
    create: true
    name: ""
    annotations: {}

# Sidecar injection.
injector:
  enabled: true
  # -- Label selector for the namespaces in which sidecars are injected. kube-system is always excluded.
  namespaceSelector: {}
  # -- How long the API server waits for the webhook.
  timeoutSeconds: 5
  # -- What happens to a pod that requests a sidecar while no controller is available. Fail: it is rejected, and its workload retries.
  # Ignore: it starts without one, and gets an Event later. If empty, Fail.
  # Pods without Pico's annotations, and Pico's own, are never rejected.
  failurePolicy: ""
  # -- Annotations for the MutatingWebhookConfiguration only (ci/aks-values.yaml).
  annotations: {}
  # -- `auto` or `native`. It has no effect, because agents are always injected as sidecar containers.
  sidecarMode: auto
  # -- Settings for agent sidecars and serviceRef agents. A pod's annotations override server, serverCa, config and resources (docs/sidecars.md).
  agent:
    # -- Where agents connect, such as wss://agents.example.com. Default: the upstream Service of this release.
    server: ""
    # -- The CA bundle that agents trust for a wss:// server: configmap/NAME or secret/NAME in each agent's namespace, with PEM certificates under ca.crt.
    # trust-manager can distribute it, and it can be created or changed later. If empty, agents use the system's CAs. Forward sidecars use the same bundle for
    # the proxy port, so include both CAs if they differ.
    serverCa: ""
    # -- The audience of the agents' ServiceAccount tokens.
    tokenAudience: pico
    # -- Default options of `pico agent` (docs/configuration.md), as a map: {http-proxy: "http://proxy.example.com:3128", log: {level: debug}}. Accepts the
    # options that annotations accept, except `server` and `endpoints`. For a private CA, use --set-file injector.agent.config.server-tls.ca=ca.pem.
    # server-tls applies only to agents using injector.agent.server; http-proxy is not used for this release's own Services. Forward sidecars use only `log`.
    # Anyone who can read a pod can read these values.
    config: {}
    # -- Node selector for the agents of PicoEndpoints with serviceRef.
    nodeSelector: {}
    # -- Tolerations for the agents of PicoEndpoints with serviceRef.
    tolerations: []
    # -- PriorityClass for the agents of PicoEndpoints with serviceRef. Everyone who may create a PicoEndpoint then gets pods with this priority.
    priorityClassName: ""
    # -- Additional labels for the pods of those agents. Labels that Pico or Kubernetes sets are refused.
    podLabels: {}
    # -- Additional annotations for the pods of those agents, such as {config.linkerd.io/skip-inbound-ports: "8004"}. Keys under pico.dev/ are refused.
    podAnnotations: {}
    # -- Requests and limits of CPU and memory. Other keys have no effect.
    resources:
      requests: {cpu: 10m, memory: 24Mi}
      limits: {memory: 128Mi}
  certificate:
    # -- `self`: the controller generates and rotates the certificate. `cert-manager`: cert-manager issues it. `given`: you provide a Secret of type
    # kubernetes.io/tls.
    source: self
    # -- If source is "given": the Secret with a certificate for the webhook Service's name.
    existingSecret: ""
    # -- If source is "given": the CA (PEM) that signed that certificate.
    caBundle: ""
    # -- For cert-manager: an existing issuer. By default, the release has its own CA.
    issuerRef: {}

# Pico's three CRDs. They are kept when the release is uninstalled. A later release with a different name can adopt them with
# helm install --take-ownership (Helm 3.17). For a second release in the same cluster, set `install` to false.
crd:
  install: true

# -- Role-based access control (docs/permissions.md).
rbac:
  # -- Create the roles and bindings that Pico needs.
  create: true
  # -- Extend the cluster's view, edit and admin roles to Pico's custom resources. Only admin may change PicoWorkloadClusters.
  aggregate: true

signUp:
  # -- ServiceAccounts of your application, each as {name, namespace}, which may then create and watch PicoCustomers. See docs/manage-customers.md#automate-sign-up.
  serviceAccounts: []
  # -- Also let these ServiceAccounts update and delete any PicoCustomer. They can then add themselves to any customer's clients.
  mayChange: false

ingress:
  # Client traffic.
  proxy:
    enabled: false
    className: ""
    annotations: {}
    # -- Usually one wildcard: *.example.com. Each host must be under `server.config.proxy.base-domain`, or in `server.config.own-hosts`.
    hosts: []
    tls: []
  # Agents (WebSocket).
  upstream:
    enabled: false
    className: ""
    annotations: {}
    hosts: []
    tls: []

gateway:
  # -- If true, routes set `timeouts.request: 0s` (no timeout). If null, the chart detects support for this field, which Gateway API 1.1 lacks.
  # Without crd.install, null means true.
  timeouts: null
  # Gateway API routes (HTTPRoute).
  proxy:
    enabled: false
    parentRefs: []
    hostnames: []
    annotations: {}
  upstream:
    enabled: false
    parentRefs: []
    hostnames: []
    annotations: {}

# Google's load balancers, behind an Ingress or a Gateway on GKE (ci/gke-private-values.yaml).
gke:
  # -- Point load balancer health checks at /ready on the admin port, with a BackendConfig per Ingress, or a HealthCheckPolicy and a GCPBackendPolicy per route.
  enabled: false
  # -- How long a response or a WebSocket may last. Google's default is 30 seconds.
  timeoutSeconds: 86400

networkPolicy:
  # -- Create ingress policies, including one per remote endpoint's Service. When you change this value, new connections to the servers can fail until the
  # controller has written or deleted every policy. To avoid that, temporarily apply a policy that allows all traffic to the servers.
  # Do the same when you change server.ports or controller.ports, because the policies allow only the new ports.
  # Network plugins have limits, such as about 20 customers' Services on EKS: see docs/production.md#network-policies.
  enabled: false
  # -- NetworkPolicy peers that may reach the proxy port. Must include the pods with the annotation pico.dev/forward. Empty: everyone.
  proxyFrom: []
  # -- NetworkPolicy peers that may reach the upstream port. Empty: everyone.
  upstreamFrom: []
  # -- NetworkPolicy peers that may reach the admin port. Empty: nobody outside the release's namespace. With controller.hostNetwork, remote endpoints need the
  # Kubernetes nodes' addresses here.
  adminFrom: []
  # -- NetworkPolicy peers that may reach the Service of a customer or remote endpoint that does not set "from". Empty: every pod in the cluster.
  remoteFrom: []
  egress:
    # -- Create egress policies for Pico's own pods, whether or not networkPolicy.enabled is set. They allow DNS, TCP ports 443 and 6443, the ports of URLs
    # in these values, and connections to each other and to agents (docs/production.md#default-deny-namespaces).
    enabled: false
    # -- Additional egress rules, with numeric ports. For an API server on another port: [{ports: [{port: 8443}]}].
    extra: []

monitoring:
  podMonitor:
    enabled: false
    # -- A PodMonitor for the agents in all watched namespaces. Defaults to podMonitor.enabled. Can also be used with serviceMonitor.
    agents: null
    interval: 30s
    # -- Labels that your Prometheus selects. By default, kube-prometheus-stack requires {release: NAME} (its Helm release name).
    labels: {}
    # -- Credentials for scraping the admin port if auth.operators requires a token, such as {credentials: {name: my-token, key: pico-token}}.
    authorization: {}
    relabelings: []
  serviceMonitor:
    enabled: false
    interval: 30s
    # -- Labels that your Prometheus selects. By default, kube-prometheus-stack requires {release: NAME} (its Helm release name).
    labels: {}
    # -- Credentials for scraping the admin port if auth.operators requires a token, such as {credentials: {name: my-token, key: pico-token}}.
    authorization: {}
    relabelings: []
  # -- Alerts (files/alerts.yaml), as a PrometheusRule.
  prometheusRule:
    enabled: false
    # -- Labels that your Prometheus selects. By default, kube-prometheus-stack requires {release: NAME} (its Helm release name).
    labels: {}
    # -- Where the alerts' runbook_url points: your copy of docs/, such as https://docs.example.com/pico/, or the page itself, such as
    # https://docs.example.com/pico/runbook.html. If empty, alerts have no link.
    runbookBase: ""
    # -- Names of alerts to omit, such as [PicoFleetOffline].
    disabled: []
  # -- Inhibition rules, as an AlertmanagerConfig, so that one cause sends one notification.
  alertmanagerConfig:
    enabled: false
    # -- Labels that your Alertmanager's alertmanagerConfigSelector selects.
    labels: {}
  # -- Dashboards (files/dashboards), as ConfigMaps that Grafana's sidecar finds by a label.
  dashboards:
    enabled: false
    labels: {grafana_dashboard: "1"}
    # -- Annotations for the ConfigMaps, such as {grafana_folder: Pico}.
    annotations: {}

# helm test sends a request end to end, and checks the servers' status. With server.enabled: false, it checks that injector.agent.server accepts this
# cluster's tokens. In that case, it uses the agents' TLS settings, and only tests.enabled and tests.agentTokenSecret apply.
tests:
  enabled: true
  # -- A Secret in the release's namespace with an agent token under the key pico-token. By default, the test uses its ServiceAccount token.
  agentTokenSecret: ""
  # -- A Secret with a client token under the key pico-token. Needed if auth.clients requires tokens.
  clientTokenSecret: ""
  # -- A Secret with an operator token under the key pico-token. Needed if auth.operators requires tokens.
  operatorTokenSecret: ""
  # -- The CA bundle that the test trusts for TLS. Defaults to injector.agent.serverCa (same format), and then to server-tls.ca in injector.agent.config.
  ca: ""
  # -- The name that the test expects in the proxy and upstream certificates.
  # Default: server.tls.proxyServerName and upstreamServerName, otherwise the full name of each Service.
  serverName: ""
