---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: ee16da026c9ea473fc29d5bd382fd18664ee97642e37c4ff55ea8f3c3da2ac35
  clients:
    - jobs/sync
    - reports/*
  endpoints:
    - name: web
      protocol: HTTP
    - name: net
      protocol: TCP
