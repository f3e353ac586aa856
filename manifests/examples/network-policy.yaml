# What Pico needs in an application's namespace. See docs/production.md#default-deny-namespaces.
#
# Only for namespaces that deny ingress and egress by default. In any other, these policies would block all traffic that they do not list.
# A policy applies to a whole pod, so an application may make the same connections as its sidecar.
#
# The servers and the controller are in the namespace pico, and use their default ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: pico-agents}
spec:
  # Pods with an agent sidecar, and the agents of a serviceRef.
  podSelector:
    matchExpressions: [{key: pico.dev/agent, operator: Exists}]
  policyTypes: [Ingress, Egress]
  ingress:
    # The controller checks agents. Add the agent's port of any pod that sets pico.dev/agent-port, or uses 8004 itself.
    - from:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: pico}}
          podSelector: {matchLabels: {pico.dev/component: controller}}
      ports: [{port: 8004}]
  egress:
    # DNS. OpenShift's listens on 5353.
    - ports: [{port: 53}, {port: 53, protocol: UDP}, {port: 5353}, {port: 5353, protocol: UDP}]
    # Servers in this cluster. Amazon's VPC CNI admits a Service's address only for labels that the Service's own selector has.
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: pico}}
          podSelector: {matchLabels: {app.kubernetes.io/component: server}}
      ports: [{port: 8001}]
    # In a workload cluster: the port of injector.agent.server, or of your HTTP proxy. In the server cluster, delete this rule.
    # It allows these ports at any address, because a listed address would lock the cluster out when your load balancer's changes.
    - ports: [{port: 443}, {port: 30443}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: pico-forward-sidecars}
spec:
  # Pods with the annotation pico.dev/forward.
  podSelector:
    matchLabels: {pico.dev/forwarder: sidecar}
  policyTypes: [Egress]
  egress:
    - ports: [{port: 53}, {port: 53, protocol: UDP}, {port: 5353}, {port: 5353, protocol: UDP}]
    - to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: pico}}
          podSelector: {matchLabels: {app.kubernetes.io/component: server}}
      ports: [{port: 8000}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: pico-agents-to-services}
spec:
  # The agents of every serviceRef.
  podSelector:
    matchLabels: {pico.dev/agent: gateway}
  policyTypes: [Egress]
  egress:
    - to: [{podSelector: {}}]
    # Only for the Service kubernetes: the API server's own port.
    - ports: [{port: 443}, {port: 6443}]
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: pico-services-from-agents}
spec:
  # You can narrow this to the pods of the Services that you expose.
  podSelector: {}
  policyTypes: [Ingress]
  ingress:
    - from: [{podSelector: {matchLabels: {pico.dev/agent: gateway}}}]
