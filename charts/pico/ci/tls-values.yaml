# TLS on every port, with a private CA; images from a registry that requires credentials.
images: {registry: registry.example.com, pullSecrets: [registry], agentPullSecrets: [registry], copyAgentPullSecrets: true}
server:
  tls: {proxySecret: pico-tls, upstreamSecret: pico-tls, adminSecret: pico-tls, adminServerName: admin.example.com}
  services: {proxy: {type: NodePort, nodePort: 30443, appProtocol: https}}
injector: {agent: {serverCa: configmap/pico-ca}}
tests: {serverName: pico.example.com, clientTokenSecret: client-token, operatorTokenSecret: operator-token, agentTokenSecret: agent-token}
auth:
  agents: {keysSecret: agent-keys, jwksEntry: jwks.json}
  clients: {keysSecret: client-keys, jwksEntry: jwks.json}
  operators: {keysSecret: operator-keys, jwksEntry: jwks.json}
