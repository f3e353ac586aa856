---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: c6f0c12d2372b18d077106938a816dc6d3a963cb281d6526f8132f74dbdd156b
  clients:
    - jobs/sync
    - reports/*
  endpoints:
    - name: web
      protocol: HTTP
    - name: net
      protocol: TCP
