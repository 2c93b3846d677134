"""agent_client.py DATA_DIR HOST: speaks the protocol of a stopped agent to its server.

Each line of the input is a subscription or a request. For each, it prints what the server sends. With "stream": true
in a request, that is the whole stream, and not only its reply.
"""

import json
import socket
import ssl
import struct
import sys
import tempfile
from pathlib import Path

MESSAGE, OPEN, DATA, END, CLOSE = 1, 3, 4, 6, 7


def connect(data_dir, host):
    stored = json.loads(Path(data_dir, "agent-credentials.json").read_text())
    context = ssl.create_default_context(cadata=stored["ca"])
    with tempfile.NamedTemporaryFile("w") as pem:
        print(stored["certificate"], stored["key"], sep="\n", file=pem, flush=True)
        context.load_cert_chain(pem.name)
    link = context.wrap_socket(socket.create_connection((host, 6443), 60), server_hostname="kubernetes.default.svc")
    link.sendall(b"GET /katena/v1/agent/connect HTTP/1.1\r\nHost: x\r\nUpgrade: katena-agent.v1\r\n\r\n")
    stream = link.makefile("rwb")
    while stream.readline().strip():
        pass
    return stream


def send(link, kind, number, text):
    link.write(struct.pack("<BII", kind, number, len(text)) + text.encode())
    link.flush()


def response(link, number):
    while True:
        kind, stream, length = struct.unpack("<BII", link.read(9))
        payload = link.read(length)
        if kind == DATA and stream == number:
            return "reply " + payload[4 : 4 + struct.unpack_from("<I", payload)[0]].decode()
        if kind == MESSAGE and "feed" in json.loads(payload) and "synced" not in json.loads(payload):
            return payload.decode()


def whole_stream(link, number):
    received = b""
    while True:
        kind, stream, length = struct.unpack("<BII", link.read(9))
        payload = link.read(length)
        if stream == number and kind == DATA:
            received += payload
        if stream == number and kind in (END, CLOSE):
            return received


def main():
    link = connect(*sys.argv[1:])
    send(link, MESSAGE, 0, '{"hello": {}}')
    for i, line in enumerate(sys.stdin):
        send(link, OPEN if "op" in json.loads(line) else MESSAGE, 2 * i + 1, line)
        print((whole_stream if json.loads(line).get("stream") else response)(link, 2 * i + 1))


main()
