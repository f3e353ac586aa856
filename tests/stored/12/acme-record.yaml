---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: 9f64cc594f977eb590a3f02316e3a3d4b5f2e0e3192d5b19c42c94ce158b2076
  clients:
    - jobs/sync
    - reports/*
  endpoints:
    - name: web
      protocol: HTTP
    - name: net
      protocol: TCP
