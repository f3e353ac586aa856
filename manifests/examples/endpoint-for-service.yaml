# Exposes a gRPC Service. The controller runs the agents in a separate Deployment, so the pods need no sidecar.
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata:
  name: billing
spec:
  endpointId: billing
  protocol: H2C
  serviceRef: {name: billing, port: grpc}
  replicas: 2
