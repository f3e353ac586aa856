"""Queries a customer's database with psycopg. PGPASSWORD holds the password, and acme-ca.pem the database's CA."""

import os
import urllib.request

import psycopg

# The request for an address must bypass HTTP proxies.
direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
address = direct.open(os.environ["PICO_FORWARD_URL"] + "/acme-db", data=b"", timeout=30).read().decode().strip()

# The driver connects to hostaddr, and verifies the certificate against host.
connection = psycopg.connect(host="db.corp", hostaddr=address, port=15432, user="postgres", sslmode="verify-full", sslrootcert="acme-ca.pem")
print(connection.execute("select 42").fetchone()[0])
