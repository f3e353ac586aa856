# kind has no load balancer. Map port 30080 to the host with extraPortMappings, and load the images with kind load docker-image.
server: {services: {proxy: {type: NodePort, nodePort: 30080}}}
controller: {replicas: 1}
# A published proxy port requires tokens. First create the Secrets pico-clients (docs/tokens.md#create-the-client-signing-key) and
# pico-test (docs/publish.md#create-a-test-token).
auth: {clients: {keysSecret: pico-clients, publicKeyEntries: [clients.pub]}}
tests: {clientTokenSecret: pico-test}
