---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 38c7076f656fdf11eb85a12515ae1ba2742a0856a3d44d07e7cb0e5456af969a
  endpoints:
    - name: web
      port: 80
