---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: a423ddefc2074556ffe02167ce7c2532c85d23066a5f6a2e49f640ba09d7985b
  endpoints:
    - name: web
      port: 80
