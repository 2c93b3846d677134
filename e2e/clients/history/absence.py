"""absence.py URL DATA_DIR create|run COUNT: a client for long/absence. It renews four Leases of five for each change."""

import http.client
import json
import os
import ssl
import sys
from datetime import UTC, datetime

LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
MAPS = "/api/v1/namespaces/default/configmaps"
OPERATORS = 5


def send(method, path, body):
    kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {"Content-Type": kind, "Authorization": "Bearer " + os.environ["TOKEN"], "User-Agent": "operator"}
    connection.request(method, path, json.dumps(body), headers)
    response = connection.getresponse()
    text = response.read()
    assert response.status < 300, text


def renewal():
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    return {"holderIdentity": "one", "leaseDurationSeconds": 600, "renewTime": now}


url, data_dir, command = sys.argv[1:4]
context = ssl.create_default_context(cafile=f"{data_dir}/pki/ca.crt")
connection = http.client.HTTPSConnection(url.removeprefix("https://"), context=context, timeout=60)
if command == "create":
    send("POST", MAPS, {"metadata": {"name": "changed"}})
    for n in range(OPERATORS):
        send("POST", LEASES, {"metadata": {"name": f"operator-{n}"}, "spec": renewal()})
else:
    for change in range(int(sys.argv[4])):
        send("PATCH", f"{MAPS}/changed", {"data": {"number": str(change)}})
        for n in range(4 * change, 4 * change + 4):
            send("PATCH", f"{LEASES}/operator-{n % OPERATORS}", {"spec": renewal()})
