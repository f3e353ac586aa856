# An agent in a cluster without Pico, which authenticates with its ServiceAccount token.
# The servers need a PicoWorkloadCluster for this cluster (docs/workload-clusters.md), with the rule namespaces: {shop: [shop-orders]}.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pico-agent
  namespace: shop
automountServiceAccountToken: false
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pico-agent
  namespace: shop
spec:
  replicas: 2
  selector: {matchLabels: {app: pico-agent}}
  template:
    metadata:
      labels: {app: pico-agent}
    spec:
      serviceAccountName: pico-agent
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 70
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: pico-agent
          image: pico-agent:0.17.0
          terminationMessagePolicy: FallbackToLogsOnError
          args:
            - agent
            - --server=wss://tunnel.pico.example.com
            - --endpoints=shop-orders/http://orders.shop.svc:80
            - --token-file=/var/run/secrets/pico/token
            - --bind-addr=:8004
          ports: [{name: pico-agent, containerPort: 8004}]
          livenessProbe: {httpGet: {path: /health, port: pico-agent}}
          readinessProbe: {httpGet: {path: /ready, port: pico-agent}}
          resources: {requests: {cpu: 10m, memory: 32Mi}, limits: {memory: 128Mi}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts: [{name: token, mountPath: /var/run/secrets/pico, readOnly: true}]
      volumes:
        - name: token
          projected:
            sources: [{serviceAccountToken: {audience: pico, path: token, expirationSeconds: 3600}}]
