---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 8b4f85f863cde3ebb04db81fa462b5578c1d3455c92d7730d5cff180b575dfb4
  endpoints:
    - name: web
      port: 80
