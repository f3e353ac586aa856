---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: 7d4569d333a689babf11077306bcba4a1cf69193216b885e9afc33ab0ab4c71f
  clients:
    - jobs/sync
    - reports/*
  endpoints:
    - name: web
      protocol: HTTP
    - name: net
      protocol: TCP
