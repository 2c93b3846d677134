#!/usr/bin/env python3
"""A server to stand behind the API's proxy: backend.py ADDRESS PORT [CERTIFICATE KEY].

It tells what it was asked, but for the paths in `answer`, and serves the files below /files from its directory.
"""

import ssl
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

PAGE = b"""<a href="/a"><img alt='>' src=/b><a href="c"><a href="//other/d"><script>'<a href="/e">'</script>"""
CHUNKED = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\nfirst\n\r\n"


class Handler(BaseHTTPRequestHandler):
    def reply(self, body: bytes, status: int = 200, header: str = "Content-Type: text/plain") -> None:
        self.wfile.write(f"HTTP/1.0 {status} X\r\n{header}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)

    def answer(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", "0")))
        if self.path == "/page":
            self.reply(PAGE, header="Content-Type: text/html")
        elif self.path == "/unfinished":
            self.wfile.write(b"HTTP/1.0 200 X\r\nContent-Type: text/html\r\n\r\n" + b" " * 2_000_000)
            self.rfile.read()
        elif self.path == "/moved":
            self.reply(b"", 302, f"Location: http://{self.headers['Host']}/page")
        elif self.path == "/broken":
            self.wfile.write(CHUNKED)
        elif self.path in ("/endless", "/silent"):
            self.wfile.write(CHUNKED if self.path == "/endless" else b"")
            print("holds", self.path, flush=True)
            self.rfile.read()
            print("left", self.path, flush=True)
        elif self.path == "/upgrade":
            self.wfile.write(b"HTTP/1.1 101 X\r\nConnection: Upgrade\r\nUpgrade: shout\r\n\r\nready\n")
            self.wfile.write(self.rfile.readline().upper())
        elif self.path.startswith("/moved/"):
            self.send_response(302)
            self.send_header("Location", self.path.removeprefix("/moved"))
            self.send_header("Content-Length", "0")
            self.end_headers()
        elif self.path.startswith("/files/"):
            self.reply(Path(Path(self.path).name).read_bytes())
        else:
            self.reply(f"{self.command} {self.path} {self.headers['Authorization']} ".encode() + body)


for method in ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"):
    setattr(Handler, f"do_{method}", Handler.answer)
server = ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler)
if sys.argv[3:]:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[3], sys.argv[4])
    server.socket = context.wrap_socket(server.socket, server_side=True)
print("listening", flush=True)
server.serve_forever()
