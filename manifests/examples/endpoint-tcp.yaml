# Exposes a database as a TCP endpoint. To reach it, forward a local port:
#   pico forward 5432=db --server ws://pico.example.com:8000
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata:
  name: db
spec:
  endpointId: db
  protocol: TCP
  serviceRef: {name: postgres, port: 5432}
