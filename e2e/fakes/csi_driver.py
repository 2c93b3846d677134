"""csi_driver.py KUBELET_DIR: the node's part of a CSI driver, with its registrar. It prints the calls that it gets.

A volume is the directory, or the device, that its attacher names. An inline one holds what the driver was told.
It knows no volume `bad`, and makes none larger than 3 MiB. It unstages nothing while there is a file `busy`.
"""

import json
import os
import subprocess
import sys
from pathlib import Path

from plugin import Message, decode, field, pairs, serve, text

ENDPOINT = f"{sys.argv[1]}/plugins/test.sock"


def mount(*arguments: str) -> None:
    if subprocess.run(["mountpoint", "-q", arguments[-1]], check=False).returncode:
        subprocess.run(["mount", *arguments], check=True)


def stage(request: Message) -> None:
    print("stage", text(request, 1), *pairs(request, 5).values())
    if text(request, 1) == "bad":
        raise ValueError("no such volume")
    if not decode(request[4][0])[1]:
        mount("--bind", pairs(request, 2)["source"], text(request, 3))


def unstage(request: Message) -> None:
    print("unstage", text(request, 1))
    if os.path.exists("busy"):
        raise ValueError("busy")
    subprocess.run(["umount", "-q", text(request, 2)], check=False)


def publish(request: Message) -> None:
    print("publish", text(request, 1))
    target = Path(text(request, 4))
    if decode(request[5][0])[1]:
        target.touch()
        mount("--bind", pairs(request, 2)["source"], str(target))
        return
    target.mkdir(exist_ok=True)
    if text(request, 3):
        mount("--bind", text(request, 3), str(target))
    else:
        mount("-t", "tmpfs", "inline", str(target))
        (target / "told").write_text(json.dumps(pairs(request, 8) | pairs(request, 7)))


def unpublish(request: Message) -> None:
    print("unpublish", text(request, 1))
    subprocess.run(["umount", "-q", text(request, 2)], check=False)
    if os.path.isfile(text(request, 2)):
        os.remove(text(request, 2))


def expand(request: Message) -> None:
    size = decode(request[3][0])[1][0]
    print("expand", text(request, 1), size)
    if size > 3 << 20:
        raise ValueError("too large")


driver = serve(
    ENDPOINT,
    "csi.v1.Node",
    NodeGetInfo=lambda _: field(1, "id-7") + field(2, 9) + field(3, field(1, field(1, "test.io/rack") + field(2, "a"))),
    NodeGetCapabilities=lambda _: b"".join(field(1, field(1, field(1, kind))) for kind in (1, 2, 3)),
    NodeStageVolume=stage,
    NodeUnstageVolume=unstage,
    NodePublishVolume=publish,
    NodeUnpublishVolume=unpublish,
    NodeGetVolumeStats=lambda _: field(1, field(1, 3) + field(2, 10) + field(3, 7) + field(4, 1)),
    NodeExpandVolume=expand,
)
serve(
    f"{sys.argv[1]}/plugins_registry/test.io-reg.sock",
    "pluginregistration.Registration",
    GetInfo=lambda _: field(1, "CSIPlugin") + field(2, "test.io") + field(3, ENDPOINT) + field(4, "1.0.0"),
    NotifyRegistrationStatus=lambda request: print("registered" if request[1] else text(request, 2)),
).wait_for_termination()
