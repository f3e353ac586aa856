# HTTPS for acme-web, with a certificate from your ClusterIssuer "letsencrypt". The tests check the schema, but do not run this.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: acme-web
  namespace: pico
  annotations: {cert-manager.io/cluster-issuer: letsencrypt}
spec:
  ingressClassName: traefik
  tls: [{hosts: [portal.example.com], secretName: acme-web-tls}]
  rules:
    - host: portal.example.com
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: acme-web, port: {number: 80}}}}
