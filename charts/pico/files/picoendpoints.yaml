# The one source of the resource's schema, and of its fields in docs/configuration.md.
# What it says is checked again by the controller (PicoEndpointRules), for resources that are older than a rule.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: picoendpoints.pico.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
  labels:
    app.kubernetes.io/part-of: pico
spec:
  group: pico.dev
  scope: Namespaced
  names:
    kind: PicoEndpoint
    listKind: PicoEndpointList
    plural: picoendpoints
    singular: picoendpoint
    shortNames: [pep]
    categories: [all, pico]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Endpoint
          type: string
          description: The endpoint ID that clients send traffic to.
          jsonPath: .spec.endpointId
        - name: Protocol
          type: string
          jsonPath: .spec.protocol
        - name: Agents
          type: string
          description: Ready agents out of all live agents.
          jsonPath: .status.agents
        - name: Ready
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].status
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Connected
          type: string
          description: Whether a remote endpoint has a registered agent.
          jsonPath: .status.conditions[?(@.type=="Connected")].status
        - name: Since
          type: date
          description: Time since the endpoint connected or disconnected.
          jsonPath: .status.conditions[?(@.type=="Connected")].lastTransitionTime
        # A column of the type date cannot show the future.
        - name: Token-Expires
          type: string
          jsonPath: .status.tokenExpires
        - name: Address
          type: string
          priority: 1
          jsonPath: .status.address
        - name: URL
          type: string
          priority: 1
          jsonPath: .status.url
        - name: Service
          type: string
          priority: 1
          jsonPath: .spec.serviceRef.name
        - name: Accepted
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Accepted")].status
        - name: Programmed
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Programmed")].status
        - name: Reason
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Ready")].message
      schema:
        openAPIV3Schema:
          description: >-
            Exposes a service in this namespace under an endpoint ID: either a port of pods that have the agent sidecar (selector and port), or a Service
            (serviceRef), for which the controller runs an agent. If `remote` is set, it exposes a service in another network as a Service in this cluster.
          type: object
          required: [spec]
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              required: [endpointId]
              # Refuses a blank access, which CEL takes for an absent one. The second schema decides, and the first puts the field and an example into the error.
              anyOf:
                - properties: {access: {enum: [{token: true}]}}
                - not: {required: [access], properties: {access: {maxProperties: 0}}}
              x-kubernetes-validations:
                - rule: has(self.remote) || has(self.selector) != has(self.serviceRef)
                  message: specify exactly one of 'selector' (together with 'port'), 'serviceRef', or 'remote'
                - rule: "!has(self.remote) || !(has(self.selector) || has(self.serviceRef) || has(self.tls) || has(self.healthCheck))"
                  message: selector, serviceRef, tls and healthCheck apply only to agents in this cluster; omit them when 'remote' is set
                - rule: has(self.remote) || !has(self.service)
                  message: the 'service' field requires 'remote'; use 'serviceRef' for an existing Service
                - rule: has(self.selector) == has(self.port)
                  message: selector and port must be set together; for a Service, use serviceRef.port
                - rule: has(self.serviceRef) || !(has(self.server) || has(self.tokenSecretRef) || has(self.replicas))
                  message: server, tokenSecretRef and replicas require serviceRef; for pods with a sidecar, use annotations instead
                - rule: "!has(self.tls) || self.protocol in ['HTTPS', 'H2']"
                  message: tls requires protocol HTTPS or H2
                - rule: has(self.serviceRef) || !has(self.tls) || !has(self.tls.caCertificateRefs)
                  message: tls.caCertificateRefs requires serviceRef; a sidecar reaches its application inside the pod, where verification protects nothing
                - rule: "!(self.protocol in ['TCP', 'H2C', 'H2']) || !has(self.healthCheck) || !has(self.healthCheck.path)"
                  message: healthCheck.path requires HTTP or HTTPS; omit it to use a TCP check
                - rule: >-
                    self.protocol != 'TCP' || !(has(self.hostHeader) || has(self.origin) || has(self.forwarded) || has(self.responseTimeout)
                    || has(self.sessionPersistence) && self.sessionPersistence.type != 'Address')
                  message: hostHeader, origin, forwarded, responseTimeout and sessionPersistence of type Cookie or Header apply only to HTTP, not TCP
                - rule: "!has(self.sessionPersistence) || self.sessionPersistence.type != 'Header' || has(self.sessionPersistence.sessionName)"
                  message: sessionPersistence of type Header requires the header name in sessionName
                - rule: "!has(self.access) || !has(self.access.clients) || !(has(self.remote) || has(self.server) || has(self.tokenSecretRef))"
                  message: access.clients reach only agents with a ServiceAccount of this namespace; omit remote, server and tokenSecretRef
              properties:
                endpointId:
                  description: >-
                    The endpoint's ID, unique across the Pico installation. An ID that a PicoCustomer claims is available only to a remote resource.
                    If several resources name the same ID, a remote resource takes precedence, then the namespace that registered the ID first,
                    and then the earliest valid claim.
                    In a workload cluster, it can begin with `$(CLUSTER_NAME)-`, which stands for the chart's clusterName and a hyphen.
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^(\$\(CLUSTER_NAME\)-)?[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                protocol:
                  description: >-
                    The service's protocol: HTTP (HTTP/1.1, WebSocket), H2C (HTTP/2 without TLS, gRPC), HTTPS (HTTP/1.1 with TLS from agent to service),
                    H2 (HTTP/2 with TLS), or TCP.
                  type: string
                  enum: [HTTP, H2C, HTTPS, H2, TCP]
                  default: HTTP
                selector:
                  description: >-
                    Selects the pods in this namespace that serve the endpoint. They need the agent sidecar, which the label or annotation pico.dev/inject adds
                    at pod creation.
                  type: object
                  minProperties: 1
                  properties:
                    matchLabels:
                      type: object
                      maxProperties: 32
                      additionalProperties:
                        type: string
                        maxLength: 63
                    matchExpressions:
                      type: array
                      maxItems: 32
                      items:
                        type: object
                        required: [key, operator]
                        properties:
                          key:
                            type: string
                            minLength: 1
                            maxLength: 317
                          operator:
                            type: string
                            enum: [In, NotIn, Exists, DoesNotExist]
                          values:
                            type: array
                            maxItems: 64
                            items:
                              type: string
                              maxLength: 63
                port:
                  description: "The port that the pods listen on. Requires `selector`."
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 65535
                serviceRef:
                  description: A Service in this namespace. The controller runs the agents for it.
                  type: object
                  required: [name, port]
                  properties:
                    name:
                      description: The Service's name.
                      type: string
                      minLength: 1
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    port:
                      description: The Service port's number or name.
                      x-kubernetes-int-or-string: true
                      x-kubernetes-validations:
                        - rule: "type(self) == int ? self >= 1 && self <= 65535 : self != ''"
                          message: must be a port number (1 to 65535) or port name of the Service
                remote:
                  description: "Set `remote: {}` if agents outside the cluster serve the endpoint. Their token must list the exact endpoint ID.
                    Allowed only in Pico's namespace."
                  type: object
                service:
                  description: "Requires `remote`. The controller creates a Service, named after this resource, that routes to the endpoint."
                  type: object
                  required: [port]
                  properties:
                    port:
                      description: The port that clients connect to.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 65535
                    from:
                      description: >-
                        NetworkPolicy peers that may connect to the Service. This does not restrict the proxy port.
                        Requires networkPolicy.enabled in the chart. Defaults to the chart's networkPolicy.remoteFrom, or every pod if that is empty.
                      type: array
                      minItems: 1
                      maxItems: 64
                      items:
                        type: object
                        minProperties: 1
                        properties:
                          namespaceSelector:
                            description: Selects namespaces by label. If omitted, podSelector applies to Pico's own namespace.
                            type: object
                            properties:
                              matchLabels:
                                type: object
                                maxProperties: 32
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                maxItems: 32
                                items:
                                  type: object
                                  required: [key, operator]
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                    operator:
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      type: array
                                      maxItems: 64
                                      items:
                                        type: string
                                        maxLength: 63
                          podSelector:
                            description: Selects pods by label.
                            type: object
                            properties:
                              matchLabels:
                                type: object
                                maxProperties: 32
                                additionalProperties:
                                  type: string
                                  maxLength: 63
                              matchExpressions:
                                type: array
                                maxItems: 32
                                items:
                                  type: object
                                  required: [key, operator]
                                  properties:
                                    key:
                                      type: string
                                      minLength: 1
                                      maxLength: 317
                                    operator:
                                      type: string
                                      enum: [In, NotIn, Exists, DoesNotExist]
                                    values:
                                      type: array
                                      maxItems: 64
                                      items:
                                        type: string
                                        maxLength: 63
                          ipBlock:
                            description: A CIDR range, such as 10.0.0.0/8.
                            type: object
                            required: [cidr]
                            properties:
                              cidr:
                                type: string
                                maxLength: 49
                              except:
                                type: array
                                maxItems: 64
                                items:
                                  type: string
                                  maxLength: 49
                tls:
                  description: TLS verification settings for an HTTPS or H2 service.
                  type: object
                  x-kubernetes-validations:
                    - rule: "!has(self.caCertificateRefs) || !has(self.insecureSkipVerify) || !self.insecureSkipVerify"
                      message: caCertificateRefs cannot be used with insecureSkipVerify; remove one of them
                  properties:
                    caCertificateRefs:
                      description: >-
                        With serviceRef: one ConfigMap or Secret in this namespace, whose key ca.crt has the CA certificates (PEM) that the agents trust
                        instead of the public CAs. The agents get no other key, and need no restart when it changes.
                      type: array
                      minItems: 1
                      maxItems: 1
                      items:
                        type: object
                        required: [kind, name]
                        properties:
                          group:
                            description: The object's API group, which is empty for both kinds.
                            type: string
                            maxLength: 0
                          kind:
                            description: The object's kind.
                            type: string
                            enum: [ConfigMap, Secret]
                          name:
                            description: The object's name.
                            type: string
                            minLength: 1
                            maxLength: 253
                            pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
                    serverName:
                      description: The name for SNI and certificate verification. Defaults to the host that the agent connects to.
                      type: string
                      minLength: 1
                      maxLength: 253
                    insecureSkipVerify:
                      description: Skip certificate verification.
                      type: boolean
                healthCheck:
                  description: If set, the agent checks the service, and withdraws the endpoint while it is unhealthy.
                  type: object
                  properties:
                    path:
                      description: An HTTP path that must respond to GET with 2xx; a redirect counts as a failure. If omitted, a TCP check is used.
                      type: string
                      maxLength: 1000
                      pattern: ^/[!-~]*$
                    interval:
                      description: Time between checks, such as 10s or 1m30s; from 100ms to 24h. Default 10s.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([1-9][0-9]{2,6}ms|[1-9][0-9]{0,3}([.][0-9]+)?s([0-9]{1,3}ms)?|[1-9][0-9]{0,2}([.][0-9]+)?m([0-5]?[0-9]s)?|([1-9]|1[0-9]|2[0-3])([.][0-9]+h|h([0-5]?[0-9]m)?([0-5]?[0-9]s)?)|0[.][1-9][0-9]*[smhd]|24h|1d)$')
                          message: must be a duration from 100ms to 24h, such as 10s or 1m30s
                    timeout:
                      description: How long a check may take. Default 2s.
                      type: string
                      maxLength: 32
                      x-kubernetes-validations:
                        - rule: self.matches('^([1-9][0-9]{2,6}ms|[1-9][0-9]{0,3}([.][0-9]+)?s([0-9]{1,3}ms)?|[1-9][0-9]{0,2}([.][0-9]+)?m([0-5]?[0-9]s)?|([1-9]|1[0-9]|2[0-3])([.][0-9]+h|h([0-5]?[0-9]m)?([0-5]?[0-9]s)?)|0[.][1-9][0-9]*[smhd]|24h|1d)$')
                          message: must be a duration from 100ms to 24h, such as 10s or 1m30s
                    healthyThreshold:
                      description: Consecutive successful checks before the service is healthy again. Default 1.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                    unhealthyThreshold:
                      description: Consecutive failed checks before the service is unhealthy. Default 3.
                      type: integer
                      format: int32
                      minimum: 1
                      maximum: 100
                hostHeader:
                  description: >-
                    Overrides the Host header sent to the service, such as localhost:5173.
                    The value "local" uses the address that the agent connects to, and also sets `origin`.
                    That address is localhost:PORT for pods, and SERVICE.NAMESPACE.svc:PORT for a Service.
                  type: string
                  maxLength: 260
                  pattern: '^[-A-Za-z0-9._:\[\]]+$'
                origin:
                  description: Overrides the Origin header of requests from the endpoint's own pages. Use "local" or a URL such as http://localhost:5173.
                  type: string
                  maxLength: 270
                  pattern: '^(local|https?://[-A-Za-z0-9._:\[\]]+/?)$'
                forwarded:
                  description: >-
                    If set to "address", the service gets X-Forwarded-For, but no forwarded host, port or protocol.
                    Use it if the application compares those values with an overridden Host or Origin.
                  type: string
                  enum: [address]
                sessionPersistence:
                  description: >-
                    Session affinity (sticky sessions) routes a client's requests to the same agent. Use it with `selector`. With serviceRef, the Service still
                    chooses the pod.
                  type: object
                  properties:
                    type:
                      description: Identifies sessions by `Cookie` (set by Pico), `Header` (the service's session ID) or `Address` (the client's IP).
                      type: string
                      enum: [Cookie, Header, Address]
                      default: Cookie
                    sessionName:
                      description: The name of the cookie (default pico-ENDPOINT), or of the header, such as mcp-session-id.
                      type: string
                      maxLength: 128
                      pattern: ^[-A-Za-z0-9_.]+$
                responseTimeout:
                  description: How long the service may take to begin a response, such as 5m; up to 24h, or 0s for no limit.
                  type: string
                  maxLength: 32
                  x-kubernetes-validations:
                    # CEL's durations have no days.
                    - rule: >-
                        self.matches('^(0|([0-9]+([.][0-9]+)?(d|h|m|s|ms))+)$')
                        && (self.contains('d') ? !self.matches('^0*([2-9]|[1-9][0-9]+)[.0-9]*d') : duration(self) <= duration('24h'))
                      message: must be a duration up to 24h, such as 5m, or 0s for no limit
                idleTimeout:
                  description: How long a body, an upgraded connection or a TCP stream may be idle, such as 30m; up to 24h, or 0s for no limit.
                  type: string
                  maxLength: 32
                  x-kubernetes-validations:
                    # CEL's durations have no days.
                    - rule: >-
                        self.matches('^(0|([0-9]+([.][0-9]+)?(d|h|m|s|ms))+)$')
                        && (self.contains('d') ? !self.matches('^0*([2-9]|[1-9][0-9]+)[.0-9]*d') : duration(self) <= duration('24h'))
                      message: must be a duration up to 24h, such as 5m, or 0s for no limit
                maxStreams:
                  description: Maximum concurrent requests and connections per server.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 1000000
                access:
                  description: >-
                    Access control, in addition to the server port's authentication. Any key other than `token`, `basic`, `preflight`, `networks` and
                    `clients` is invalid, and denies all access. To verify tokens, the servers need the keys in the chart's auth.clients.
                  type: object
                  minProperties: 1
                  # The API server would drop a blank value before it validates the resource, and leave the endpoint open.
                  nullable: true
                  # The API server would drop a mistyped key, and with it a restriction.
                  x-kubernetes-preserve-unknown-fields: true
                  x-kubernetes-validations:
                    - rule: has(self.token) || has(self.basic) || has(self.preflight) || has(self.networks) || has(self.clients)
                      message: specify at least one of 'token', 'basic', 'preflight', 'networks' or 'clients'
                  properties:
                    token:
                      description: Require a token, even if the server port does not require one.
                      type: boolean
                    basic:
                      description: Require a token, and also accept it as the password of HTTP Basic authentication.
                      type: boolean
                    preflight:
                      description: Allow CORS preflight requests without a token.
                      type: boolean
                    networks:
                      description: Allowlist of client IP addresses or CIDR ranges, such as 10.0.0.0/8.
                      type: array
                      # Kept for the controller to refuse: a list that a template left blank must not mean everybody.
                      nullable: true
                      minItems: 1
                      maxItems: 64
                      x-kubernetes-validations:
                        - rule: "self.all(n, !n.matches(n.contains(':') ? '/(129|1[3-9][0-9]|[2-9][0-9][0-9])$' : '/(3[3-9]|[4-9][0-9]|[1-9][0-9][0-9])$'))"
                          message: a CIDR prefix length must be at most 32, or 128 for IPv6
                      items:
                        type: string
                        maxLength: 49
                        pattern: ^[0-9A-Fa-f:.]+(/[0-9]{1,3})?$
                    clients:
                      description: >-
                        The ServiceAccounts whose pods may reach the endpoint with the annotation pico.dev/forward, each as NAMESPACE/SERVICEACCOUNT or
                        NAMESPACE/*. It hides the endpoint from all other clients, except for tokens that list its exact ID. Removing an item closes its
                        connections. Valid only in a PicoEndpoint for pods or a Service in the servers' own cluster.
                      type: array
                      # Kept for the controller to refuse, like blank networks. An empty list is valid, so that the last client can be removed.
                      nullable: true
                      maxItems: 100
                      items:
                        type: string
                        maxLength: 317
                        pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)$
                replicas:
                  description: "With serviceRef: the number of agents. Default 2. With a single agent, draining its Kubernetes node interrupts the endpoint."
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 16
                server:
                  description: "With serviceRef: the upstream URL of another Pico installation, such as wss://pico.example.com.
                    Agents verify its certificate with the system's CAs."
                  type: string
                  maxLength: 500
                  pattern: ^(ws|wss|http|https)://[^/?#@]+(/[^?#]*)?$
                tokenSecretRef:
                  description: >-
                    With serviceRef: a Secret in this namespace whose key pico-token is the agent's credential, instead of its ServiceAccount token. The key name
                    is fixed, so that unrelated Secrets cannot be sent to a server.
                  type: object
                  required: [name]
                  properties:
                    name:
                      description: The Secret's name.
                      type: string
                      minLength: 1
                      maxLength: 253
                      pattern: ^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$
            status:
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  type: integer
                  format: int64
                claim:
                  description: When the resource claimed its endpoint ID. If several resources have the same ID, the earliest claim wins.
                  type: object
                  required: [endpointId, since]
                  properties:
                    endpointId:
                      description: The ID that the controller last saw in the spec, with `$(CLUSTER_NAME)` replaced.
                      type: string
                    since:
                      description: When the resource was created, or when the controller saw its ID change.
                      type: string
                      format: date-time
                agents:
                  description: Ready agents out of all live agents.
                  type: string
                readyAgents:
                  description: The number of ready agents.
                  type: integer
                  format: int32
                url:
                  description: The endpoint's URL, if the controller's url-template option is set.
                  type: string
                release:
                  description: The Pico release that serves the endpoint.
                  type: string
                address:
                  description: The name and port of a remote endpoint's Service.
                  type: string
                targetPort:
                  description: The port that the servers open for a remote endpoint's Service.
                  type: integer
                  format: int32
                tokenExpires:
                  description: The earliest token expiry among the connected remote agents.
                  type: string
                  format: date-time
                conditions:
                  description: The endpoint's current state, and how to fix any problem.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
                  items:
                    type: object
                    required: [type, status, lastTransitionTime, reason, message]
                    properties:
                      type:
                        type: string
                        maxLength: 316
                      status:
                        type: string
                        enum: ["True", "False", Unknown]
                      observedGeneration:
                        type: integer
                        format: int64
                        minimum: 0
                      lastTransitionTime:
                        type: string
                        format: date-time
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                      message:
                        type: string
                        maxLength: 32768
