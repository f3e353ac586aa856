---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 8e39209b3b489a02c2f24def1ef68b539e5d936673fb5ee5526463ff16202ae5
  endpoints:
    - name: web
      port: 80
