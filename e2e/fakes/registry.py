#!/usr/bin/env python3
"""A container registry with one image: registry.py PORT ARCHIVE USER PASSWORD.

The image of the archive (the format of `docker save`) is there under every name; names that begin with "private/" want
the user and the password.
"""
import base64
import hashlib
import http.server
import json
import sys
import tarfile

MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def load(path):
    """The registry's blobs by digest, and the manifest."""
    with tarfile.open(path) as archive:
        read = lambda name: archive.extractfile(name).read()
        entry = json.loads(read("manifest.json"))[0]
        config, layers = read(entry["Config"]), [read(name) for name in entry["Layers"]]
    describe = lambda kind, data: {"mediaType": kind, "size": len(data), "digest": digest(data)}
    manifest = {
        "schemaVersion": 2, "mediaType": MANIFEST,
        "config": describe("application/vnd.docker.container.image.v1+json", config),
        "layers": [describe("application/vnd.docker.image.rootfs.diff.tar", layer) for layer in layers]}
    return {digest(blob): blob for blob in [config, *layers]}, json.dumps(manifest).encode()


class Registry(http.server.BaseHTTPRequestHandler):
    # containerd 2 tries TLS first, and knows a plain registry by the status line of the refusal.
    protocol_version = default_request_version = "HTTP/1.1"

    def answer(self, status, kind, data, **headers):
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(data)))
        self.send_header("Docker-Content-Digest", digest(data))
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(data)

    def do_GET(self):
        kind, _, name = self.path.rpartition("/")
        if "/private/" in self.path and self.headers.get("Authorization") != LOGIN:
            self.answer(401, "text/plain", b"who is it?", WWW_Authenticate='Basic realm="test"')
        elif kind.endswith("/manifests"):
            self.answer(200, MANIFEST, manifest)
        elif name in blobs:
            self.answer(200, "application/octet-stream", blobs[name])
        else:
            self.answer(404, "text/plain", b"")

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


blobs, manifest = load(sys.argv[2])
LOGIN = "Basic " + base64.b64encode(":".join(sys.argv[3:5]).encode()).decode()
http.server.ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Registry).serve_forever()
