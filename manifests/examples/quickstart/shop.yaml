# The quick start's sample application: two web servers, each exposed through Pico in a different way.
# Install Pico first, because it injects sidecars only into new pods. See README.md#quick-start.
apiVersion: v1
kind: Namespace
metadata:
  name: demo-shop
---
# Both web servers respond with the name of their pod.
apiVersion: v1
kind: ConfigMap
metadata:
  name: hello
  namespace: demo-shop
data:
  hello.conf: |
    server {
      listen 8080;
      default_type text/plain;
      return 200 "Hello from $hostname\n";
    }
---
# The annotation injects an agent sidecar, which exposes port 8080 of each pod as the endpoint "orders".
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
  namespace: demo-shop
spec:
  replicas: 2
  selector:
    matchLabels: {app: orders}
  template:
    metadata:
      labels: {app: orders}
      annotations:
        pico.dev/endpoints: orders/8080
    spec:
      containers:
        - name: web
          image: docker.io/nginxinc/nginx-unprivileged:stable-alpine
          ports:
            - containerPort: 8080
          volumeMounts:
            - {name: config, mountPath: /etc/nginx/conf.d}
      volumes:
        - name: config
          configMap: {name: hello}
---
# An ordinary Deployment and Service, without a sidecar.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: shipping
  namespace: demo-shop
spec:
  selector:
    matchLabels: {app: shipping}
  template:
    metadata:
      labels: {app: shipping}
    spec:
      containers:
        - name: web
          image: docker.io/nginxinc/nginx-unprivileged:stable-alpine
          ports:
            - containerPort: 8080
          volumeMounts:
            - {name: config, mountPath: /etc/nginx/conf.d}
      volumes:
        - name: config
          configMap: {name: hello}
---
apiVersion: v1
kind: Service
metadata:
  name: shipping
  namespace: demo-shop
spec:
  selector: {app: shipping}
  ports:
    - {port: 80, targetPort: 8080}
---
# The PicoEndpoint exposes that Service as the endpoint "shipping". Pico's controller runs the agents for it.
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata: {name: shipping, namespace: demo-shop}
spec:
  endpointId: shipping
  serviceRef: {name: shipping, port: 80}
