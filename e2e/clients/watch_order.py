"""watch_order.py PORT CERTIFICATE KEY: checks that the events of a write are sent before the next write is answered."""

import http.client
import json
import select
import ssl
import sys

ROUNDS = 300
WATCHES = 8  # so that each HTTP thread has some

context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname = False
context.verify_mode = ssl.CERT_NONE
context.load_cert_chain(sys.argv[2], sys.argv[3])


def connect():
    return http.client.HTTPSConnection("127.0.0.1", int(sys.argv[1]), context=context, timeout=60)


def watch_namespaces():
    connection = connect()
    connection.request("GET", "/api/v1/namespaces?watch=1&labelSelector=order")
    return connection.getresponse()


def create(path, name):
    body = json.dumps({"metadata": {"name": name, "labels": {"order": ""}}})
    writer.request("POST", f"/api/v1/{path}", body, {"Content-Type": "application/json"})
    response = writer.getresponse()
    assert response.status == 201, response.read()
    response.read()


def read_event(stream):
    """Takes the whole chunk, so that nothing of it makes the socket readable later."""
    size = int(stream.fp.readline(), 16)
    return json.loads(stream.fp.read(size + 2))["object"]["metadata"]["name"]


writer = connect()
watches = [watch_namespaces() for _ in range(WATCHES)]
for i in range(ROUNDS):
    name = f"order-{i}"
    create("namespaces", name)
    create(f"namespaces/{name}/secrets", name)
    assert len(select.select(watches, [], [], 0)[0]) == WATCHES, f"a watch has not heard of {name} yet"
    assert all(read_event(stream) == name for stream in watches)
