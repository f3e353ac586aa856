"""Requests a customer's wiki. TOKEN holds a token for acme-net, and acme-ca.pem the CA of the wiki."""

import os
import requests

# Use the HTTP proxy, because PySocks 1.7.1 cannot send passwords longer than 127 bytes.
proxy = f"http://acme-net:{os.environ['TOKEN']}@pico-proxy.pico:8000"
with requests.Session() as session:
    session.trust_env = False  # otherwise, proxy variables override the next line
    session.proxies = {"http": proxy, "https": proxy}
    print(session.get("https://wiki.corp", verify="acme-ca.pem", timeout=30).text)
