---
apiVersion: pico.dev/v1alpha1
kind: PicoCustomer
metadata:
  name: globex
  namespace: pico
spec:
  credentials:
    - sha256: 001dab7141c47f5ee85ac2498e7c92cdf889f6c1d848acc6650634f58c660a67
  endpoints:
    - name: web
      port: 80
