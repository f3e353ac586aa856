"""Serves one image on loopback while a command runs, since .NET's SDK takes a base image only from a registry.

Usage: registry.py LAYOUT COMMAND... LAYOUT is an extracted OCI archive. In the command, {image} stands for the image's name.
"""

import json
import os
import shutil
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

LAYOUT = Path(sys.argv[1])
MANIFEST = json.loads((LAYOUT / "index.json").read_text(encoding="utf-8"))["manifests"][0]
BLOBS = {f"sha256:{blob.name}": blob for blob in (LAYOUT / "blobs" / "sha256").iterdir()}
TLS_HANDSHAKE = b"\x16"


class Registry(BaseHTTPRequestHandler):
    def handle(self):
        # The SDK tries TLS first.
        if not self.rfile.peek(1).startswith(TLS_HANDSHAKE):
            super().handle()

    def do_GET(self):
        kind, _, digest = self.path.removeprefix("/v2/base/").partition("/")
        if kind == "manifests":
            digest = MANIFEST["digest"]
        if digest not in BLOBS:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Type", MANIFEST["mediaType"] if kind == "manifests" else "application/octet-stream")
        self.send_header("Content-Length", str(BLOBS[digest].stat().st_size))
        self.send_header("Docker-Content-Digest", digest)
        self.end_headers()
        with BLOBS[digest].open("rb") as blob:
            shutil.copyfileobj(blob, self.wfile)

    def log_request(self, code="-", size="-"):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Registry)
threading.Thread(target=server.serve_forever, daemon=True).start()
address = f"127.0.0.1:{server.server_port}"
command = [word.replace("{image}", f"{address}/base:latest") for word in sys.argv[2:]]
sys.exit(subprocess.call(command, env=os.environ | {"DOTNET_CONTAINER_INSECURE_REGISTRIES": address}))
