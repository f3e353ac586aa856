---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: b07b8cb3dceca136b594aa3716c350f6132050c43a879cba6055b7dcf1226850
  endpoints:
    - name: web
      port: 80
