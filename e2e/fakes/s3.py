"""s3.py PORT [PERIOD]: a bucket with versioning that wants checksums, as with Object Lock, and throttles some requests.

GET /stale tells how many versions and delete markers it has beside the current objects. Signatures are not checked.
"""

import base64
import hashlib
import itertools
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

THROTTLED = {3: 503, 4: 429, 5: 503, 6: 503}  # of each PERIOD requests
PERIOD = int(sys.argv[2]) if sys.argv[2:] else 100
bucket: dict[str, list[tuple[str, bytes | None]]] = {}  # the newest first; None is a delete marker
requests = itertools.count()


def current(key: str) -> bytes | None:
    return bucket[key][0][1] if bucket.get(key) else None


def list_objects(prefix: str) -> str:
    keys = "".join(f"<Key>{key}</Key>" for key in bucket if key.startswith(prefix) and current(key) is not None)
    return f"<ListBucketResult>{keys}</ListBucketResult>"


def list_versions(prefix: str) -> str:
    text = ""
    for key in sorted(key for key in bucket if key.startswith(prefix)):
        for age, (version, content) in enumerate(bucket[key]):
            kind = "DeleteMarker" if content is None else "Version"
            text += f"<{kind}><Key>{key}</Key><VersionId>{version}</VersionId><IsLatest>{str(not age).lower()}</IsLatest>"
            text += f"<LastModified>2000-01-01T00:00:00Z</LastModified></{kind}>"
    return f"<ListVersionsResult>{text}</ListVersionsResult>"


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, body: bytes = b"", version: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        if version:
            self.send_header("x-amz-version-id", version)
        self.end_headers()
        self.wfile.write(body)

    def serve(self) -> None:
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        key = unquote(url.path)[1:].partition("/")[2]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        checksum = base64.b64encode(hashlib.md5(body).digest()).decode()
        number = next(requests)
        if url.path == "/stale":
            self.answer(200, b"%d" % sum(len(bucket[key]) - (current(key) is not None) for key in bucket))
        elif number % PERIOD in THROTTLED:
            self.answer(THROTTLED[number % PERIOD], b"<Code>SlowDown</Code>")
        elif self.command == "PUT" and self.headers.get("Content-MD5") != checksum:
            self.answer(400, b"<Code>InvalidRequest</Code>")
        elif "versionId" in query:
            bucket[key] = [each for each in bucket[key] if each[0] != query["versionId"]]
            self.answer(204)
        elif self.command != "GET":
            bucket.setdefault(key, []).insert(0, (str(number), body if self.command == "PUT" else None))
            self.answer(200, version=str(number))
        elif not key:
            self.answer(200, (list_versions if "versions" in query else list_objects)(query["prefix"]).encode())
        elif (content := current(key)) is None:
            self.answer(404, b"<Code>NoSuchKey</Code>")
        else:
            self.answer(200, content, bucket[key][0][0])


for method in ("GET", "PUT", "DELETE"):
    setattr(Handler, f"do_{method}", Handler.serve)
HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
