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
# Status:   sudo /usr/local/bin/pico-agent status
# Stop:     sudo /usr/local/bin/pico-agent stop acme
# Remove:   sudo /usr/local/bin/pico-agent uninstall acme
# On Windows (a preview), use PowerShell as administrator, and .\pico-agent.exe with the same words: .\pico-agent.exe install acme.yaml
# The manual is customers.md, in the agent's archive.
server: wss://localhost:8001
token: pico_secret_7573afbe94df8a352fb3231c806d31a1a238ff066dcc45f1750f9af20af4f19a
connection-log: stdout
endpoints:
  - id: acme-web
    address: http://127.0.0.1:8080
  - id: acme-net
    address: proxy://
    allow:
      - 127.0.0.1:8080
