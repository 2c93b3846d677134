"""device_plugin.py KUBELET_DIR RESOURCE: offers /dev/zero three times, once as broken, and prefers the last."""

import sys
from collections.abc import Iterator
from threading import Event

import grpc  # type: ignore
from plugin import Message, decode, field, serve


def list_and_watch(_: Message) -> Iterator[bytes]:
    health = {"a": "Healthy", "b": "Healthy", "c": "Unhealthy"}
    yield b"".join(field(1, field(1, name) + field(2, state)) for name, state in health.items())
    Event().wait()


def allocate(request: Message) -> bytes:
    variable = field(1, "GIVEN") + field(2, b"".join(sorted(decode(request[1][0])[1])))
    device = field(1, "/dev/thing") + field(2, "/dev/zero") + field(3, "r")
    return field(1, field(1, variable) + field(3, device))


server = serve(
    f"{sys.argv[1]}/device-plugins/things.sock",
    "v1beta1.DevicePlugin",
    GetDevicePluginOptions=lambda _: field(1, True) + field(2, True),
    ListAndWatch=list_and_watch,
    GetPreferredAllocation=lambda request: field(1, field(1, max(decode(request[1][0])[1]))),
    Allocate=allocate,
    PreStartContainer=lambda request: print(b"".join(sorted(request[1])).decode()),
)
kubelet = grpc.insecure_channel(f"unix:{sys.argv[1]}/device-plugins/kubelet.sock")
register = kubelet.unary_unary("/v1beta1.Registration/Register")
register(field(1, "v1beta1") + field(2, "things.sock") + field(3, sys.argv[2]))
server.wait_for_termination()
