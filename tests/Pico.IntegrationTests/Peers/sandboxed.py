"""A service, its client, and Pico between them, all on this machine's loopback. Prints what they saw as JSON.

Usage: sandboxed.py SERVER AGENT, each a JSON array with the command that starts the program.
"""
import http.client
import json
import socket
import struct
import subprocess
import sys
import threading
import time

PATIENCE = 180
LARGE = 4 << 20
posts = []


def serve(connection):
    with connection, connection.makefile("rb") as reader:
        while line := reader.readline():
            path = line.split()[1]
            length = int(http.client.parse_headers(reader).get("Content-Length", 0))
            reader.read(length)
            if path == b"/order":
                # It has acted on the request, and then ends without an answer.
                posts.append(path)
                connection.shutdown(socket.SHUT_WR)
                time.sleep(0.05)
                connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                return
            if path == b"/keep":
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
                continue
            # Only the close ends this answer.
            connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n" + b"x" * (LARGE if path == b"/large" else 1))
            return


def accept(listener):
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()


def connect():
    return http.client.HTTPConnection("127.0.0.1", 8000, timeout=PATIENCE)


def ask(client, method, path, body=None):
    client.request(method, path, body, {"x-pico-endpoint": "shop"})
    response = client.getresponse()
    response.read()
    return response.status


def wait_until_served():
    end = time.monotonic() + PATIENCE
    while time.monotonic() < end:
        try:
            if ask(connect(), "GET", "/keep") == 200:
                return
        except ConnectionError:
            pass
        time.sleep(0.2)
    sys.exit("The endpoint did not answer.")


def count_acknowledged(address):
    with socket.create_connection(address) as probe:
        probe.sendall(b"GET /keep HTTP/1.1\r\n\r\n")
        probe.recv(4096)
        return struct.unpack_from("q", probe.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 128), 120)[0]


def post_on_a_kept_connection():
    client = connect()
    ask(client, "GET", "/keep")
    return ask(client, "POST", "/order", b"one book")


def time_an_answer_that_ends_by_closing():
    began = time.monotonic()
    ask(connect(), "GET", "/close")
    return time.monotonic() - began


def read_slowly():
    with socket.create_connection(("127.0.0.1", 8000), PATIENCE) as client:
        client.sendall(b"GET /large HTTP/1.0\r\nx-pico-endpoint: shop\r\n\r\n")
        client.shutdown(socket.SHUT_WR)
        received = 0
        while data := client.recv(65536):
            received += len(data)
            time.sleep(len(data) / (2 << 20))
        return received > LARGE


def main():
    listener = socket.create_server(("127.0.0.1", 4000))
    threading.Thread(target=accept, args=(listener,), daemon=True).start()
    server, agent = map(json.loads, sys.argv[1:])
    # The sandbox ends them when this script ends.
    subprocess.Popen([*server, "server", "--cluster.bind-addr", "127.0.0.1:0"], stdout=sys.stderr)
    subprocess.Popen([*agent, "agent", "shop/127.0.0.1:4000", "--server", "ws://127.0.0.1:8001"], stdout=sys.stderr)
    wait_until_served()
    print(json.dumps({
        "acknowledged": count_acknowledged(listener.getsockname()),
        "statuses": [post_on_a_kept_connection() for _ in range(3)],
        "posts": len(posts),
        "quickestClose": min(time_an_answer_that_ends_by_closing() for _ in range(5)),
        "isLargeAnswerWhole": read_slowly(),
    }))


main()
