"""What extends the API, for the end-to-end tests: admission webhooks.

Usage: extension.py ADDRESS DIR

DIR has tls.crt and tls.key. The port is written to DIR/port once it listens.
"""

import base64
import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingTCPServer
from typing import Any


def sign(request: dict[str, Any]) -> dict[str, Any]:
    patch = [{"op": "add", "path": "/metadata/annotations", "value": {"by": request["userInfo"]["username"]}}]
    encoded = base64.b64encode(json.dumps(patch).encode()).decode()
    return {"allowed": True, "patchType": "JSONPatch", "patch": encoded, "warnings": ["signed"]}


def guard(request: dict[str, Any]) -> dict[str, Any]:
    command = request["object"]["command"]
    return {"allowed": "rm" not in command, "status": {"code": 403, "message": "no " + " ".join(command)}}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def body(self) -> Any:
        return json.loads(self.rfile.read(int(self.headers["Content-Length"])))

    def reply(self, status: int, value: Any) -> None:
        text = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    def do_POST(self) -> None:
        review = self.body()
        request = review.pop("request")
        webhook = {"/sign": sign, "/guard": guard}.get(self.path.split("?")[0])
        if webhook:  # any other never answers
            self.reply(200, {**review, "response": {"uid": request["uid"], **webhook(request)}})


def main() -> None:
    folder = Path(sys.argv[2])
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    server = ThreadingTCPServer((sys.argv[1], 0), Handler)
    server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    (folder / "port").write_text(str(server.server_address[1]))
    server.serve_forever()


if __name__ == "__main__":
    main()
