"""An aggregated API that keeps objects, for the end-to-end tests: the ships of harbour.example.com/v1.

Usage: harbour.py DIR

It listens on loopback with DIR/tls.crt and tls.key, writes its port to DIR/port, and each request to DIR/asked.
DIR/mood changes its ways: "lost" knows no path, "deaf" ends watches at once, "crawls" has slow lists without end.
"""

import json
import ssl
import sys
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, urlsplit

FOLDER = Path(sys.argv[1])
VERSION = "harbour.example.com/v1"
VERBS = ["create", "get", "list", "watch", "patch", "delete"]
RESOURCES = [
    {"name": "ships", "kind": "Ship", "namespaced": True, "verbs": VERBS},
    {"name": "tides", "kind": "Tide", "namespaced": True, "verbs": ["get", "list"]},
]
FINALIZERS = {"Orphan": "orphan", "Foreground": "foregroundDeletion"}

changed = threading.Condition()
ships: dict[tuple[str, str], dict[str, Any]] = {}  # their metadata, by namespace and name
events: list[bytes] = []


def mood() -> str:
    return (FOLDER / "mood").read_text().strip()


def whole(metadata: dict[str, Any]) -> dict[str, Any]:
    return {"apiVersion": VERSION, "kind": "Ship", "metadata": metadata}


def store(metadata: dict[str, Any]) -> dict[str, Any]:
    key = (metadata["namespace"], metadata["name"])
    gone = "deletionTimestamp" in metadata and not metadata.get("finalizers")
    kind = "DELETED" if gone else "MODIFIED" if key in ships else "ADDED"
    ships[key] = {**metadata, "resourceVersion": str(len(events) + 1)}
    ship = whole(ships.pop(key) if gone else ships[key])
    events.append(json.dumps({"type": kind, "object": ship}).encode() + b"\n")
    changed.notify_all()
    return ship


def page(namespace: str, query: dict[str, str]) -> dict[str, Any]:
    found = [whole(ship) for key, ship in sorted(ships.items()) if namespace in ("", key[0])]
    first = int(query.get("continue", 0))
    end = first + 2 if "limit" in query else len(found)  # a server may give fewer than it is asked for
    metadata = {"resourceVersion": str(len(events)), "continue": str(end) if end < len(found) else ""}
    return {"apiVersion": VERSION, "kind": "ShipList", "metadata": metadata, "items": found[first:end]}


def change(method: str, ship: dict[str, Any], body: dict[str, Any]) -> tuple[int, Any]:
    asked = body.get("metadata") or body.get("preconditions", {})
    if any(asked.get(name, ship[name]) != ship[name] for name in ("uid", "resourceVersion")):
        return 409, {}
    if method == "PATCH":
        return 200, store({name: value for name, value in {**ship, **asked}.items() if value is not None})
    finalizers = ship.get("finalizers", [])
    if body.get("propagationPolicy") in FINALIZERS:
        finalizers = [*finalizers, FINALIZERS[body["propagationPolicy"]]]
    return 200, store({**ship, "finalizers": finalizers, "deletionTimestamp": "2026-01-01T00:00:00Z"})


def answer(method: str, parts: list[str], query: dict[str, str], body: dict[str, Any]) -> tuple[int, Any]:
    if not parts:
        return 200, {"kind": "APIResourceList", "groupVersion": VERSION, "resources": RESOURCES}
    namespace, name = [*parts, "", "", ""][1:4:2]
    if method == "POST":
        return 201, store({**body["metadata"], "namespace": namespace, "uid": str(uuid.uuid4())})
    if not name:
        return 200, page(namespace, query)
    if (namespace, name) not in ships:
        return 404, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 404, "details": {"name": name}}
    return (200, whole(ships[namespace, name])) if method == "GET" else change(method, ships[namespace, name], body)


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_: Any) -> None:
        pass

    def watch(self, told: int) -> None:
        self.send_response(200)
        self.end_headers()
        with changed:
            while mood() != "deaf":
                self.wfile.write(b"".join(events[told:]))
                told = len(events)
                changed.wait()
            self.wfile.write(b'{"type": "ERROR", "object": {"kind": "Status", "code": 410}}\n')

    def serve(self) -> None:
        url = urlsplit(self.path)
        query, parts = dict(parse_qsl(url.query)), url.path.split("/")[4:]
        body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
        now = mood()
        with (FOLDER / "asked").open("a") as asked:
            print(now, self.command, self.path, file=asked)
        if "watch" in query:
            self.watch(int(query["resourceVersion"]))
            return
        with changed:
            known = url.path.startswith("/apis/") and now != "lost"
            status, value = answer(self.command, parts, query, body) if known else (404, {})
        if now == "crawls" and "limit" in query:
            time.sleep(8)
            value["metadata"]["continue"] = "1"
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(json.dumps(value))))
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    do_GET = do_POST = do_PATCH = do_DELETE = serve


def main() -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(FOLDER / "tls.crt", FOLDER / "tls.key")
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    (FOLDER / "port").write_text(str(server.server_address[1]))
    server.serve_forever()


if __name__ == "__main__":
    main()
