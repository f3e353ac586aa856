# A route of the namespace shop leads to acme-web.pico. The tests check the schema, but do not run this.
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: acme-web, namespace: shop}
spec:
  parentRefs: [{name: public}]
  hostnames: [portal.example.com]
  rules:
    - backendRefs: [{name: acme-web, namespace: pico, port: 80}]
---
# Without the name under "to", shop could publish every customer's service, and Pico's admin port.
apiVersion: gateway.networking.k8s.io/v1beta1
kind: ReferenceGrant
metadata: {name: acme-web-for-shop, namespace: pico}
spec:
  from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}]
  to: [{group: "", kind: Service, name: acme-web}]
