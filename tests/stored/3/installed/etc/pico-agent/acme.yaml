# This file connects acme to whoever runs localhost, through the Pico agent.
#
# They, and those whom they let in, can then reach:
#   http://127.0.0.1:8080 (as acme-web)
#   127.0.0.1:8080 (as acme-net)
# They can reach nothing else, and only you can change this list. The agent logs each connection.
#
# The agent needs no inbound port. It connects out to localhost:8001 (WebSocket over TLS).
# Keep this file private: its token is a secret.
#
# Check:    sudo ./pico-agent check --config acme.yaml
# Install:  sudo ./pico-agent install acme.yaml
# Status:   sudo pico-agent status
# Remove:   sudo pico-agent uninstall acme
# The manual is customers.md, in the agent's archive.
server: wss://localhost:8001
token: pico_secret_7859fcea7a9763a769ce22e1a9fc457e93306501e83647bb5e8c69a5b4aa16a0
connection-log: stdout
endpoints:
  - id: acme-web
    address: http://127.0.0.1:8080
  - id: acme-net
    address: proxy://
    allow:
      - 127.0.0.1:8080
