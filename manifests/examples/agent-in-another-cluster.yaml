# An agent in a cluster without Pico, which authenticates with its ServiceAccount token. The Pico servers need that cluster's JWKS URL:
# the jwks_uri in ISSUER/.well-known/openid-configuration, or ISSUER/keys on EKS.
# Set it in the chart's values, along with the endpoints that each namespace may register:
#   auth: {issuers: [{name: other, jwksUrl: "https://issuer.example.com/keys", namespaces: {shop: [shop-orders]}}]}
# If the keys never rotate (EKS rotates them every seven days), you can copy them and set "configMap: other-keys" instead:
#   kubectl --context other get --raw /openid/v1/jwks > jwks.json
#   kubectl --context pico -n pico create configmap other-keys --from-file=jwks.json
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
          image: pico-agent:0.10.0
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
