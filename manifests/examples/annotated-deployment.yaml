# The pod annotations inject an agent sidecar, which exposes port 8080 as the endpoint "orders".
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  replicas: 2
  selector: {matchLabels: {app: orders}}
  template:
    metadata:
      labels: {app: orders}
      annotations:
        pico.dev/inject: "true"
        pico.dev/endpoints: orders/8080
        # Set other agent options by name. See docs/sidecars.md.
        pico.dev/log.level: info
    spec:
      containers:
        - name: orders
          image: registry.example.com/orders:1.0
          ports: [{containerPort: 8080}]
