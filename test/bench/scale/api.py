"""What the programs of ./hack/bench --scale share: a client of the node that BENCH_HOST and BENCH_PORT name."""
import http.client
import json
import os
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor

PATIENCE_S = 120
IMAGE = "katena.local/busybox:1"
MERGE = "application/merge-patch+json"

tls = ssl.create_default_context(cafile=os.environ["BENCH_CA"])
tls.load_cert_chain(os.environ["BENCH_CERT"], os.environ["BENCH_KEY"])
local = threading.local()


def connect():
    return http.client.HTTPSConnection(os.environ["BENCH_HOST"], int(os.environ["BENCH_PORT"]), timeout=PATIENCE_S, context=tls)


def call(method, path, body=None, kind="application/json"):
    """One request, which has to succeed, on this thread's connection."""
    if not hasattr(local, "connection"):
        local.connection = connect()
    try:
        local.connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": kind})
        answer = local.connection.getresponse()
    except OSError:
        del local.connection
        raise
    text = answer.read()
    if answer.status not in (200, 201):
        raise RuntimeError(f"{method} {path}: {answer.status} {text.decode()}")
    return json.loads(text)


def create_all(objects, clients=8):
    """objects: pairs of path and object."""
    with ThreadPoolExecutor(clients) as pool:
        return list(pool.map(lambda pair: call("POST", *pair), objects))


def watch(path, query="", since=None):
    """The answer to a watch from now on, or since a list; a line for each event."""
    connection = connect()  # this thread's may have been idle for too long
    if not since:
        connection.request("GET", f"{path}?limit=1")
        since = json.load(connection.getresponse())
    version = since["metadata"]["resourceVersion"]
    connection.request("GET", f"{path}?watch=1&resourceVersion={version}&{query}")
    return connection.getresponse()


def changes(answer):
    for line in answer:
        event = json.loads(line)
        if event["type"] == "ERROR":
            raise RuntimeError(event["object"]["message"])
        yield event["object"]
    raise RuntimeError("the watch has ended")
