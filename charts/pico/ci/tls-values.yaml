# TLS on every port, by an authority of the user's; images from a registry that wants a credential.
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
