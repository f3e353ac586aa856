# The certificates of the webhook and for agents by cert-manager, the gossip key from an existing Secret.
injector: {certificate: {source: cert-manager}}
server: {tls: {upstreamIssuerRef: {kind: ClusterIssuer, name: letsencrypt}, upstreamServerName: agents.example.com}}
cluster: {gossipKey: {existingSecret: my-gossip-keys, entries: [new, old]}}
