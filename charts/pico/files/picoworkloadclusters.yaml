# The schema of a workload cluster. `make manifests` adds the schema of its conditions, and writes generated-crds.yaml.
# The servers validate the spec again, because CEL cannot parse keys.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: picoworkloadclusters.pico.dev
  annotations:
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Prune=false
  labels:
    app.kubernetes.io/part-of: pico
spec:
  group: pico.dev
  scope: Namespaced
  names:
    kind: PicoWorkloadCluster
    listKind: PicoWorkloadClusterList
    plural: picoworkloadclusters
    singular: picoworkloadcluster
    shortNames: [pwc]
    # Not in "all": kubectl delete all must not disconnect every cluster.
    categories: [pico]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources:
        status: {}
      additionalPrinterColumns:
        - name: Connected
          type: string
          jsonPath: .status.conditions[?(@.type=="Connected")].status
        - name: Since
          type: date
          description: Time since the cluster connected or disconnected.
          jsonPath: .status.conditions[?(@.type=="Connected")].lastTransitionTime
        - name: Status
          type: string
          jsonPath: .status.conditions[?(@.type=="Ready")].reason
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
        - name: Reason
          type: string
          priority: 1
          jsonPath: .status.conditions[?(@.type=="Ready")].message
      schema:
        openAPIV3Schema:
          description: >-
            Another Kubernetes cluster whose pods may register endpoints with their ServiceAccount tokens. Changes apply without restarting the servers.
            Deleting or suspending it disconnects the cluster's agents. It holds no secret, and takes effect only in Pico's own namespace.
          type: object
          required: [spec]
          x-kubernetes-validations:
            - rule: size(self.metadata.name) <= 63
              message: the name must be at most 63 characters
            - rule: "!has(self.spec.endpoints) || size(self.spec.endpoints) == 0 || !self.metadata.name.contains('.')"
              message: the name is the prefix of each ID in spec.endpoints, so it must not contain a dot
            - rule: "!has(self.spec.endpoints) || self.spec.endpoints.all(e, size(self.metadata.name) + size(e.name) < 63)"
              message: an endpoint ID is CLUSTER-NAME and must be at most 63 characters; shorten the cluster's or the item's name
            # A namespace's list can be of any length, so CEL's cost limit permits only a look at its first entries. The servers check all.
            - rule: >-
                !has(self.spec.endpoints) || !has(self.spec.namespaces) || self.spec.endpoints.all(e, has(e.public) && e.public
                || [e.__namespace__ in self.spec.namespaces ? e.__namespace__ : '*'].all(n, !(n in self.spec.namespaces)
                || [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15].all(i, i >= size(self.spec.namespaces[n])
                || !(self.metadata.name + '-' + e.name + '/').startsWith((self.spec.namespaces[n][i] + '/').replace('*/', '')))))
              message: >-
                spec.namespaces also permits the ID of a private item in spec.endpoints, which would become public without the item;
                remove that ID or its prefix, such as "CLUSTER-*", from the rule for the item's namespace
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            # CEL's cost estimate uses the name's length only if both names are declared.
            metadata:
              type: object
              properties:
                name:
                  type: string
                  maxLength: 253
                generateName:
                  type: string
            spec:
              type: object
              # A refusal by a pattern, or by a rule of the field itself, would repeat the value, which may contain a private key or a password.
              x-kubernetes-validations:
                - rule: has(self.jwks) != has(self.jwksUrl)
                  message: specify exactly one of 'jwks' or 'jwksUrl'
                - rule: >-
                    !has(self.jwks) || self.jwks.matches(r'(?s)^\x{FEFF}?\s*\{.*"keys"\s*:\s*\[\s*\{.*"kty".*\}\s*\].*\}\s*$')
                  message: jwks must be a JSON Web Key Set with at least one key, as printed by 'kubectl get --raw /openid/v1/jwks' in the workload cluster
                - rule: >-
                    !has(self.jwks) || !self.jwks.matches(r'"(d|p|q|dp|dq|qi|k)"\s*:\s*"[^"]')
                  message: jwks contains a private or symmetric key; it must contain only public keys
                - rule: >-
                    !has(self.jwks) || self.jwks.matches(r'"kid"\s*:\s*"[^"]')
                  message: at least one key in jwks must have a key ID ('kid')
                - rule: >-
                    !has(self.jwksUrl) || self.jwksUrl.matches(r'^https://[^/?#@\s]+([/?]\S*)?$')
                  message: jwksUrl must be an https:// URL without a user name or password
                - rule: "!has(self.jwksUrl) || has(self.issuer)"
                  message: jwksUrl requires 'issuer', as printed by 'kubectl get --raw /.well-known/openid-configuration' in the workload cluster
              properties:
                jwks:
                  description: >-
                    The cluster's public keys, as a string: the output of `kubectl get --raw /openid/v1/jwks`. Update it when the keys change.
                    A removed key admits no new agents, and its tunnels drain as if their tokens had expired.
                  type: string
                  maxLength: 65536
                jwksUrl:
                  description: >-
                    The HTTPS URL of the cluster's public keys, instead of `jwks`. The servers follow their rotation, and keep the last keys while
                    the URL is unreachable, until they restart.
                  type: string
                  maxLength: 2048
                issuer:
                  description: The issuer (iss) that tokens must have. Required with `jwksUrl`.
                  type: string
                  minLength: 1
                  maxLength: 2048
                audience:
                  description: The audience (aud) that tokens must have, which is the workload cluster's injector.agent.tokenAudience. Defaults to pico.
                  type: string
                  minLength: 1
                  maxLength: 2048
                endpoints:
                  description: >-
                    The cluster's own endpoints. Each has the ID CLUSTER-NAME, which is reserved for the cluster, and is private by default.
                    Removing an item closes its connections.
                  type: array
                  maxItems: 64
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [name]
                  items:
                    type: object
                    required: [name, namespace]
                    x-kubernetes-validations:
                      - rule: self.name.matches('^[a-z0-9]+$')
                        message: name must be lowercase letters and digits, without hyphens; the cluster's name is added as a prefix
                    properties:
                      name:
                        description: Lowercase letters and digits. Hyphens are not allowed, so that two clusters cannot produce the same ID.
                        type: string
                        minLength: 1
                        maxLength: 61
                      namespace:
                        description: The namespace in the workload cluster whose pods may register the endpoint.
                        type: string
                        maxLength: 63
                        pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                      clients:
                        description: >-
                          The ServiceAccounts in the server cluster whose pods may reach the endpoint, each as NAMESPACE/SERVICEACCOUNT or NAMESPACE/*.
                          Such a pod connects using the annotation pico.dev/forward. Removing one closes its connections.
                        type: array
                        maxItems: 100
                        items:
                          type: string
                          maxLength: 317
                          pattern: ^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?/(\*|[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)$
                      public:
                        description: >-
                          Allows any client to connect through the proxy port, `pico forward` or the TLS passthrough port. By default, the endpoint is
                          reachable only by the listed clients, with tokens that list its exact ID, and through its Service or dedicated port, if it has one.
                        type: boolean
                namespaces:
                  description: >-
                    Other endpoint IDs that the pods of each namespace may register, such as {shop: [catalog, "shop-*"]}. These are not private.
                    The key "*" applies to namespaces without their own rule. Without a rule, no ID is permitted. Removing an ID closes its connections.
                    To exclude a namespace from "*", give it [], because Kubernetes drops a key that has no value.
                  type: object
                  maxProperties: 1000
                  x-kubernetes-validations:
                    - rule: self.all(name, name == '*' || name.matches('^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$'))
                      message: each key must be the name of a namespace, or "*" for all others; prefixes such as "shop-*" are valid only for endpoint IDs
                  additionalProperties:
                    type: array
                    items:
                      description: An endpoint ID, or a prefix that ends with "*".
                      type: string
                      maxLength: 63
                      pattern: ^([a-z0-9][-a-z0-9]*)?[a-z0-9*]$
                suspended:
                  description: If true, the cluster's agents are disconnected and cannot reconnect. It raises no alert, unless another resource admits its keys.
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
