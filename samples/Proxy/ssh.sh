#!/bin/sh
# Runs a command on a customer's host. TOKEN holds a token for acme-net.
# It uses Nmap's ncat, because OpenBSD's nc does not support SOCKS5 authentication.
# HostKeyAlias distinguishes hosts that have the same name at different customers.

NCAT_PROXY_AUTH=acme-net:$TOKEN ssh -o HostKeyAlias=acme.build.corp \
  -o ProxyCommand='ncat --proxy pico-proxy.pico:8000 --proxy-type socks5 %h %p' build.corp hostname
