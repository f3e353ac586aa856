# Exposes a Service through another Pico installation. First store the token for that installation in a Secret, under the key pico-token:
#   kubectl create secret generic pico-example-com --from-file=pico-token=token
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata:
  name: reports
spec:
  endpointId: reports
  serviceRef: {name: reports, port: http}
  server: wss://tunnel.pico.example.com
  tokenSecretRef: {name: pico-example-com}
