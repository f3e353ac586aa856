"""Runs an agent and forward with a memory limit, on a kernel that lacks something. Prints as JSON how far their receive windows have grown.

Usage: receive_windows.py SERVER AGENT KERNEL ENOUGH PORTS. The first two are JSON arrays with a program's command, and the last one with five free ports.
KERNEL is a key of KERNELS. A seccomp filter makes this kernel answer the two programs like that one.
"""
import ctypes
import json
import os
import platform
import signal
import socket
import struct
import subprocess
import sys
import threading
import time

HOST, PATIENCE, TRANSFER, OWN_BUFFER, TRIES = "127.0.0.1", 180, 8 << 20, 4 << 10, 10
HEAP_OF_128_MIB = {"DOTNET_GCHeapHardLimit": "6000000"}  # hexadecimal

SET, GET = {"x86_64": (54, 55), "aarch64": (208, 209)}[platform.machine()]
BUF_LOCK, RCVLOWAT, WINDOW_CLAMP = (socket.SOL_SOCKET, 72), (socket.SOL_SOCKET, socket.SO_RCVLOWAT), (socket.IPPROTO_TCP, socket.TCP_WINDOW_CLAMP)
ALLOW, KILL, PRETEND, UNKNOWN = 0x7FFF0000, 0x80000000, 0x50000, 0x50000 + 92  # the last two return 0 and ENOPROTOOPT
# On 5.15 the clamp makes a connection hang now and then. Here it kills the program each time.
FATAL_CLAMP = (SET, WINDOW_CLAMP, KILL)
KERNELS = {
    "as-it-is": [],
    "5.15": [FATAL_CLAMP],
    "5.10": [FATAL_CLAMP, (SET, BUF_LOCK, UNKNOWN), (GET, BUF_LOCK, UNKNOWN)],
    "pretends": [FATAL_CLAMP, (SET, BUF_LOCK, PRETEND), (GET, BUF_LOCK, UNKNOWN), (SET, RCVLOWAT, PRETEND)],
}


def install_filter(rules):
    """In classic BPF over struct seccomp_data, which has the call's number at 0, and its second and third argument at 24 and 32."""
    load, skip_unless_equal, answer = 0x20, 0x15, 0x06
    steps = []
    for call, (level, name), action in rules:
        for offset, value, skipped in ((0, call, 5), (24, level, 3), (32, name, 1)):
            steps += [(load, 0, 0, offset), (skip_unless_equal, 0, skipped, value)]
        steps.append((answer, 0, 0, action))
    steps.append((answer, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
    program = ctypes.create_string_buffer(struct.pack("HP", len(steps), ctypes.addressof(code)))
    no_new_privileges, set_seccomp, with_filter = 38, 22, 2
    for arguments in ((no_new_privileges, 1, 0, 0, 0), (set_seccomp, with_filter, ctypes.addressof(program), 0, 0)):
        if ctypes.CDLL(None).prctl(*map(ctypes.c_ulong, arguments)) != 0:
            raise OSError("This kernel takes no seccomp filter.")


def connect(entry, listener, programs):
    """Both ends of a connection through Pico, once it carries one."""
    end = time.monotonic() + PATIENCE
    listener.settimeout(1)
    while time.monotonic() < end:
        if ended := [(program.args, program.returncode) for program in programs if program.poll() is not None]:
            sys.exit(f"A program has ended: {ended}")
        try:
            client = socket.create_connection((HOST, entry), PATIENCE)
        except ConnectionError:
            time.sleep(0.2)
            continue
        if service := accept_from(client, listener):
            return client, service
        client.close()
    sys.exit("The endpoint did not answer.")


def accept_from(client, listener):
    """None unless the client's byte arrives. The agent also connects by itself, and for earlier clients."""
    own = os.urandom(8)
    try:
        client.sendall(own)
        while True:
            service = listener.accept()[0]
            service.settimeout(PATIENCE)
            if service.recv(len(own)) == own:
                return service
    except (TimeoutError, ConnectionError):
        return None


def measure_window(sender, reader, program):
    """After a fast transfer, the program is stopped, and the sender sends as much as it can."""
    sender.settimeout(PATIENCE)
    sending = threading.Thread(target=sender.sendall, args=(bytes(TRANSFER),), daemon=True)
    sending.start()
    receive(reader, TRANSFER)
    sending.join()
    program.send_signal(signal.SIGSTOP)
    os.waitpid(program.pid, os.WUNTRACED)
    sender.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, OWN_BUFFER // 2)
    sender.settimeout(0.5)
    taken = 0
    try:
        while True:
            taken += sender.send(bytes(OWN_BUFFER))
    except TimeoutError:
        program.send_signal(signal.SIGCONT)
    receive(reader, taken)
    return taken - OWN_BUFFER


def receive(reader, count):
    while count > 0:
        data = reader.recv(1 << 20)
        if not data:
            sys.exit("The transfer was cut.")
        count -= len(data)


def main():
    server, agent, ports = (json.loads(sys.argv[index]) for index in (1, 2, 5))
    rules, enough = KERNELS[sys.argv[3]], int(sys.argv[4])
    proxy, upstream, admin, entry, service = (f"{HOST}:{port}" for port in ports)
    limited = {"stdout": sys.stderr, "env": os.environ | HEAP_OF_128_MIB, "preexec_fn": (lambda: install_filter(rules)) if rules else None}
    listener, programs = socket.create_server((HOST, ports[4])), []
    try:
        programs.append(subprocess.Popen([*agent, "agent", f"db/tcp://{service}", "--server", f"ws://{upstream}"], **limited))
        programs.append(subprocess.Popen([*agent, "forward", f"{entry}=db", "--server", f"ws://{proxy}"], **limited))
        addresses = {"proxy": proxy, "upstream": upstream, "admin": admin, "cluster": f"{HOST}:0"}
        programs.append(subprocess.Popen([*server, "server", *(f"--{name}.bind-addr={at}" for name, at in addresses.items())], stdout=sys.stderr))
        windows = {"agent": 0, "forward": 0}
        # A window grows only for a reader that is fast, which a busy machine may prevent for a while.
        for _ in range(TRIES):
            if min(windows.values()) >= enough:
                break
            client, far = connect(ports[3], listener, programs)
            windows["agent"] = max(windows["agent"], measure_window(far, client, programs[0]))
            client, far = connect(ports[3], listener, programs)
            windows["forward"] = max(windows["forward"], measure_window(client, far, programs[1]))
        print(json.dumps(windows))
    finally:
        for program in programs:
            program.kill()


main()
