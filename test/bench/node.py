"""Measures whole nodes, for ./hack/bench --node (docs/results/node.md).

    node.py KUBECTL IMAGE NAME=PATH...

A PATH is a katena binary, or a directory with Kubernetes' binaries and etcd. Each node has its own disk, which is ext4 in a
file. Each boot is this script again, as the first process of new namespaces: when that exits, the kernel kills the node.
"""

import collections
import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from node_kinds import ADDRESS, KUBECONFIG, shell, start_katena, start_kubernetes

IDLE_S = int(os.environ.get("IDLE_SECONDS", "30"))
CRON_MINUTES = int(os.environ.get("CRON_MINUTES", "3"))
IMAGE = "katena.local/busybox:1"
WORKLOAD = ["httpd", "-f", "-h", "/etc"]


def kubectl(*words):
    return subprocess.check_output([os.environ["KUBECTL"], *words], text=True, stderr=subprocess.DEVNULL)


def wait_until(condition, pause_s=0.5):
    deadline = time.monotonic() + 300
    while time.monotonic() < deadline:
        with contextlib.suppress(subprocess.CalledProcessError, OSError):
            if condition():
                return
        time.sleep(pause_s)
    shell("tail -n 8 /var/log/*.log >&2")
    raise TimeoutError


def processes(file):
    """The name and that file in /proc, of all but this one."""
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if process.name != "1":
                yield (process / "comm").read_text().strip(), (process / file).read_text()


def memory_mib(field="Pss"):
    sizes = collections.Counter()
    for name, text in processes("smaps_rollup"):
        if name != WORKLOAD[0] and text:
            sizes[name] += int(re.search(rf"^{field}: +(\d+)", text, re.MULTILINE)[1]) / 1024
    return sizes


def cpu_s():
    """With that of children that have ended."""
    return sum(int(n) for _, text in processes("stat") for n in text.rpartition(")")[2].split()[11:15]) / os.sysconf("SC_CLK_TCK")


def serving():
    """The number of pods that listen on port 80. This needs no API, whose status is stale after a boot."""
    count = 0
    for comm in Path("/proc").glob("[0-9]*/comm"):
        with contextlib.suppress(OSError):
            if comm.read_text().strip() == WORKLOAD[0]:
                count += any(":0050 " in table.read_text() for table in comm.parent.glob("net/tcp*"))
    return count


def scale(pods):
    """Returns the seconds from the answer of the API until so many serve."""
    kubectl("scale", "deployment/web", f"--replicas={pods}")
    began = time.monotonic()
    wait_until(lambda: serving() == pods, 0.02 if pods < 10 else 0.5)
    return time.monotonic() - began


