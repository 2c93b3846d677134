#!/usr/bin/env python3
"""Until all nodes show a new definition in discovery and OpenAPI, in milliseconds.

  discovery.py HOST...             from the request that makes it at the first
  discovery.py --apart HOST=PID... from the moment when two sides meet that have each made one: the last node, and the others
"""
import os
import signal
import sys
import time

from api import PATIENCE_S, call, local

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"


def ask(host, *request):
    """The last answer of a node that was stopped may have ended its connection, so each request has a new one."""
    os.environ["BENCH_HOST"] = host
    vars(local).clear()
    return call(*request)


def define(host, side):
    group = f"{side}-{os.getpid()}.bench.example"
    version = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
    spec = {"group": group, "scope": "Namespaced", "names": {"plural": "things", "kind": "Thing"}, "versions": [version]}
    ask(host, "POST", DEFINITIONS, {"metadata": {"name": f"things.{group}"}, "spec": spec})
    return group


def shows(host, group):
    try:
        return ask(host, "GET", f"/apis/{group}/v1")["resources"] and ask(host, "GET", f"/openapi/v3/apis/{group}/v1")["paths"]
    except RuntimeError:
        return False


def await_all(hosts, groups, begun):
    for host in hosts:
        while not all(shows(host, group) for group in groups):
            if time.monotonic() > begun + PATIENCE_S:
                sys.exit(f"{host} does not show {groups}")
            time.sleep(0.01)
    return round((time.monotonic() - begun) * 1000)


def tell(pids, number):
    for pid in pids:
        os.kill(int(pid), number)


def define_alone(host, side):
    time.sleep(4)  # their silence is noticed
    group = define(host, side)
    await_all([host], [group], time.monotonic())
    return group


def apart(hosts, pids):
    try:
        tell(pids[-1:], signal.SIGSTOP)
        groups = [define_alone(hosts[0], "most")]
        tell(pids[:-1], signal.SIGSTOP)
        tell(pids[-1:], signal.SIGCONT)
        groups.append(define_alone(hosts[-1], "one"))
    finally:
        tell(pids, signal.SIGCONT)
    return await_all(hosts, groups, time.monotonic())


if sys.argv[1] == "--apart":
    print(apart(*zip(*(node.split("=") for node in sys.argv[2:]), strict=True)))
else:
    start = time.monotonic()
    print(await_all(sys.argv[1:], [define(sys.argv[1], "all")], start))
