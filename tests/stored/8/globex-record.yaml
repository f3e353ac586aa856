---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 4a6741c33b9ac315bb69558677a8db5ec6f259e2ed30a36cc39516c7469310d6
  endpoints:
    - name: web
      port: 80
