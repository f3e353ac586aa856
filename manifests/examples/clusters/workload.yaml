# What each workload cluster gets, unchanged: a database, an exporter of metrics, and the way to its Kubernetes API. See docs/reach-clusters.md.
# The namespace demo-shop is that of docs/workload-clusters.md.
#
# For a trial only: the password is public, and the data is lost with the pod.
apiVersion: apps/v1
kind: Deployment
metadata: {name: postgres, namespace: demo-shop}
spec:
  selector:
    matchLabels: {app: postgres}
  template:
    metadata:
      labels: {app: postgres}
      annotations:
        pico.dev/endpoints: $(CLUSTER_NAME)-db/tcp://localhost:5432
    spec:
      containers:
        - name: postgres
          image: docker.io/library/postgres:17
          env:
            - {name: POSTGRES_PASSWORD, value: example}
          readinessProbe:
            tcpSocket: {port: 5432}
            periodSeconds: 2
---
apiVersion: v1
kind: ConfigMap
metadata: {name: exporter, namespace: demo-shop}
data:
  metrics.conf: |
    server {
      listen 8080;
      default_type "text/plain; version=0.0.4";
      return 200 "shop_open 1\n";
    }
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: exporter, namespace: demo-shop}
spec:
  selector:
    matchLabels: {app: exporter}
  template:
    metadata:
      labels: {app: exporter}
      annotations:
        pico.dev/endpoints: $(CLUSTER_NAME)-metrics/8080
    spec:
      containers:
        - name: exporter
          image: docker.io/nginxinc/nginx-unprivileged:stable-alpine
          volumeMounts:
            - {name: config, mountPath: /etc/nginx/conf.d}
      volumes:
        - name: config
          configMap: {name: exporter}
---
# With TCP, TLS ends at the API server. So neither Pico's servers nor its agents see a caller's credentials.
apiVersion: pico.dev/v1alpha1
kind: PicoEndpoint
metadata: {name: kube, namespace: default}
spec:
  endpointId: $(CLUSTER_NAME)-kube
  protocol: TCP
  serviceRef: {name: kubernetes, port: 443}
---
# Callers log in as this ServiceAccount. It may edit the namespace demo-shop, and nothing else.
apiVersion: v1
kind: ServiceAccount
metadata: {name: deployer, namespace: demo-shop}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: deployer, namespace: demo-shop}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: edit}
subjects:
  - {kind: ServiceAccount, name: deployer, namespace: demo-shop}
