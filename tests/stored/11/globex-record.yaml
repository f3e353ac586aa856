---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 3fc32b62cdd877ce4c8c10898f0376cc928488ea6295bd6a99bfbf1ac2d59ba0
  endpoints:
    - name: web
      port: 80
