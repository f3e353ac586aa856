---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: fb905480f5c3a1d96ec7620d209cf51dc13e41504988cedf0be814f8275ae3d3
  endpoints:
    - name: web
      port: 80
