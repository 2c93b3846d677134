#!/usr/bin/env python3
"""From the request that changes one endpoint until the kernel tells of rules with its address: services.py SERVICES ENDPOINTS_EACH.

The floor is such a rule, given to libnftables for a table that has nothing else.
"""
import ctypes
import socket
import statistics
import sys
import time

from api import MERGE, PATIENCE_S, call, create_all

SERVICES, EACH = int(sys.argv[1]), int(sys.argv[2])
UPDATES = 41
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
NETLINK_NETFILTER, NFNLGRP_NFTABLES, SO_RCVBUFFORCE = 12, 7, 33

nft = ctypes.CDLL("libnftables.so.1")
nft.nft_ctx_new.restype = ctypes.c_void_p
context = ctypes.c_void_p(nft.nft_ctx_new(0))
kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_NETFILTER)
kernel.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 256 << 20)
kernel.settimeout(PATIENCE_S)
kernel.bind((0, 1 << NFNLGRP_NFTABLES - 1))


def addresses(service, last=None):
    return [f"10.{100 + service // 250}.{service % 250}.{i + 1}" for i in range(EACH - 1)] + [last or f"10.99.{service // 250}.{service % 250 + 1}"]


def endpoints(service, last=None):
    return [{"addresses": [address], "nodeName": f"node-{i}"} for i, address in enumerate(addresses(service, last))]


def objects(i):
    name = f"service-{i}"
    yield "/api/v1/namespaces/default/services", {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}}
    yield SLICES, {"metadata": {"name": name, "labels": {"kubernetes.io/service-name": name}}, "addressType": "IPv4",
                   "ports": [{"port": 8080}], "endpoints": endpoints(i)}


def by_katena(service, address):
    call("PATCH", f"{SLICES}/service-{service}", {"endpoints": endpoints(service, address)}, MERGE)


def run_nft(commands):
    if nft.nft_run_cmd_from_buffer(context, commands.encode()):
        raise RuntimeError(commands)


def bare(service, address):
    choices = ", ".join(f"{i} : {one} . 8080" for i, one in enumerate(addresses(service, address)))
    run_nft(f"flush chain ip floor one\nadd rule ip floor one meta l4proto tcp dnat ip to numgen random mod {EACH} map {{ {choices} }}")


def timed(change, service, address):
    """The kernel tells of a transaction when it is in force."""
    begun = time.monotonic()
    change(service, address)
    while socket.inet_aton(address) + (8080).to_bytes(2, "big") not in kernel.recv(1 << 20):
        pass
    return (time.monotonic() - begun) * 1000


create_all(pair for i in range(SERVICES) for pair in objects(i))
run_nft("add table ip floor\nadd chain ip floor one")
timed(by_katena, SERVICES - 1, "10.98.0.1")
time.sleep(2)
ours = []
for n in range(UPDATES):
    time.sleep(n * 0.005)  # so that it meets all that the node does after an update
    ours.append(timed(by_katena, n * 37 % SERVICES, f"10.98.1.{n + 1}"))
time.sleep(1)
floor = [timed(bare, 0, f"10.98.2.{n + 1}") for n in range(UPDATES)]
print(f"an update is in the kernel, median\t{statistics.median(ours):.1f}\t{statistics.median(floor):.1f}")
print(f"  the slowest of {UPDATES}\t{max(ours):.1f}\t{max(floor):.1f}")
