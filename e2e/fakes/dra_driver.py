"""dra_driver.py DATA_DIR KUBECTL: prepares each device of a claim as /dev/NAME, and prints what it is asked."""

import json
import subprocess
import sys
from pathlib import Path

from plugin import Message, decode, field, serve, text

DATA, KUBECTL = sys.argv[1:]


def prepare(request: Message) -> bytes:
    claim = decode(request[1][0])
    uid = text(claim, 2)
    get = [KUBECTL, "-n", text(claim, 1), "-ojson", "get", "resourceclaim"]
    status = json.loads(subprocess.check_output([*get, text(claim, 3)]))["status"]
    devices, answer = [], b""
    for result in status["allocation"]["devices"]["results"]:
        name = result["device"]
        edits = {"env": [f"GIVEN={name}"], "deviceNodes": [{"path": f"/dev/{name}", "hostPath": "/dev/zero"}]}
        devices.append({"name": uid + name, "containerEdits": edits})
        answer += field(1, field(1, result["request"]) + field(3, name) + field(4, f"test.io/thing={uid}{name}"))
    spec = {"cdiVersion": "0.5.0", "kind": "test.io/thing", "devices": devices}
    Path(f"/run/cdi/{uid}.json").write_text(json.dumps(spec))
    print("prepare")
    return field(1, field(1, uid) + field(2, answer))


def unprepare(request: Message) -> bytes:
    uid = text(decode(request[1][0]), 2)
    Path(f"/run/cdi/{uid}.json").unlink(missing_ok=True)
    print("unprepare")
    return field(1, field(1, uid) + field(2, b""))


endpoint = f"{DATA}/kubelet/plugins/dra.sock"
driver = serve(
    endpoint, "k8s.io.kubelet.pkg.apis.dra.v1.DRAPlugin", NodePrepareResources=prepare, NodeUnprepareResources=unprepare
)
serve(
    f"{DATA}/kubelet/plugins_registry/dra.sock",
    "pluginregistration.Registration",
    GetInfo=lambda _: field(1, "DRAPlugin") + field(2, "test.io") + field(3, endpoint) + field(4, "v1.DRAPlugin"),
    NotifyRegistrationStatus=lambda _: None,
).wait_for_termination()
