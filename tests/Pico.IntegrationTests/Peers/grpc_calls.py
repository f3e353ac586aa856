"""Usage: grpc_calls.py ADDRESS METHOD...
Calls all methods of the endpoint rpc at once, and prints each message and each status code."""
import contextlib
import os
import sys
from concurrent.futures import ThreadPoolExecutor

import grpc

address, *methods = sys.argv[1:]
channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])


def run(method):
    call = channel.unary_stream(f"/faults/{method}")(b"", metadata=[("x-pico-endpoint", "rpc")])
    with contextlib.suppress(grpc.RpcError):
        for message in call:
            os.write(1, f"{method} message {message.decode()}\n".encode())
    os.write(1, f"{method} code {call.code().value[0]}\n".encode())


with ThreadPoolExecutor(len(methods)) as pool:
    list(pool.map(run, methods))
