# This file connects globex to whoever runs localhost, through the Pico agent.
#
# They, and those whom they let in, can then reach:
#   http://web.shop:8080 (as globex-web)
# They can reach nothing else, and only you can change this list. The agent logs each connection.
#
# The agent needs no inbound port. It connects out to localhost:8001 (WebSocket over TLS).
# Keep this file private: its token is a secret.
#
# Install:  kubectl apply -f globex.yaml
# Check:    kubectl exec deployment/pico-globex-98e7d3 -- pico-agent check
# Status:   kubectl exec deployment/pico-globex-98e7d3 -- pico-agent status
# Remove:   kubectl delete -f globex.yaml
# The manual is customers.md, in the agent's archive.
apiVersion: v1
kind: Secret
metadata:
  name: pico-globex-98e7d3
stringData:
  endpoints.yaml: |
    endpoints:
      - id: globex-web
        address: http://web.shop:8080
  agent.yaml: |
    server: wss://localhost:8001
    token: pico_secret_f33463d08597e551aa7557cbe6a341a1d2efd04108b60b87344770ce128b062e
    connection-log: stdout
    endpoints-file: /etc/pico/endpoints.yaml
    bind-addr: ":8004"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pico-globex-98e7d3
spec:
  replicas: 2
  selector:
    matchLabels: {app.kubernetes.io/name: pico-globex-98e7d3}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pico-globex-98e7d3}
      # Agents read agent.yaml only at the start. After you edit it, change this too, so that they restart.
      annotations: {checksum/config: "197cd06cc2976951"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 70
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: "pico-agent:0.4.0"
          env:
            - {name: PICO_CONFIG, value: /etc/pico/agent.yaml}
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
            sources: [{secret: {name: pico-globex-98e7d3}}]
