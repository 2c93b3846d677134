"""traffic.py KATENA SIZE...: what an idle minute and a write cost each server, by the size of the cluster.

The servers are real control planes on the loopback interface, all of whose bytes are counted. At the last size, a third of
them are partitioned from the others, and all have to agree afterwards. `./hack/bench --traffic` runs this as root, in a
network namespace of its own.
"""

import base64
import http.client
import json
import os
import re
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

IDLE_S = 20
WRITES = 15
COMMITTEE = 15
CONFIGMAPS = "/api/v1/namespaces/default/configmaps"
SIDE_GROUPS = (64000, 64001)  # all servers dial from one address, so the firewall knows the sides by these


def side(number):
    return int(number % 3 == 0)


def wait(what, condition, limit_s=300):
    """Returns the seconds that it took."""
    began = time.monotonic()
    while time.monotonic() - began < limit_s:
        try:
            if condition():
                return time.monotonic() - began
        except OSError:
            pass
        time.sleep(0.2)
    sys.exit(f"not within {limit_s} s: {what}")


class Cluster:
    def __init__(self, katena, folder):
        self.katena, self.folder, self.processes = katena, Path(folder), []
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        self.join = []

    def numbers(self):
        return range(1, len(self.processes) + 1)

    def request(self, number, path, body=None):
        connection = http.client.HTTPSConnection(f"127.0.0.{number}", 6443, context=self.tls, timeout=60)
        connection.request("POST" if body else "GET", path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read()
        connection.close()
        if response.status >= 300:
            raise OSError(f"server {number}: {path}: {text[:300]}")
        return text

    def add(self):
        number = len(self.processes) + 1
        command = [self.katena, "server", "--control-plane-only", "--data-dir", self.folder / str(number), *self.join]
        command += ["--node-name", f"n{number}", "--bind-address", f"127.0.0.{number}"]
        with open(self.folder / f"{number}.log", "w") as log:
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log, group=SIDE_GROUPS[side(number)]))
        wait(f"server {number} is ready", lambda: self.request(number, "/readyz"))
        if number == 1:
            self.log_in()
        elif number == COMMITTEE + 1:  # or new servers would be drawn into the committee during the measurement
            command = [self.katena, "committee", "enable", "--replace-after", "1h", "--data-dir", self.folder / "1"]
            wait("the committee is set", lambda: subprocess.run(command, stdout=subprocess.DEVNULL, check=False).returncode == 0)

    def log_in(self):
        pems = re.findall(r'client-(?:certificate|key)-data: "?([^"\s]+)', (self.folder / "1/kubeconfig").read_text())
        (self.folder / "admin.pem").write_bytes(b"\n".join(map(base64.b64decode, pems)))
        self.tls.load_cert_chain(self.folder / "admin.pem")
        token = subprocess.check_output([self.katena, "token", "create", "--data-dir", self.folder / "1"], text=True)
        self.join = ["--join", "https://127.0.0.1:6443", "--token", token.split()[-1]]

    def live(self, number):
        nodes = json.loads(self.request(number, "/katena/v1/nodes"))["items"]
        return [node for node in nodes if node["live"] and node["phase"] == "Acting"]

    def write(self, number, name):
        """Returns the seconds that it took, with the TLS handshake."""
        began = time.monotonic()
        self.request(number, CONFIGMAPS, {"metadata": {"name": name}, "data": {"v": "x" * 900}})
        return time.monotonic() - began

    def position(self, number):
        status = json.loads(self.request(number, "/katena/v1/status"))
        return status["headHash"], status["finalHash"]

    def is_quiet(self):
        before = self.position(1)
        time.sleep(8)
        return self.position(1) == before

    def cost(self, action):
        """The KiB sent and the milliseconds of CPU time, for each server."""

        def counters():
            sent = int(re.search(r"lo: *(\d+)", Path("/proc/net/dev").read_text())[1])
            stats = (Path(f"/proc/{process.pid}/stat").read_text().split() for process in self.processes)
            return sent / 1024, sum(int(stat[13]) + int(stat[14]) for stat in stats) * 1000 / os.sysconf("SC_CLK_TCK")

        before = counters()
        action()
        return [(b - a) / len(self.processes) for a, b in zip(before, counters(), strict=True)]

    def memory_mib(self):
        statuses = (Path(f"/proc/{process.pid}/status").read_text() for process in self.processes)
        return statistics.median(int(re.search(r"RssAnon:\s+(\d+)", status)[1]) for status in statuses) / 1024


def measure(cluster, size):
    while len(cluster.processes) < size:
        cluster.add()
    wait("all are live", lambda: len(cluster.live(1)) == size)
    wait("the cluster is idle", cluster.is_quiet)
    latencies = []

    def write():
        for i in range(WRITES):
            latencies.append(cluster.write(1 + i * size // WRITES, f"c{size}-{i}"))
            time.sleep(2)

    idle_kib, idle_ms = cluster.cost(lambda: time.sleep(IDLE_S))
    write_kib, write_ms = cluster.cost(write)
    links = [sum(not node.get("indirect") for node in cluster.live(number)) - 1 for number in cluster.numbers()]
    print(
        f"{size:7} {statistics.mean(links):8.1f} {max(links):4} {idle_kib * 60 / IDLE_S:14.1f} {idle_ms / IDLE_S / 10:6.2f}"
        f" {write_kib / WRITES:11.1f} {write_ms / WRITES:7.1f} {statistics.median(latencies) * 1000:7.0f}"
        f" {cluster.memory_mib():5.0f} {os.getloadavg()[0]:5.0f}"
    )


def nft(rules):
    subprocess.run(["nft", rules], check=True)


def mark_connections_between_sides(size):
    nft("table ip bench { chain out { type filter hook output priority 0; }; }")
    for own, group in enumerate(SIDE_GROUPS):
        others = ", ".join(f"127.0.0.{number}" for number in range(1, size + 1) if side(number) != own)
        nft(f"add rule bench out ct state new meta skgid {group} ip daddr {{ {others} }} ct mark set 1")


def partition(cluster):
    size = len(cluster.processes)
    nft("add rule bench out ct mark 1 drop")
    noticed_s = wait("the partition is noticed", lambda: [len(cluster.live(n)) for n in (1, 3)] == [size - size // 3, size // 3])
    names = {f"side-{number}": number for number in cluster.numbers()[:12]}
    for name, number in names.items():
        cluster.write(number, name)
    nft("flush chain bench out")

    def agree():
        found = {item["metadata"]["name"] for item in json.loads(cluster.request(1, CONFIGMAPS))["items"]}
        head, _ = cluster.position(1)
        return found >= set(names) and all(cluster.position(number) == (head, head) for number in cluster.numbers())

    agreed_s = wait("all agree", agree)
    print(f"A partition was noticed in {noticed_s:.1f} s. {agreed_s:.1f} s after it, all had both sides' writes in one final chain.")


def main():
    sizes = sorted(int(size) for size in sys.argv[2:])
    if not sizes or not 3 <= sizes[-1] <= 250:
        sys.exit("the largest size must be between 3 and 250")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    mark_connections_between_sides(sizes[-1])
    print("servers    peers most  idle: KiB/min  CPU %  write: KiB  CPU ms  p50 ms   MiB  load")
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(sys.argv[1], folder)
        try:
            for size in sizes:
                measure(cluster, size)
            partition(cluster)
        except SystemExit:
            print((cluster.folder / f"{len(cluster.processes)}.log").read_text()[-3000:], file=sys.stderr)
            raise
        finally:
            for process in cluster.processes:
                process.kill()
            for process in cluster.processes:
                process.wait()


if __name__ == "__main__":
    main()
