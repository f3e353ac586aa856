#!/bin/sh
# Requests a customer's wiki in four ways. TOKEN holds a token for acme-net, and acme-ca.pem the CA of the wiki.
# Run a separate curl process for each customer, because curl can reuse a connection after the proxy credentials change.

# SOCKS5. With socks5h, the customer's agent resolves the hostname.
curl -x "socks5h://acme-net:$TOKEN@pico-proxy.pico:8000" http://wiki.corp

# The HTTP proxy.
curl -x "http://acme-net:$TOKEN@pico-proxy.pico:8000" http://wiki.corp

# A proxy port with TLS, whose CA is in ca.pem.
curl -x "https://acme-net:$TOKEN@pico.example.com" --proxy-cacert ca.pem --cacert acme-ca.pem https://wiki.corp

# CONNECT with a bearer token.
curl --proxytunnel -x http://pico-proxy.pico:8000 \
  --proxy-header "Proxy-Authorization: Bearer $TOKEN" --proxy-header "x-pico-endpoint: acme-net" http://wiki.corp
