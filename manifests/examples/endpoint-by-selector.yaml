# Exposes pods by label. Unlike an annotation, a PicoEndpoint can change without restarting the pods.
# They need the agent sidecar, so annotate the pod template with pico.dev/inject: "true".
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata:
  name: orders
spec:
  endpointId: orders
  selector: {matchLabels: {app: orders}}
  port: 8080
  healthCheck: {path: /ready, interval: 5s}
