#!/usr/bin/env python3
"""Puts all that a node has built in to use, elects ten leaders, and looks at what it takes while nothing else happens.

  idle.py SECONDS PID DATA_DIR     PID: the first process of the node's machine
"""
import http.client
import os
import sys
import threading
import time
from datetime import UTC, datetime
from pathlib import Path

from api import IMAGE, PATIENCE_S, call, connect, create_all, tls

SECONDS, FIRST, DATA = int(sys.argv[1]), sys.argv[2], sys.argv[3]
CORE, NETWORKING = "/api/v1/namespaces/default", "/apis/networking.k8s.io/v1/namespaces/default"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
LEADERS, RETRY_S, FLOOR_S, SETTLE_S, YEAR_S = 10, 2, 4, 70, 365 * 86400
VIP, KUBELET_PORT = "192.0.2.100", 10250
WRITTEN_DURATION_S = 601  # renewals of such a Lease are ordinary writes
floor_is_over = threading.Event()
renewals = []


def shop():
    """A server on a volume, behind a policy, a load balancer and an Ingress; and a client that finds it by its name."""
    web, named = {"app": "web"}, {"name": "web"}
    server = {"name": "main", "image": IMAGE, "volumeMounts": [{"name": "data", "mountPath": "/www"}],
              "command": ["sh", "-c", "echo served >/www/index.html; exec httpd -f -p 0.0.0.0:80 -h /www"]}
    client = {"name": "main", "image": IMAGE, "command": ["sh", "-c", "until timeout 5 wget -qO- web:8080; do sleep 1; done"]}
    path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": "web", "port": {"number": 8080}}}}
    yield f"{CORE}/persistentvolumeclaims", {"metadata": named, "spec": {
        "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "64Mi"}}}}
    yield f"{CORE}/pods", {"metadata": {**named, "labels": web}, "spec": {
        "containers": [server], "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "web"}}]}}
    yield f"{CORE}/pods", {"metadata": {"name": "client"}, "spec": {"containers": [client], "restartPolicy": "Never"}}
    yield f"{CORE}/services", {"metadata": named, "spec": {
        "type": "LoadBalancer", "selector": web, "ports": [{"port": 8080, "targetPort": 80}]}}
    yield f"{NETWORKING}/ingresses", {"metadata": named, "spec": {"rules": [{"http": {"paths": [path]}}]}}
    yield f"{NETWORKING}/networkpolicies", {"metadata": named, "spec": {
        "podSelector": {"matchLabels": web}, "ingress": [{"ports": [{"port": 80}]}]}}


def wait_for(what, holds):
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        try:
            if holds():
                return
        except (OSError, RuntimeError):
            pass
        time.sleep(0.2)
    sys.exit(f"{what} does not work")


def text_at(connection, path):
    connection.request("GET", path)
    text = connection.getresponse().read().decode()
    connection.close()
    return text


def serves(port):
    return text_at(http.client.HTTPConnection(VIP, port, timeout=2), "/") == "served\n"


def use_all():
    wait_for("DNS", lambda: call("GET", f"{CORE}/pods/client")["status"]["phase"] == "Succeeded")
    wait_for("the load balancer", lambda: serves(8080))
    wait_for("the Ingress", lambda: serves(80))
    wait_for("metrics", lambda: call("GET", "/apis/metrics.k8s.io/v1beta1/namespaces/default/pods")["items"])
    for path in "/metrics", "/metrics/cadvisor", "/metrics/resource":
        kubelet = http.client.HTTPSConnection(VIP, KUBELET_PORT, timeout=PATIENCE_S, context=tls)
        wait_for(path, lambda kubelet=kubelet, path=path: "# TYPE" in text_at(kubelet, path))


def lead(i):
    """As client-go does by default: an update of what it was answered last, every two seconds."""
    time.sleep(i * RETRY_S / LEADERS)
    lease = call("POST", LEASES, {"metadata": {"name": f"operator-{i}"}, "spec": {"holderIdentity": "one"}})
    while True:
        lease["spec"]["leaseDurationSeconds"] = 15 if floor_is_over.is_set() else WRITTEN_DURATION_S
        lease["spec"]["renewTime"] = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        lease = call("PUT", f"{LEASES}/operator-{i}", lease)
        renewals.append(i)
        time.sleep(RETRY_S)


def field(path, name):
    return next(int(line.split()[1]) for line in path.read_text().splitlines() if line.startswith(name))


def processes():
    """Those of the machine; a pod's have numbers of their own."""
    machine = os.readlink(f"/proc/{FIRST}/ns/pid")
    for path in Path("/proc").glob("[0-9]*"):
        try:
            if path.name != FIRST and os.readlink(path / "ns/pid") == machine:
                times = (path / "stat").read_text().rsplit(")", 1)[1].split()[11:15]  # with those of its children
                yield {"name": (path / "comm").read_text().strip(), "ticks": sum(map(int, times)), "written": field(path / "io", "write_bytes"),
                       "rss": field(path / "smaps_rollup", "Rss"), "pss": field(path / "smaps_rollup", "Pss")}
        except OSError:
            pass


def total(found, figure, runtime=False):
    return sum(one[figure] for one in found if runtime or not one["name"].startswith("containerd"))


def height():
    lines = text_at(connect(), "/metrics").splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("katena_chain_head_height"))


def size():
    return sum(path.stat().st_blocks * 512 for path in Path(DATA).rglob("*") if path.is_file())


def observe(seconds):
    """Returns the processes before and after, and blocks and renewals by the minute."""
    blocks, renewed, before = height(), len(renewals), list(processes())
    time.sleep(seconds)
    after = list(processes())
    return before, after, (height() - blocks) * 60 / seconds, (len(renewals) - renewed) * 60 / seconds


def written(before, after, seconds):
    return (total(after, "written", True) - total(before, "written", True)) * 60 / seconds / 1024


create_all(shop())
for n in range(LEADERS):
    threading.Thread(target=lead, args=(n,), daemon=True).start()
use_all()
wait_for("the election", lambda: len(set(renewals)) == LEADERS)
*floor, floor_blocks, _ = observe(FLOOR_S)
floor_is_over.set()
time.sleep(SETTLE_S)  # what was due has been written
size_before = size()
first, last, blocks, renewed = observe(SECONDS)
grown = size() - size_before
if renewed < 0.9 * LEADERS * 60 / RETRY_S or not serves(80):
    sys.exit("the node has not gone on working")
for label, runtime in ("katena's own processes", False), ("with containerd and shims", True):
    ticks = total(last, "ticks", runtime) - total(first, "ticks", runtime)
    print(f"{label}, resident MiB\t{total(last, 'rss', runtime) / 1024:.1f}")
    print(f"  shared pages counted in part (PSS)\t{total(last, 'pss', runtime) / 1024:.1f}")
    print(f"  % of a core\t{ticks * 100 / os.sysconf('SC_CLK_TCK') / SECONDS:.2f}")
for name in sorted({one["name"] for one in last}):
    print(f"resident MiB of {name}\t{sum(one['rss'] for one in last if one['name'] == name) / 1024:.1f}")
print(f"blocks a minute, each with a sync\t{blocks:.1f}\t{floor_blocks:.0f}")
print(f"KiB written a minute, by all\t{written(first, last, SECONDS):.1f}\t{written(*floor, FLOOR_S):.0f}")
print(f"MB of growth in a year\t{grown * YEAR_S / SECONDS / 1e6:.0f}")
