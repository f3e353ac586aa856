# Every value of the chart, with its default. `helm show values charts/pico` prints this file.

# -- For `condition: pico.enabled` in an umbrella chart. It switches nothing off by itself.
enabled: true
# -- Replaces the chart's name in the names of all objects.
nameOverride: ""
# -- The whole prefix of all objects' names.
fullnameOverride: ""
# -- Labels and annotations for every object.
commonLabels: {}
commonAnnotations: {}
# -- When the clean-up Job and the test pods are rendered. auto: only when Helm talks to a cluster, so that the output of helm template can be applied as it is.
# always: for tools that only render but understand Helm's hooks, such as Argo CD.
hooks: auto
# -- PreferDualStack or RequireDualStack gives the Services, those of your customers too, an IPv4 and an IPv6 address. SingleStack takes the second one back.
# Empty: Kubernetes gives a new Service one address, and those that exist keep their policy.
# If the cluster refuses the policy, each resource says AdmissionRefused, and its Service stays as it is.
ipFamilyPolicy: ""

# -- false leaves runAsUser, runAsGroup and fsGroup to the platform, as OpenShift requires.
fixedIds: true
# -- The security contexts of Pico's pods and containers, on top of the restricted Pod Security Standard. securityContext.runAsUser is also the agents' user.
podSecurityContext: {runAsUser: 1654, runAsGroup: 1654, fsGroup: 1654}
securityContext: {runAsUser: 1654, runAsGroup: 1654}

images:
  # -- Put before every repository, such as registry.example.com/team.
  registry: ""
  # -- Secrets of the release's namespace for pulling, as a list of names. They are for Pico's own pods.
  pullSecrets: []
  # -- The same for agents: Secrets of those names in each agent's namespace. The injector adds them to a pod's own.
  agentPullSecrets: []
  # -- Copy those Secrets from the release's namespace to every namespace with an agent. Whoever can create a pod there can then read them.
  copyAgentPullSecrets: false
  server:
    repository: pico-server
    # -- Default: the chart's appVersion.
    tag: ""
    # -- sha256:…; takes precedence over the tag.
    digest: ""
    pullPolicy: IfNotPresent
  agent:
    repository: pico-agent
    tag: ""
    digest: ""
    pullPolicy: IfNotPresent

