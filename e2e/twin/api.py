"""A small client of the Kubernetes API."""

import contextlib
import http.client
import json
import ssl
import threading
import time

from hosts import until

GROUPS = {"EndpointSlice": "discovery.k8s.io/v1", "RuntimeClass": "node.k8s.io/v1", "Job": "batch/v1"}
WITHOUT_NAMESPACE = ("Namespace", "Node", "PersistentVolume", "RuntimeClass")


def api_version(kind):
    return GROUPS.get(kind, "v1")


def path_of(kind, namespace, name=""):
    version = api_version(kind)
    scope = "" if kind in WITHOUT_NAMESPACE else f"/namespaces/{namespace}"
    return f"/{'api' if version == 'v1' else 'apis'}/{version}{scope}/{kind.lower()}{'es' if kind[-1] == 's' else 's'}/{name}".rstrip("/").replace("/?", "?")


class Client:
    """For any thread. `pods` follows all pods, by namespace and name, once follow_pods() runs."""

    def __init__(self, address):
        self.address, self.headers, self.pods, self.local = address, {}, {}, threading.local()
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE

    def connect(self, timeout):
        return http.client.HTTPSConnection(self.address, 6443, context=self.tls, timeout=timeout)

    def request_once(self, method, path, body=None, content_type="application/json"):
        """Returns the status and the answer, which are 599 and the error if the server cannot be reached."""
        connection = self.local.__dict__.setdefault("connection", self.connect(30))
        try:
            connection.request(method, path, body and json.dumps(body), {"Content-Type": content_type, **self.headers})
            answer = connection.getresponse()
            text = answer.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            return 599, str(error)
        return answer.status, json.loads(text) if "json" in answer.headers.get("Content-Type", "") else text

    def request(self, *arguments):
        """Repeats a request while the server is away, or has not yet made the namespace's service account."""
        for _ in range(900):
            status, answer = self.request_once(*arguments)
            if status < 500 and status != 429 and not (status == 403 and "serviceaccount" in str(answer)):
                break
            time.sleep(0.2)
        return status, answer

    def await_ready(self):
        assert until(lambda: self.request_once("GET", "/readyz")[0] == 200, 600), "the API does not become ready"

    def follow_pods(self):
        while True:
            with contextlib.suppress(OSError, http.client.HTTPException, ValueError, LookupError, TypeError):
                self.watch_pods()
            time.sleep(0.3)

    def watch_pods(self):
        """After a power cut nothing closes the connection, so it ends when it has been silent for a while."""
        listed = self.request_once("GET", "/api/v1/pods")[1]
        self.pods = {(pod["metadata"]["namespace"], pod["metadata"]["name"]): pod for pod in listed["items"]}
        with contextlib.closing(self.connect(10)) as connection:
            connection.request("GET", f"/api/v1/pods?watch=1&resourceVersion={listed['metadata']['resourceVersion']}", headers=self.headers)
            for line in connection.getresponse():
                event = json.loads(line)
                key = event["object"]["metadata"]["namespace"], event["object"]["metadata"]["name"]
                if event["type"] == "DELETED":
                    self.pods.pop(key, None)
                else:
                    self.pods[key] = event["object"]
