---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: 3a14e2cd73cbe9b5b83ccb9d374966ffceb5468fadb7620ccea8700525592943
  clients:
    - jobs/sync
    - reports/*
  endpoints:
    - name: web
      protocol: HTTP
    - name: net
      protocol: TCP
