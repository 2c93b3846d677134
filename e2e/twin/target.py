"""The HTTP server that the scenarios' probes and hooks ask."""

import contextlib
import http.server
import os
import signal

from hosts import TEST_ADDRESS, until
from spec import TEST_PORT


class Handler(http.server.BaseHTTPRequestHandler):
    """/NAMESPACE/FILE succeeds if the scenario has that file. /NAMESPACE/hook/CONTAINER/WHEN/STATUS is logged."""

    def do_GET(self):
        namespace, file, *hook = self.path.strip("/").split("/")
        play = self.server.plays[namespace]
        if hook and hook[1] == "postStart":  # by the container, after its first lines
            until(lambda: play.tell(hook[0]), 20)
            play.output(hook[0], "log postStart")
        elif hook:
            with (play.directory / "log").open("a") as log:
                log.write(f"{hook[0]} {hook[1]}\n")
        if hook:
            (play.directory / "agent").write_text(self.headers["User-Agent"])
        self.send_response(int(hook[2]) if hook else 200 if play.has(file) else 500)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 512

    def server_bind(self):  # without the lookup of its own name
        self.socket.bind(self.server_address)

    def handle_error(self, *_):  # a client that was killed
        pass


@contextlib.contextmanager
def serving(plays):
    """In a process of its own, with a high priority, since a late answer changes the outcome. No thread may be running yet."""
    server = Server((TEST_ADDRESS, TEST_PORT), Handler)
    server.plays = {play.namespace: play for play in plays}
    pid = os.fork()
    if not pid:
        with contextlib.suppress(OSError):
            os.nice(-15)
        parent = os.getppid()
        server.timeout = 1
        while os.getppid() == parent:
            server.handle_request()
        os._exit(0)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
