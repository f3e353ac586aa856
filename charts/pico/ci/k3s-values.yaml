# k3s: its ServiceLB opens the proxy port, 8000, on every node. Only the nodes that run a server answer.
server: {services: {proxy: {type: LoadBalancer}}}
# A published proxy port requires tokens. First create the Secrets pico-clients (docs/tokens.md#create-the-client-signing-key) and
# pico-test (docs/publish.md#create-a-test-token).
auth: {clients: {keysSecret: pico-clients, publicKeyEntries: [clients.pub]}}
tests: {clientTokenSecret: pico-test}
