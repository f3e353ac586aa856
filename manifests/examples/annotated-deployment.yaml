# An application that is reachable as the endpoint orders: the annotations of its pods are all that it takes.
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
        # Anything else of the agent, by its option's name (docs/sidecars.md).
        pico.dev/log.level: info
    spec:
      containers:
        - name: orders
          image: registry.example.com/orders:1.0
          ports: [{containerPort: 8080}]
