---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: 20e0ded008a6d2774607a2663d7fd7ee8eae1ed8ca446556b8a370e0fc8e65e7
  endpoints:
    - name: web
      port: 80
    - name: net
      protocol: TCP
      port: 1080
