---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 9f0ec81ff0aa7379d6d902092ace1f783e34568c377f169432235c43ffe6287c
  endpoints:
    - name: web
      protocol: HTTP
