# The schema of a customer's record. templates/crd.yaml adds what an entry and the status share with a PicoEndpoint, so install the rendered form.
# Servers and controller check the same (CustomerRules), for clusters without CEL (before 1.25).
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: picocustomers.pico.dev
  annotations:
    helm.sh/resource-policy: keep
  labels:
    app.kubernetes.io/part-of: pico
spec:
  group: pico.dev
  scope: Namespaced
  names:
    kind: PicoCustomer
    listKind: PicoCustomerList
    plural: picocustomers
    singular: picocustomer
    shortNames: [pcu]
    # Not in "all": kubectl delete all must not disconnect every customer.
    categories: [pico]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      # For kubectl get --field-selector. Kubernetes has them from 1.31 on.
      selectableFields:
        - jsonPath: .status.ready
        - jsonPath: .status.connected
      additionalPrinterColumns:
        - name: Connected
          type: string
          jsonPath: .status.conditions[?(@.type=="Connected")].status
        - name: Since
          type: date
          description: Time since the customer connected or disconnected.
          jsonPath: .status.conditions[?(@.type=="Connected")].lastTransitionTime
        - name: Endpoints
          type: string
          description: Ready endpoints out of the total.
          jsonPath: .status.readyEndpoints
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Version
          type: string
          description: Reported by the customer's first agent.
          jsonPath: .status.agents[0].version
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Address
          type: string
          priority: 1
          jsonPath: .status.agents[0].address
        - name: Credential
          type: string
          priority: 1
          jsonPath: .status.agents[0].credential
        - name: Reason
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Ready")].message
      schema:
        openAPIV3Schema:
          description: >-
            A customer whose agents may connect, and the endpoints that they may register. Deleting or suspending it disconnects them.
            pico invite generates it. It holds no secret, and takes effect only in Pico's own namespace.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,59}[a-z0-9])?$')
              message: the name is the prefix of each endpoint ID, so it must be 1 to 61 lowercase letters, digits and hyphens
            - rule: "!has(self.spec.endpoints) || self.spec.endpoints.all(e, size(self.metadata.name) + size(e.name) < 63)"
              message: an endpoint ID is CUSTOMER-NAME and must be at most 63 characters; shorten the customer or endpoint name
            - rule: "!has(self.spec.endpoints) || self.spec.endpoints.all(e, !has(e.port)) || self.metadata.name.matches('^[a-z]')"
              message: an entry with a port gets a Service, whose name must begin with a letter; rename the customer
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
            spec:
              type: object
              properties:
                credentials:
                  description: The secrets that authenticate the customer's agents. List two during a rotation. Removing one closes the tunnels that use it.
                  type: array
                  maxItems: 16
                  items:
                    type: object
                    required: [sha256]
                    # A refusal by a pattern, or by a rule of the field itself, would repeat the value, which may be the secret.
                    x-kubernetes-validations:
                      - rule: self.sha256.matches('^[0-9a-fA-F]{64}$')
                        message: must be the SHA-256 of the secret as 64 hexadecimal digits, never the secret itself
                    properties:
                      sha256:
                        description: The hash of the secret, as pico invite prints it.
                        type: string
                        maxLength: 128
                      expires:
                        description: When the secret expires, such as 2027-01-31T18:00:00Z. By default, it never expires.
                        type: string
                        format: date-time
                endpoints:
                  description: The endpoints that the customer's agents may register. Each has the ID CUSTOMER-NAME.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name]
                    x-kubernetes-validations:
                      - rule: self.name.matches('^[a-z0-9]+$')
                        message: name must be lowercase letters and digits, without hyphens; the customer's name is added as a prefix
                      - rule: has(self.port) || !has(self.from)
                        message: from applies only to a Service; set port too, or remove the from field
                      - rule: >-
                          !has(self.protocol) || self.protocol != 'TCP' || !(has(self.hostHeader) || has(self.origin) || has(self.forwarded) || has(self.responseTimeout)
                          || has(self.sessionPersistence) && self.sessionPersistence.type != 'Address')
                        message: hostHeader, origin, forwarded, responseTimeout and Cookie or Header session persistence apply only to HTTP, not TCP
                      - rule: "!(has(self.hostHeader) && self.hostHeader == 'local' || has(self.origin) && self.origin == 'local')"
                        message: only the agent can resolve local; use explicit values for hostHeader and origin, or set them in the agent's config file
                      - rule: "!has(self.sessionPersistence) || self.sessionPersistence.type != 'Header' || has(self.sessionPersistence.sessionName)"
                        message: sessionPersistence of type Header requires the header name in sessionName
                    properties:
                      name:
                        description: Lowercase letters and digits. Hyphens are not allowed, so that two PicoCustomers cannot produce the same ID.
                        type: string
                        minLength: 1
                        maxLength: 61
                      protocol:
                        description: The service's protocol, as in a PicoEndpoint. Defaults to HTTP if port is set, and otherwise to any protocol.
                        type: string
                        enum: [HTTP, H2C, HTTPS, H2, TCP]
                      port:
                        description: >-
                          The port of the Service CUSTOMER-NAME, which the controller creates together with a remote PicoEndpoint.
                          Without it, there is no Service. Clients then use pico.dev/forward or the SOCKS5 and HTTP proxy,
                          or you create that PicoEndpoint yourself.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 65535
                      public:
                        description: >-
                          Allows access by every client of the proxy port, pico forward and the TLS passthrough port. By default, the endpoint is reachable only
                          through its Service or dedicated port, by the listed clients, and with tokens that list its exact ID.
                        type: boolean
                # No pattern: a wrong item must not hold up the rest of a change, such as a suspension.
                clients:
                  description: >-
                    The ServiceAccounts whose pods may reach its endpoints, each as NAMESPACE/SERVICEACCOUNT or NAMESPACE/*.
                    Such a pod connects using the annotation pico.dev/forward, and reaches only agents that have authenticated with this customer's secret.
                    Removing an item closes its connections. An invalid item allows no one. A server before 0.4.0 suspends a PicoCustomer that has this field.
                  type: array
                  maxItems: 100
                  items:
                    type: string
                    maxLength: 317
                suspended:
                  description: If true, the customer's agents are disconnected and cannot reconnect. Its Services are kept.
                  type: boolean
            status:
              type: object
              properties:
                observedGeneration:
                  description: The generation of the spec that this status describes.
                  type: integer
                  format: int64
                release:
                  description: The Pico release that manages this resource.
                  type: string
                ready:
                  description: Whether the Ready condition is true.
                  type: boolean
                connected:
                  description: Whether the Connected condition is true.
                  type: boolean
                heldIds:
                  description: The endpoint IDs that no workload's PicoEndpoint can take from this PicoCustomer.
                  type: array
                  items: {type: string}
                readyEndpoints:
                  description: Ready endpoints out of the total.
                  type: string
                endpoints:
                  description: The state of each endpoint.
                  type: array
                  items:
                    type: object
                    properties:
                      id: {type: string}
                      state: {type: string, description: "Ready, or the reason it is not ready."}
                      message: {type: string}
                      address: {type: string, description: The name and port of its Service.}
                agents:
                  description: The connected agents, at most 16.
                  type: array
                  items:
                    type: object
                    properties:
                      name: {type: string}
                      version: {type: string}
                      address: {type: string}
                      credential: {type: string, description: The prefix of its secret's hash.}
                lastSeen:
                  description: While no agent is connected, when and why the last one disconnected.
                  type: object
                  properties:
                    at: {type: string, format: date-time}
                    reason: {type: string}
                    address: {type: string}
                lastRefusal:
                  description: The last tunnel or registration of this customer that a server refused.
                  type: object
                  properties:
                    at: {type: string, format: date-time}
                    reason: {type: string}
                    address: {type: string}
