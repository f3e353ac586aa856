"""Usage: shop_grpc.py PORT
The methods of shop_node.js, on gRPC's C core."""
import itertools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc

orders = itertools.count(1)


def download(_request, _call):
    return itertools.repeat(bytes(1_000_000), 20)


def order(_request, call):
    roles = [value for key, value in call.invocation_metadata() if key == "role"]
    yield f"{next(orders)} {'|'.join(roles)}".encode()


def ticks(_request, _call):
    for _ in range(10):
        yield b"tick"
        time.sleep(2.5)


methods = {method.__name__: grpc.unary_stream_rpc_method_handler(method) for method in (download, order, ticks)}
server = grpc.server(ThreadPoolExecutor(32), [grpc.method_handlers_generic_handler("shop", methods)])
server.add_insecure_port(f"127.0.0.1:{sys.argv[1]}")
server.start()
server.wait_for_termination()
