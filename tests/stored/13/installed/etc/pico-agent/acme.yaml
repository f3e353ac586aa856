# This file connects acme to whoever runs localhost, through the Pico agent.
#
# They, and anyone they authorize, can then reach:
#   http://127.0.0.1:8080 (as acme-web)
#   127.0.0.1:8080 (as acme-net)
# They can reach nothing else, and only you can change this list. The agent logs each connection.
#
# The agent needs no inbound port. It connects out to localhost:8001 (WebSocket over TLS).
# Keep this file private: its token is a secret.
#
# Check:    sudo ./pico-agent check --config acme.yaml
# Install:  sudo ./pico-agent install acme.yaml
# Status:   sudo /usr/local/bin/pico-agent status
# Stop:     sudo /usr/local/bin/pico-agent stop acme
# Remove:   sudo /usr/local/bin/pico-agent uninstall acme
# On Windows (a preview), use PowerShell as administrator, and .\pico-agent.exe with the same arguments: .\pico-agent.exe install acme.yaml
# For instructions, see customers.md in the agent's archive.
server: wss://localhost:8001
token: pico_secret_e3e089a57c80b4f92c6f03d07ba38a7b3cc56735056002b231cd1e214560b1bc
connection-log: stdout
endpoints:
  - id: acme-web
    address: http://127.0.0.1:8080
  - id: acme-net
    address: proxy://
    allow:
      - 127.0.0.1:8080