# The servers: clients send requests to them, agents hold tunnels to them.
server:
  # -- How many servers. Not used while the autoscaler is on.
  replicas: 3
  # -- Options of `pico server` (docs/configuration.md), by level: {proxy: {base-domain: example.com}}. What the chart sets itself is merged over them.
  # If an option opens another port, create a Service for it yourself.
  config: {}
  log:
    level: info
    format: json
  # -- How long requests and streams in flight may take to finish when a server stops.
  gracePeriod: 60s
  # -- How long an old server lingers for TCP connections, WebSockets and downloads that are in use, such as 5m; at most 24h. A roll is no slower for it, but
  # the drain of a node waits for the pod, and clouds limit that (docs/rolls.md). Empty: sessions end within the grace period.
  sessionGracePeriod: ""
  # -- How long a stopping server still accepts connections, until load balancers have noticed; up to three times as long while clients still come. Part of the grace period.
  drainDelay: 5s
  # -- What the kubelet waits before it kills: more than the grace period, in seconds. It waits for sessionGracePeriod plus 15 s if that is longer.
  terminationGracePeriodSeconds: 75
  # -- How long a new server must be ready before a roll stops the next old one. Give a load balancer that long to start using it.
  minReadySeconds: 0
  ports:
    proxy: 8000
    upstream: 8001
    gossip: 8002
    admin: 8003
  # -- The servers' ports for the Services of remote PicoEndpoints, one for each. "" switches remote endpoints and PicoCustomers off.
  # A Service whose port falls out of a new range is down until all servers have that range, so only widen it.
  servicePorts: 20000-29999
  # TLS on the ports: names of Secrets of type kubernetes.io/tls. A renewed Secret is taken up without a restart.
  tls:
    proxySecret: ""
    # -- The name that the sidecars of pico.dev/forward and helm test expect in the proxy certificate, such as pico.example.com.
    # Default: upstreamServerName if both ports have the same Secret, else tests.serverName, else the full name of the Service.
    proxyServerName: ""
    upstreamSecret: ""
    # -- Let cert-manager issue and renew the upstream certificate, for upstreamServerName: {kind: ClusterIssuer, name: letsencrypt}. It writes upstreamSecret,
    # by default RELEASE-upstream-certificate. For a private issuer, also set injector.agent.serverCa (docs/kubernetes.md).
    upstreamIssuerRef: {}
    # -- The name that injected agents and helm test expect in the upstream certificate, such as agents.example.com. Default: the full name of the Service.
    upstreamServerName: ""
    adminSecret: ""
    # -- The name that Prometheus and helm test expect in the admin certificate. Default: RELEASE-admin for Prometheus, RELEASE-admin.NAMESPACE.svc.DOMAIN for helm test.
    adminServerName: ""
  # What stands in front of the upstream port, so that the status and the logs show an agent's own address (docs/tcp-balancer.md).
  upstream:
    # -- The networks of your balancers, as the servers see them. Their X-Forwarded-For header is believed. Leave out the addresses of pods.
    trustedProxies: []
    # -- Those balancers begin each connection with a PROXY protocol header.
    proxyProtocol: false
  services:
    proxy:
      type: ClusterIP
      port: 8000
      nodePort: null
      # -- What a gateway in front should speak, such as kubernetes.io/h2c where the route carries gRPC, or https with a TLS Secret.
      appProtocol: null
      annotations: {}
      loadBalancerClass: null
      loadBalancerSourceRanges: []
      externalTrafficPolicy: null
    upstream:
      type: ClusterIP
      port: 8001
      nodePort: null
      # -- Such as kubernetes.io/ws.
      appProtocol: null
      annotations: {}
      loadBalancerClass: null
      loadBalancerSourceRanges: []
      externalTrafficPolicy: null
    admin:
      port: 8003
      annotations: {}
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 1Gi}
  autoscaling:
    enabled: false
    minReplicas: 3
    maxReplicas: 10
    # -- Where Helm only renders, the Deployment gets minReplicas as its replicas, because removing the field means 1. true leaves the field out.
    omitReplicas: false
    targetCPUUtilizationPercentage: 70
    # -- More metrics, as in autoscaling/v2.
    metrics: []
    # -- Scale in slowly: every server that leaves moves its tunnels.
    behavior:
      scaleDown:
        stabilizationWindowSeconds: 300
        policies: [{type: Pods, value: 1, periodSeconds: 60}]
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
    # -- Instead of maxUnavailable.
    minAvailable: null
    # -- IfHealthyBudget or AlwaysAllow; rendered from Kubernetes 1.27 on.
    unhealthyPodEvictionPolicy: null
  # -- Spread over nodes and zones as far as that goes. [] switches it off; or give constraints of your own (a missing labelSelector is filled in, and
  # from Kubernetes 1.27 on, so that a roll ends spread, matchLabelKeys). On nodes without a zone label, the first constraint would switch the second off.
  # So it becomes a preferred podAntiAffinity, unless you give it a labelSelector.
  topologySpreadConstraints:
    - {maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: ScheduleAnyway}
    - {maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway}
  affinity: {}
  nodeSelector: {}
  # -- A server keeps nothing, so one on a node that Kubernetes holds to be dead is replaced after half a minute instead of five.
  # That also moves a replacement that Kubernetes has scheduled on the dead node.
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
  # -- By the Kubernetes API beside the headless Service's DNS name: a deleted pod is a dead node at once, and zones are known. Each works alone when the other is missing.
  kubernetesDiscovery: true
  # -- Evict a server's pod when the others find its machine dead, within the podDisruptionBudget: Services then send nobody there after seconds instead of a minute.
  # Needs kubernetesDiscovery. The right to evict cannot be narrowed to some pods: it is for all of the release's namespace.
  evictUnreachable: true
  # -- The domain of cluster-internal names.
  domain: cluster.local
  gossipKey:
    # -- A Secret of your own with the gossip's keys. Without it the chart makes one, RELEASE-gossip, at the first install, keeps it over upgrades, and removes it when
    # the release goes. Where Helm only renders (helm template, most GitOps tools) the controller makes it. A rendered release without a controller
    # needs a Secret of your own.
    existingSecret: ""
    # -- Its entries, each with keys (32 bytes in base64), one a line. The first key encrypts, all decrypt.
    entries: [keys]

