# This file connects initech to whoever runs localhost, through the Pico agent.
#
# They, and anyone they authorize, can then reach:
#   tcp://127.0.0.1:2525 (as initech-mail)
# They can reach nothing else, and only you can change this list. The agent logs each connection.
#
# The agent needs no inbound port. It connects out to localhost:8001 (WebSocket over TLS).
# Keep this file private: its token is a secret.
#
# Check:    sudo ./pico-agent check --config initech.yaml
# Install:  sudo ./pico-agent install initech.yaml
# Status:   sudo /usr/local/bin/pico-agent status
# Stop:     sudo /usr/local/bin/pico-agent stop initech
# Remove:   sudo /usr/local/bin/pico-agent uninstall initech
# On Windows (a preview), use PowerShell as administrator, and .\pico-agent.exe with the same arguments: .\pico-agent.exe install initech.yaml
# For instructions, see customers.md in the agent's archive.
server: wss://localhost:8001
token: pico_secret_71d07594f6907700e908bbdf21218759177e067701dde669ba9733113450c9c8
connection-log: stdout
endpoints:
  - id: initech-mail
    address: tcp://127.0.0.1:2525
    send-proxy: v2
