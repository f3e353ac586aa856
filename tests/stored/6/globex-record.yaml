---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: fd7982df5e071b9ba9004e6ba7119069f66e228df92bf2731774ed39890f31fb
  endpoints:
    - name: web
      port: 80