# Who may connect: names of Secrets with keys that verify tokens, and which of their entries are what. Without a Secret, no token is asked for (of agents: without ServiceAccounts and
# issuers too).
auth:
  # Agents are known by the tokens of their pods' ServiceAccounts (audience: injector.agent.tokenAudience), without any Secret.
  # So are the clients that a customer's record lists (audience: pico-clients.NAMESPACE.RELEASE).
  serviceAccounts:
    enabled: true
    # -- Who may register an endpoint that no PicoEndpoint claims. open: everyone. prefix: pods of the namespace shop what is called shop or begins with shop-.
    policy: open
  # -- Further issuers of agents' tokens, such as other clusters; a token is its issuer's whose key verifies it:
  #   - name: eu                        # what it is called here
  #     jwksUrl: https://eu.example.com/keys   # the issuer's own keys; the servers follow their rotation
  #     configMap: eu-keys              # instead, or secret: a copy (kubectl get --raw /openid/v1/jwks), only where keys never rotate: not on EKS
  #     entry: jwks.json                # which entry of it
  #     issuer: https://eu.example.com  # the token's iss, if it is to be judged
  #     audience: pico                  # default: injector.agent.tokenAudience
  #     namespaces: {shop: [orders, "shop-*"], "*": ["eu-*"]}   # of another cluster: what the ServiceAccounts of each namespace may register
  #     local: true                     # or: these are ServiceAccounts of this cluster, and PicoEndpoints decide
  issuers: []
  agents:
    keysSecret: ""
    secretEntries: []
    publicKeyEntries: []
    jwksEntry: ""
    issuer: ""
    audience: ""
    # -- A token without the claim pico.endpoints permits nothing instead of everything.
    requireEndpoints: false
    # -- Tokens that no longer count, each by its subject, jti or fingerprint (sha256:…). A new entry ends what is open, and restarts no server.
    revoked: []
  clients:
    keysSecret: ""
    secretEntries: []
    publicKeyEntries: []
    jwksEntry: ""
    issuer: ""
    audience: ""
    requireEndpoints: false
    # -- As for agents. It also takes a client's ServiceAccount, as NAMESPACE/NAME, and needs no keysSecret for that.
    revoked: []
  operators:
    keysSecret: ""
    secretEntries: []
    publicKeyEntries: []
    jwksEntry: ""
    issuer: ""
    audience: ""
    revoked: []

# The controller reconciles PicoEndpoints and PicoCustomers, and injects agents into annotated pods.
controller:
  enabled: true
  replicas: 2
  log:
    level: info
    format: json
  # -- Namespaces whose PicoEndpoints are served. Empty: all. With a list, it may read and change workloads only in those.
  # Remote endpoints and customers need the release's own namespace in the list.
  watchNamespaces: []
  # -- Annotate running pods, so that their agents follow the application's readiness, and take a changed configuration within seconds. It needs to patch pods.
  # With false, agents register whether the application is ready or not, and a change takes up to two minutes.
  refreshPods: true
  # -- What endpoints' URLs look like in a PicoEndpoint's status, such as https://{endpoint}.example.com. Default: none is shown.
  urlTemplate: ""
  # -- Run agents for PicoEndpoints with a serviceRef. With false, the controller may not create Deployments or ServiceAccounts.
  serviceRefs: true
  # -- Ask agents at their own port whether a request would be answered, for the condition Ready.
  checkAgents: true
  # -- For an API server that cannot reach pod addresses, as on EKS with an overlay CNI. The ports below must be free on the nodes, and the namespace must allow
  # privileged pods.
  hostNetwork: false
  ports:
    webhook: 8443
    admin: 8005
  resources:
    requests: {cpu: 20m, memory: 96Mi}
    limits: {memory: 256Mi}
  podDisruptionBudget:
    enabled: true
    maxUnavailable: 1
    # -- Instead of maxUnavailable.
    minAvailable: null
    # -- IfHealthyBudget or AlwaysAllow; rendered from Kubernetes 1.27 on.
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

# What helm uninstall does last: remove what the controller has made (agents of Services, Services of remote endpoints, ConfigMaps, its Lease, its Secrets).
# While it runs, the Job may delete such objects in all namespaces, also with controller.watchNamespaces, unless the injector is off. If that is too much, set
# enabled to false and run pico cleanup yourself.
cleanup:
  enabled: true
  serviceAccount:
    create: true
    name: ""
    annotations: {}

# The agent sidecar.
injector:
  enabled: true
  # -- Namespaces whose pods are looked at, as a label selector, beside the fixed exclusion of kube-system.
  namespaceSelector: {}
  timeoutSeconds: 5
  # -- What happens to a pod that asks for a sidecar while no controller answers. Ignore: it starts without one, and gets an Event later.
  # Fail: it is refused, and its workload tries again. Pods that ask for none, and Pico's own, are never refused. Fail needs Kubernetes 1.28.
  # It also refuses the pods of a second release, unless namespaceSelector or controller.watchNamespaces leaves their namespaces out.
  # For Fail with helm template, pass your cluster's --kube-version.
  failurePolicy: Ignore
  # -- Annotations of the MutatingWebhookConfiguration alone (ci/aks-values.yaml).
  annotations: {}
  # -- auto: native sidecars if the API server and all kubelets are 1.29 or later. native: if the API server is. container: plain containers.
  sidecarMode: auto
  # -- The injected container. An annotation of the pod can override every value except tokenAudience (docs/sidecars.md).
  agent:
    # -- Where agents connect. Default: the upstream Service of this release.
    server: ""
    # -- Whom agents trust for a wss:// server: configmap/NAME or secret/NAME, of the namespace of each agent, with the authorities (PEM) under ca.crt; trust-manager
    # can put one into every namespace. It may come later, and change. Empty: the system's authorities.
    # The sidecars of pico.dev/forward trust the same for the proxy port. If the two certificates have different authorities, put both into it.
    serverCa: ""
    # -- The audience of the ServiceAccount tokens that agents show.
    tokenAudience: pico
    resources:
      requests: {cpu: 10m, memory: 24Mi}
      limits: {memory: 128Mi}
  certificate:
    # -- self: made and rotated by the controller. cert-manager: by a Certificate of cert-manager. given: a Secret of type kubernetes.io/tls of your own.
    source: self
    # -- given: the Secret, valid for the webhook Service's name, and the authority (PEM) that signed it.
    existingSecret: ""
    caBundle: ""
    # -- cert-manager: an issuer of your own. Default: an authority of this release.
    issuerRef: {}

