---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: acme
  namespace: pico
spec:
  credentials:
    - sha256: 66e7fcf189172701035082445512aa52d5d1e840d8d9fcbb990b275544742000
  endpoints:
    - name: web
      port: 80
    - name: net
      protocol: TCP
      port: 1080
