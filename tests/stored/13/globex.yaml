# This file connects globex to whoever runs localhost, through the Pico agent.
#
# They, and anyone they authorize, can then reach:
#   http://web.shop:8080 (as globex-web)
# They can reach nothing else, and only you can change this list. The agent logs each connection.
#
# The agent needs no inbound port. It connects out to localhost:8001 (WebSocket over TLS).
# Keep this file private: its token is a secret.
#
# Install:  kubectl apply -f globex.yaml && kubectl rollout status deployment/pico-globex-98e7d3 --timeout 2m
#           Then delete the Secret from this file. The rest holds no secret, and can go into git.
# Check:    kubectl exec deployment/pico-globex-98e7d3 -- pico-agent check
# Status:   kubectl exec deployment/pico-globex-98e7d3 -- pico-agent status
# Logs:     kubectl logs -l app.kubernetes.io/name=pico-globex-98e7d3 --prefix
# Rotate:   kubectl create secret generic pico-globex-98e7d3-token --from-file=token=globex.token --dry-run=client -o yaml | kubectl replace -f -
# Remove:   kubectl delete -f globex.yaml && kubectl delete secret pico-globex-98e7d3-token --ignore-not-found
# For instructions, see customers.md in the agent's archive.

# Delete this part once it is applied. It must not go into git, and applying it after a rotation would bring the old secret back.
apiVersion: v1
kind: Secret
metadata:
  name: pico-globex-98e7d3-token
stringData:
  token: pico_secret_2a72ff39ffff0cf18037a2ca66173b5d653d66a5483ab24f165e06bf033e0605
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pico-globex-98e7d3
data:
  # Running agents reload this within about a minute.
  endpoints.yaml: |
    endpoints:
      - id: globex-web
        address: http://web.shop:8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pico-globex-98e7d3
  labels: {pico.dev/invitation: "globex"}
spec:
  replicas: 2
  # An agent is ready only while it is connected, so misconfigured agents never replace working ones.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels: {app.kubernetes.io/name: pico-globex-98e7d3}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pico-globex-98e7d3}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 70
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: pico-globex-98e7d3}
          matchLabelKeys: [pod-template-hash] # on Kubernetes 1.26 or older, remove this line
      containers:
        - name: agent
          image: "pico-agent:0.16.0"
          # Each agent option has an environment variable: max-bandwidth is PICO_MAX_BANDWIDTH.
          env:
            - name: PICO_SERVER
              value: wss://localhost:8001
            - name: PICO_TOKEN_FILE
              value: /etc/pico/token
            - name: PICO_ENDPOINTS_FILE
              value: /etc/pico/endpoints.yaml
            - name: PICO_CONNECTION_LOG
              value: stdout
            - name: PICO_BIND_ADDR
              value: ":8004"
            - name: PICO_STRICT_READINESS
              value: "true"
          readinessProbe:
            httpGet: {path: /ready, port: 8004}
            periodSeconds: 2
          livenessProbe:
            httpGet: {path: /health, port: 8004}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/pico, readOnly: true}
      volumes:
        - name: config
          projected:
            sources: [{configMap: {name: pico-globex-98e7d3}}, {secret: {name: pico-globex-98e7d3-token}}]
---
# A drain evicts one working agent at a time, and never waits for one that is not connected. On Kubernetes 1.26 or older, remove this part.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: pico-globex-98e7d3
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: pico-globex-98e7d3}
