# The schema of a workload cluster. templates/crd.yaml adds the schema of its conditions, so install the rendered form.
# The servers validate the spec again, because CEL cannot parse keys, and Kubernetes before 1.25 has no CEL.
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
          properties:
            apiVersion:
              type: string
            kind:
              type: string
            metadata:
              type: object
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
                    !has(self.jwks) || size(self.jwks.findAll(r'"kid"\s*:\s*"[^"]')) >= size(self.jwks.findAll(r'"kty"\s*:'))
                  message: each key in jwks must have a key ID ('kid')
                - rule: >-
                    !has(self.jwksUrl) || self.jwksUrl.matches(r'^https://[^/?#@\s]+([/?]\S*)?$')
                  message: jwksUrl must be an https:// URL without a user name or password
                - rule: "!has(self.jwksUrl) || has(self.issuer)"
                  message: jwksUrl requires 'issuer', as printed by 'kubectl get --raw /.well-known/openid-configuration' in the workload cluster
              properties:
                jwks:
                  description: >-
                    The cluster's public keys, as a string: the output of `kubectl get --raw /openid/v1/jwks`. Update it when the keys change.
                    A removed key admits no new agents, and its tunnels close within an hour unless they get a valid token.
                  type: string
                  maxLength: 65536
                jwksUrl:
                  description: >-
                    The HTTPS URL of the cluster's public keys, instead of `jwks`. The servers follow their rotation, and keep the last keys while
                    the URL is unreachable.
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
                namespaces:
                  description: >-
                    The endpoint IDs that the pods of each namespace may register, such as {shop: [catalog, "store-17-*"]}.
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
                  description: If true, the cluster's agents are disconnected and cannot reconnect. A suspended cluster raises no alert.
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