# The definitions of PicoEndpoint and PicoCustomer. They are kept when the release is uninstalled. A later release with another name adopts them by
# helm install --take-ownership (Helm 3.17). A second release beside the first sets install to false.
crd:
  install: true

# -- Roles that let the cluster's view, edit and admin roles read and write PicoEndpoints and PicoCustomers.
rbac:
  create: true
  aggregate: true

signUp:
  # -- ServiceAccounts of your application, each as {name, namespace}, which may then create and watch PicoCustomers. See docs/sign-up.md.
  serviceAccounts: []
  # -- They may also change and delete every PicoCustomer, and so name themselves among the clients of any.
  mayChange: false

ingress:
  # Requests of clients.
  proxy:
    enabled: false
    className: ""
    annotations: {}
    # -- Usually one wildcard: *.example.com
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
  # -- Whether routes switch the request time-out off. Gateway API 1.1 lacks that field. null: yes, unless Helm finds that the cluster lacks it (needs crd.install).
  timeouts: null
  # Routes of the Gateway API (HTTPRoute).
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
  # -- Tells them to check /ready on the admin port: by a BackendConfig for each Ingress, by a HealthCheckPolicy and a GCPBackendPolicy for each route.
  enabled: false
  # -- How long a response or a WebSocket may last. Google's default is 30.
  timeoutSeconds: 86400

networkPolicy:
  # -- Each Service of a remote endpoint has a policy of its own. When you switch this on or off, new connections to the servers can fail until the controller has
  # written or deleted them all. To avoid that, apply a policy that admits everything to the servers for the time of the switch.
  # Do the same when you change server.ports or controller.ports, because the policies admit only the new numbers.
  # Network plugins have limits, such as about 20 customers' Services on EKS: see docs/kubernetes.md#network-policies.
  enabled: false
  # -- Who may reach each port, as NetworkPolicy peers. Empty: everybody for proxy and upstream, nobody outside the release's namespace for admin.
  # proxyFrom must admit the pods that have the annotation pico.dev/forward.
  # With controller.hostNetwork, remote endpoints need the nodes' addresses in adminFrom.
  proxyFrom: []
  upstreamFrom: []
  adminFrom: []
  # -- Who may reach the Service of a customer or remote endpoint that has no from of its own, as NetworkPolicy peers. Empty: every pod of the cluster.
  remoteFrom: []

monitoring:
  podMonitor:
    enabled: false
    # -- A PodMonitor for the agents in all watched namespaces. null: as enabled. true also works beside serviceMonitor.
    agents: null
    interval: 30s
    labels: {}
    # -- How the servers' admin port is asked where auth.operators wants a token, such as {credentials: {name: my-token, key: pico-token}}.
    authorization: {}
    relabelings: []
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
    # -- How the servers' admin port is asked where auth.operators wants a token, such as {credentials: {name: my-token, key: pico-token}}.
    authorization: {}
    relabelings: []
  # -- Alerts (files/alerts.yaml), as a PrometheusRule.
  prometheusRule:
    enabled: false
    labels: {}
    # -- Where docs/ can be read, such as https://docs.example.com/pico/: what the alerts' runbook_url begins with.
    runbookBase: ""
  # -- Dashboards (files/dashboards), as ConfigMaps that Grafana's sidecar finds by a label.
  dashboards:
    enabled: false
    labels: {grafana_dashboard: "1"}
    # -- Such as {grafana_folder: Pico}.
    annotations: {}

# helm test: a request the whole way, and the servers' status.
tests:
  enabled: true
  # -- Secrets of the release's namespace with a credential under pico-token. agent: instead of a token of the test's ServiceAccount; client and operator: where
  # auth.clients and auth.operators ask for one.
  agentTokenSecret: ""
  clientTokenSecret: ""
  operatorTokenSecret: ""
  # -- Whom the test trusts where the ports have TLS, as injector.agent.serverCa, which is the default.
  ca: ""
  # -- The name that the test expects in the certificates of the proxy and upstream ports.
  # Default: server.tls.proxyServerName and upstreamServerName, else the full name of each Service.
  serverName: ""
