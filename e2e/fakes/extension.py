"""What extends the API, for the end-to-end tests: admission webhooks, and an aggregated API.

Usage: extension.py ADDRESS DIR

DIR has tls.crt and tls.key, and clients.crt if clients need a certificate of that CA.
The port is written to DIR/port once it listens. The objects of boats.example.com are the files
DIR/NAMESPACE/RESOURCE/NAME, each with the names of its finalizers in it. Nine of them are too large for one answer.
"""

import base64
import json
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

BOATS = "/apis/boats.example.com/v1"
BOAT_VERBS = {"sails": ["list", "delete", "deletecollection"], "ropes": ["list", "delete"]}


def sign(request: dict[str, Any]) -> dict[str, Any]:
    patch = [{"op": "add", "path": "/metadata/annotations", "value": {"by": request["userInfo"]["username"]}}]
    encoded = base64.b64encode(json.dumps(patch).encode()).decode()
    return {"allowed": True, "patchType": "JSONPatch", "patch": encoded, "warnings": ["signed"]}


def guard(request: dict[str, Any]) -> dict[str, Any]:
    command = request["object"]["command"]
    return {"allowed": "rm" not in command, "status": {"code": 403, "message": "no " + " ".join(command)}}


def slow(request: dict[str, Any]) -> dict[str, Any]:
    with Path(sys.argv[2], "asked").open("a") as asked:
        print(request["name"], file=asked)
    time.sleep(3)
    return {"allowed": True}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def body(self) -> Any:
        return json.loads(self.rfile.read(int(self.headers["Content-Length"])))

    def reply(self, status: int, value: Any, *headers: tuple[str, str]) -> None:
        text = json.dumps(value).encode()
        self.send_response(status)
        for header in (("Content-Type", "application/json"), *headers):
            self.send_header(*header)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def boat_files(self) -> list[Path]:
        namespace, resource, *name = urlsplit(self.path).path.split("/")[5:]
        folder = Path(sys.argv[2], namespace, resource)
        return [folder / unquote(name[0])] if name else sorted(folder.glob("*"))

    def do_HEAD(self) -> None:
        self.send_response(int(self.path[-3:]))
        self.end_headers()

    def do_DELETE(self) -> None:
        if urlsplit(self.path).path.endswith("/ropes"):
            self.reply(405, {})
            return
        for file in self.boat_files():
            if not file.read_text():
                file.unlink()
        self.reply(200, {"kind": "Status", "status": "Success"})

    def do_GET(self) -> None:
        if self.path == BOATS:
            resources = [{"name": name, "namespaced": True, "verbs": verbs} for name, verbs in BOAT_VERBS.items()]
            self.reply(200, {"kind": "APIResourceList", "groupVersion": self.path[6:], "resources": resources})
        elif self.path.startswith(BOATS):
            items = [{"metadata": {"name": f.name, "finalizers": f.read_text().split()}} for f in self.boat_files()]
            query = dict(parse_qsl(urlsplit(self.path).query))
            first = int(query.get("continue", 0))
            end = first + int(query["limit"])
            large = [{**item, "hemp": "x" * 2_000_000} for item in items[first:end]]
            self.reply(200, {"metadata": {"continue": str(end) if end < len(items) else ""}, "items": large})
        elif self.path == "/apis/kites.example.com/v2":
            self.reply(500, {})
        elif self.path.endswith("/moved"):
            self.reply(307, {}, ("Location", "red"))
        elif self.path.endswith("/busy"):
            self.reply(429, {}, ("Retry-After", "7"), ("Cache-Control", "max-age=3"))
        elif "/bare/" in self.path:
            self.do_HEAD()
        elif "/silent" in self.path:
            self.close_connection = False
        elif self.path.count("/") == 3:
            kites = {"name": "kites", "kind": "Kite", "namespaced": True, "verbs": ["create", "list", "watch"]}
            self.reply(200, {"kind": "APIResourceList", "groupVersion": self.path[6:], "resources": [kites]})
        elif "watch=true" in self.path:  # one event, and no end
            event = b'{"type": "ADDED"}\n'
            self.send_response(200)
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            self.wfile.write(b"%x\r\n%s\r\n" % (len(event), event))
            self.close_connection = False
        elif "/wind" in self.path:
            self.reply(200, {"items": [{"metricName": "wind", "value": "20"}]})
        else:
            user = [self.headers["X-Remote-User"], *self.headers.get_all("X-Remote-Group", [])]
            kite = {"metadata": {"name": "red"}, "askedBy": user, "query": urlsplit(self.path).query}
            self.reply(200, {"kind": "KiteList", "apiVersion": "kites.example.com/v1", "items": [kite]})

    def do_POST(self) -> None:
        if self.path.startswith("/apis/"):
            self.reply(201, self.body())
            return
        review = self.body()
        request = review.pop("request")
        webhook = {"/sign": sign, "/guard": guard, "/slow": slow}.get(self.path.split("?")[0])
        if webhook:  # any other never answers
            self.reply(200, {**review, "response": {"uid": request["uid"], **webhook(request)}})


def main() -> None:
    folder = Path(sys.argv[2])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    if (folder / "clients.crt").exists():
        tls.verify_mode = ssl.CERT_REQUIRED
        tls.load_verify_locations(folder / "clients.crt")
    server = ThreadingTCPServer((sys.argv[1], 0), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    (folder / "port").write_text(str(server.server_address[1]))
    server.serve_forever()


if __name__ == "__main__":
    main()
