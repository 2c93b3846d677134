#!/usr/bin/env python3
"""Fills a cluster of nodes without kubelets with Deployments: scheduling.py NODES.

Prints a line for each wave: its name, its pods, and the seconds from the first request until a watch has shown all of them.
"""
import itertools
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from api import IMAGE, call, changes, create_all, watch

NODES = int(sys.argv[1])
REPLICAS = 30  # so as many Deployments as nodes fill the cluster
NAMESPACES = max(NODES // 100, 1)
HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
numbers = itertools.count()


def node(i):
    room = {"cpu": "16", "memory": "64Gi", "ephemeral-storage": "500Gi", "pods": "110"}
    labels = {HOST: f"node-{i}", ZONE: f"zone-{i % 3}", "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
    return "/api/v1/nodes", {"metadata": {"name": f"node-{i}", "labels": labels},
                             "status": {"capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]}}


def make_nodes():
    """Until the controller has taken away the taint that a new node gets."""
    seen, free = changes(watch("/api/v1/nodes")), set()
    create_all(node(i) for i in range(NODES))
    while len(free) < NODES:
        one = next(seen)
        if not one["spec"].get("taints"):
            free.add(one["metadata"]["name"])


def workload(more):
    """A Deployment, and for every tenth a Service."""
    i = next(numbers)
    name, namespace = f"app-{i}", f"namespaces/team-{i // 10 % NAMESPACES}"
    selector = {"matchLabels": {"app": name}}
    requests = {"cpu": f"{100 + i % 4 * 50}m", "memory": f"{128 << i % 3}Mi"}
    container = {"name": "main", "image": IMAGE, "ports": [{"containerPort": 8080}], "resources": {"requests": requests}}
    template = {"metadata": {"labels": {"app": name, "tier": f"tier-{i % 5}"}},
                "spec": {"containers": [container], "nodeSelector": {"kubernetes.io/os": "linux"}, **more(selector)}}
    yield f"/apis/apps/v1/{namespace}/deployments", {"metadata": {"name": name},
                                                    "spec": {"replicas": REPLICAS, "selector": selector, "template": template}}
    if i % 10 == 0:
        yield f"/api/v1/{namespace}/services", {"metadata": {"name": name}, "spec": {"selector": {"app": name}, "ports": [{"port": 8080}]}}


def plain(_):
    return {}


def spread(selector):
    return {"topologySpreadConstraints": [
        {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector},
        {"topologyKey": HOST, "maxSkew": 1, "whenUnsatisfiable": "ScheduleAnyway", "labelSelector": selector}]}


def apart(selector):
    terms = [{"topologyKey": HOST, "labelSelector": selector}]
    return {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}}


def unscheduled(_):
    return {"schedulerName": "nobody"}


def count(answer, pods):
    """Without parsing, which would take the node's processors."""
    while pods > 0:
        text = answer.read1(1 << 20)
        if not text or b'"type":"ERROR"' in text:
            raise RuntimeError("the watch has ended")
        pods -= text.count(b"\n")
    answer.close()


def wave(name, percent, more):
    deployments = max(NODES * percent // 100, 1)
    shown = "spec.schedulerName%3Dnobody" if more is unscheduled else "spec.nodeName!%3D"
    answer = watch("/api/v1/pods", f"fieldSelector={shown}")
    begun = time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        counted = pool.submit(count, answer, deployments * REPLICAS)
        create_all(pair for _ in range(deployments) for pair in workload(more))
        counted.result()
    print(name, deployments * REPLICAS, f"{time.monotonic() - begun:.3f}", flush=True)


for n in range(NAMESPACES):
    call("POST", "/api/v1/namespaces", {"metadata": {"name": f"team-{n}"}})
make_nodes()
wave("first", 90, plain)
wave("last", 10, plain)
wave("spread", 3, spread)
wave("apart", 3, apart)
wave("floor", 3, unscheduled)