def written_kib():
    shell("sync -f /var/lib")
    device = os.stat("/var/lib").st_dev
    return int(Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat").read_text().split()[6]) / 2


def measure_cron(results):
    """From the second run on, each also deletes an earlier one."""
    kubectl("create", "cronjob", "tick", "--image", IMAGE, "--schedule", "* * * * *", "--", "true")
    kubectl("patch", "cronjob/tick", "-p", '{"spec": {"successfulJobsHistoryLimit": 1}}')
    kubectl("wait", "cronjob/tick", "--for", "jsonpath={.status.lastSuccessfulTime}", "--timeout=180s")
    time.sleep(20)
    before = written_kib()
    time.sleep(60 * CRON_MINUTES)
    results["written with a CronJob, KiB per minute"] = (written_kib() - before) / CRON_MINUTES
    kubectl("delete", "cronjob/tick")


def measure_idle(results, pods):
    kubectl("rollout", "status", "deployment/web", "--timeout=300s")
    time.sleep(10)
    before = cpu_s()
    time.sleep(IDLE_S)
    results[f"{pods} pods: idle CPU, % of a core"] = (cpu_s() - before) / IDLE_S * 100
    sizes = memory_mib()
    results[f"{pods} pods: memory, MiB"] = sum(sizes.values())
    results[f"{pods} pods:   of it containerd"] = sizes["containerd"]
    results[f"{pods} pods:   of it shims"] = sizes["containerd-shim"]
    results[f"{pods} pods:   of it katena"] = sum(size for name, size in sizes.items() if name.startswith("katena"))
    results[f"{pods} pods:   of it haproxy"] = sizes["haproxy"]
    results[f"{pods} pods:   of it pause"] = sizes["pause"]
    results[f"{pods} pods:   anonymous memory of all"] = sum(memory_mib("Pss_Anon").values())


def measure_running(results):
    wait_until(lambda: kubectl("wait", "--for=condition=Ready", "node/bench") and kubectl("get", "serviceaccount/default"), 2)
    kubectl("create", "deployment", "web", "--image", IMAGE, "--replicas=0", "--", *WORKLOAD)
    kubectl("patch", "deployment/web", "-p", '{"spec": {"template": {"spec": {"terminationGracePeriodSeconds": 1}}}}')
    kubectl("expose", "deployment/web", "--port=80")
    kubectl("create", "ingress", "web", "--rule=web.test/*=web:80")
    measure_idle(results, 0)
    results["start of one pod, ms"] = statistics.median(scale(pods) for pods in range(1, 8)) * 1000
    scale(10)
    measure_idle(results, 10)
    before = cpu_s()
    results["start of 40 pods, s"] = scale(50)
    results["  CPU time for each, ms"] = (cpu_s() - before) / 40 * 1000
    measure_idle(results, 50)
    scale(10)
    wait_until(lambda: len(kubectl("get", "pods", "-o", "name").split()) == 10, 2)
    if CRON_MINUTES:
        measure_cron(results)


def boot(work, path):
    shell(f"""mount -o loop {work}/disk /var/lib; mkdir -p /var/lib/log; mount --bind /var/lib/log /var/log
        mount -t tmpfs none /run; mount --make-rshared /
        ip link set lo up; ip link add eth0 type veth peer name outside; ip address add {ADDRESS}/24 dev eth0
        ip link set outside up; ip link set eth0 up; ip route add default via 192.0.2.254""")
    record = work / "results"
    results = json.loads(record.read_text())
    began = time.monotonic()
    try:
        (start_kubernetes if path.is_dir() else start_katena)(path, first=not results)
        if results:
            wait_until(lambda: serving() == 10, 0.1)
            results["boot until 10 pods serve, s"] = time.monotonic() - began
        else:
            measure_running(results)
        record.write_text(json.dumps(results))
    finally:
        (work / "cgroups").write_text("".join(text for _, text in processes("cgroup")))


def remove_cgroups(work):
    """Those of the killed containers, and their parents if these are empty."""
    hierarchies = [Path("/sys/fs/cgroup"), *(file.parent for file in Path("/sys/fs/cgroup").glob("*/cgroup.procs"))]
    for cgroup in map(Path, set(re.findall(r":/((?:katena|kubepods)/.*)", (work / "cgroups").read_text()))):
        for directory in (hierarchy / part for hierarchy in hierarchies for part in [cgroup, *cgroup.parents[:-2]]):
            with contextlib.suppress(OSError):
                directory.rmdir()


def measure(path):
    with tempfile.TemporaryDirectory() as name:
        work = Path(name)
        shell(f"cd {work}; truncate -s 4G disk; mkfs.ext4 -q -E lazy_itable_init=0 disk; echo {{}} >results; touch cgroups")
        for _ in range(2):
            try:
                unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
                subprocess.run([*unshare, sys.executable, "-B", __file__, work, path], check=True)
            finally:
                remove_cgroups(work)
        return json.loads((work / "results").read_text())


def main():
    os.environ.update(KUBECTL=sys.argv[1], IMAGE_ARCHIVE=sys.argv[2], KUBECONFIG=KUBECONFIG, KUBECACHEDIR="/run/kubectl")
    for name, path in (argument.split("=", 1) for argument in sys.argv[3:]):
        print(f"\n{name}")
        for label, value in measure(path).items():
            print(f"  {label:44}{value:9.1f}")


if __name__ == "__main__":
    if os.getpid() == 1:
        boot(*map(Path, sys.argv[1:]))
    else:
        main()
