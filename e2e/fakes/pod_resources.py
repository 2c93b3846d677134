"""pod_resources.py KUBELET_DIR NAMESPACE POD: prints the pod's device, and then the healthy ones of device plugins."""

import sys

import grpc  # type: ignore
from plugin import Message, decode, field, text


def ask(method: str, request: bytes = b"") -> list[Message]:
    with grpc.insecure_channel(f"unix:{sys.argv[1]}/pod-resources/kubelet.sock") as channel:
        answer = channel.unary_unary(f"/v1.PodResourcesLister/{method}")(request)
    return [decode(item) for item in decode(answer)[1]]


(pod,) = ask("Get", field(1, sys.argv[3]) + field(2, sys.argv[2]))
assert pod in ask("List")
container = decode(pod[3][0])
own = text(decode(container[2][0]), 2) if container[2] else text(decode(decode(container[5][0])[4][0]), 4)
print(own, *(text(device, 2) for device in ask("GetAllocatableResources")))
