"""numbered_writes.py HOST:PORT append|create NAME: writes the numbers from 1 until the file NAME.stop exists.

"append" adds each to a list of the ServiceAccount NAME with a JSON patch, and "create" makes a ConfigMap with a generated
name for it. Neither is idempotent, and a request is repeated only after 429, as client-go does. Each write prints a line;
the first failure ends the run. The files ca.pem and admin.pem have the credentials.
"""

import http.client
import itertools
import json
import os
import ssl
import sys
import time

address, kind, name = sys.argv[1:]
context = ssl.create_default_context(cafile="ca.pem")
context.load_cert_chain("admin.pem")
connection = http.client.HTTPSConnection(address, context=context, timeout=45)


def send(method: str, path: str, content_type: str, body: object) -> None:
    connection.request(method, f"/api/v1/namespaces/default/{path}", json.dumps(body), {"Content-Type": content_type})


def write(number: int) -> None:
    if kind == "create":
        metadata = {"generateName": f"{name}-", "labels": {"writer": name}}
        send("POST", "configmaps", "application/json", {"metadata": metadata, "data": {"number": str(number)}})
        return
    item = {"name": str(number)}
    place = {"path": "/imagePullSecrets", "value": [item]} if number == 1 else {"path": "/imagePullSecrets/-", "value": item}
    send("PATCH", f"serviceaccounts/{name}", "application/json-patch+json", [{"op": "add", **place}])


def attempt(number: int, retries: int = 10) -> str:
    try:
        write(number)
        response = connection.getresponse()
        body = response.read()
    except (OSError, http.client.HTTPException) as error:
        return f"failed: {error!r}"
    if response.status == 429 and retries:
        time.sleep(int(response.getheader("Retry-After")))
        return attempt(number, retries - 1)
    if response.status not in (200, 201):
        return f"failed: {response.status} {body.decode().strip()}"
    return "ok warned" if "has no quorum" in response.getheader("Warning", "") else "ok"


for number in itertools.count(1):
    began = time.monotonic()
    result = attempt(number)
    print(f"{number} after {time.monotonic() - began:.3f} s: {result}", flush=True)
    if result.startswith("failed") or os.path.exists(f"{name}.stop"):
        break
    time.sleep(0.01)
