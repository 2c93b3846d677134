"""Receives alerts: receiver.py HTTP_PORT SMTP_PORT. Appends to the files `posts` and `mails`; while there is a file
`no-posts` or `no-mails`, it refuses those."""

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
        self.send_response(204 if keep("posts", self.rfile.read(int(self.headers["Content-Length"]))) else 503)
        self.end_headers()


class Mailbox:
    async def handle_DATA(self, _server, _session, envelope) -> str:
        mail = email.message_from_bytes(envelope.content)
        head = f"{envelope.rcpt_tos[0]}: {mail['Subject']}\n".encode()
        return "250 OK" if keep("mails", head + mail.get_payload(decode=True)) else "451 Later"


Controller(Mailbox(), "127.0.0.1", int(sys.argv[2]), server_hostname="localhost", ready_timeout=60).start()
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Hook).serve_forever()
