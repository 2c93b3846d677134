"""Receives alerts: receiver.py HTTP_PORT SMTP_PORT [HOST]. Appends to the files `posts` and `mails`; while there is a file
`no-posts` or `no-mails`, it refuses those. While there is `slow-mails`, it takes mails and does not say so."""

import asyncio
import email
import http.server
import os
import sys

from aiosmtpd.controller import Controller


def keep(name: str, text: bytes) -> bool:
    if os.path.exists(f"no-{name}"):
        return False
    with open(name, "ab") as file:
        file.write(text + b"\n")
    return True


class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        kept = keep("posts", self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204 if kept else 503)
        self.end_headers()
        if not kept:
            self.wfile.write(f"no room at {self.path}".encode())


class Mailbox:
    async def handle_DATA(self, _server, _session, envelope) -> str:
        mail = email.message_from_bytes(envelope.content)
        head = f"{envelope.rcpt_tos[0]}: {mail['Subject']}\n".encode()
        kept = keep("mails", head + mail.get_payload(decode=True))
        while os.path.exists("slow-mails"):
            await asyncio.sleep(0.2)
        return "250 OK" if kept else "451 Later"


HOST = sys.argv[3] if len(sys.argv) > 3 else "127.0.0.1"
Controller(Mailbox(), HOST, int(sys.argv[2]), server_hostname="localhost", ready_timeout=60).start()
http.server.HTTPServer((HOST, int(sys.argv[1])), Hook).serve_forever()
