"""The ingress beside a hand-written haproxy configuration and Traefik, each with 1,000 routes: ingress.py KATENA [TRAEFIK].

Runs as root in a network namespace of its own (./hack/bench --ingress). docs/results/performance.md has the method.
"""

import base64
import contextlib
import http.client
import http.server
import json
import os
import re
import ssl
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

ROUTES = 1000
SECONDS = int(os.environ.get("SECONDS_EACH", "2"))
NODE, FAR = "192.0.2.1", "198.51.100.1"
PODS = {"a": 18001, "b": 18002}
SINK = 18003
DEFAULTS = "defaults\n mode http\n timeout connect 2s\n timeout client 1m\n timeout server 1m\n"


def run(*command, **options):
    return subprocess.run(command, check=True, capture_output=True, text=True, **options).stdout


def start(stack, *command):
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    stack.callback(process.wait)
    stack.callback(process.terminate)
    return process


def wait_until(condition):
    deadline = time.monotonic() + 120
    while True:
        with contextlib.suppress(OSError, http.client.HTTPException):
            if condition():
                return
        if time.monotonic() > deadline:
            sys.exit(f"not in time: {condition}")
        time.sleep(0.005)


def get(port, host):
    with contextlib.closing(http.client.HTTPConnection(NODE, port, timeout=10)) as connection:
        connection.request("GET", "/", headers={"Host": host})
        return connection.getresponse().read().decode()


def resident_mib(pid):
    return int(re.search(r"VmRSS:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[1]) / 1024


class Katena:
    name, port = "katena", 80

    def __init__(self, stack, program):
        stack.callback(run, program, "server", "--cleanup", "--data-dir", "data")
        start(stack, program, "server", "--data-dir", "data", "--node-ip", NODE)
        wait_until(lambda: len(re.findall(r"-data: \S+", Path("data/kubeconfig").read_text())) >= 3)
        keys = re.findall(r"client-\w+-data: (\S+)", Path("data/kubeconfig").read_text())
        Path("client.pem").write_bytes(b"".join(base64.b64decode(key) for key in keys))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain("client.pem")
        self.context = context
        wait_until(lambda: self.send("GET", "/api/v1", "services", None))
        for name, port in {**PODS, "sink": SINK}.items():
            self.send("POST", "/api/v1", "services", {"metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}})
            labels = {"kubernetes.io/service-name": name}
            endpoints = {"addressType": "IPv4", "ports": [{"port": port}], "endpoints": [{"addresses": [NODE]}]}
            self.send("POST", "/apis/discovery.k8s.io/v1", "endpointslices", {"metadata": {"name": name, "labels": labels}, **endpoints})
        for name in ["sink", *(f"h{i}" for i in range(ROUTES))]:
            self.send("POST", "/apis/networking.k8s.io/v1", "ingresses", self.ingress(name, name if name == "sink" else "a"))

    def send(self, method, group, path, body):
        with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", 6443, context=self.context)) as api:
            api.request(method, f"{group}/namespaces/default/{path}", body and json.dumps(body), {"Content-Type": "application/json"})
            response = api.getresponse()
            if response.status >= 300:
                raise http.client.HTTPException(response.read())
        return True

    @staticmethod
    def ingress(name, service):
        path = {"path": "/", "pathType": "Prefix", "backend": {"service": {"name": service, "port": {"number": 80}}}}
        return {"metadata": {"name": name}, "spec": {"rules": [{"host": f"{name}.test", "http": {"paths": [path]}}]}}

    def route(self, pod):
        self.send("PUT", "/apis/networking.k8s.io/v1", "ingresses/h0", self.ingress("h0", pod))

    def pid(self):
        return max(int(pid) for pid in re.findall(r"pid=(\d+)", run("ss", "-Hltnp", "sport = :80")))


class Haproxy:
    name, port, route = "haproxy", 8081, None

    def __init__(self, stack):
        Path("hosts.map").write_text("".join(f"h{i}.test a\n" for i in range(ROUTES)))
        Path("bare.cfg").write_text(
            f"global\n nbthread 1\n{DEFAULTS}frontend f\n bind :{self.port}\n option forwardfor\n"
            f" use_backend %[req.hdr(host),lower,map(hosts.map)]\nbackend a\n server a {NODE}:{PODS['a']}\n"
        )
        self.process = start(stack, "haproxy", "-f", "bare.cfg")

    def pid(self):
        return self.process.pid


class Traefik:
    name, port = "Traefik", 8082

    def __init__(self, stack, program):
        Path("traefik").mkdir()
        self.route("a")
        options = [f"--entrypoints.web.address=:{self.port}", "--providers.file.directory=traefik", "--global.checknewversion=false"]
        self.process = start(stack, program, *options)

    def route(self, pod):
        routers = {f"h{i}": {"rule": f"Host(`h{i}.test`)", "service": "a" if i else pod} for i in range(ROUTES)}
        services = {name: {"loadBalancer": {"servers": [{"url": f"http://{NODE}:{port}"}]}} for name, port in PODS.items()}
        Path("routes.new").write_text(json.dumps({"http": {"routers": routers, "services": services}}))
        Path("routes.new").rename("traefik/routes.yaml")

    def pid(self):
        return self.process.pid


def load(proxy, seconds):
    """Starts it, and returns a function that gives requests per second, the p99 in ms, and the failed requests."""
    command = ["wrk", "-t1", "-c32", f"-d{seconds}s", "--latency", "-H", f"Host: h{ROUTES // 2}.test", f"http://{NODE}:{proxy.port}/"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)

    def result():
        text = process.communicate()[0]
        p99, unit = re.search(r"99%\s+([\d.]+)(us|ms|s)", text).groups()
        failed = sum(int(count) for count in re.findall(r"(?:connect|read|write|timeout|responses:) (\d+)", text))
        return float(re.search(r"Requests/sec:\s*([\d.]+)", text)[1]), float(p99) * {"us": 0.001, "ms": 1, "s": 1000}[unit], failed

    return result


def change_ms(proxy):
    """The median of five changes, each after a pause that is longer than the proxies' own limits on reloads."""
    times = []
    for pod in "babab" if get(proxy.port, "h0.test") == "a" else "ababa":
        time.sleep(2.5)
        began = time.monotonic()
        proxy.route(pod)
        wait_until(lambda pod=pod: get(proxy.port, "h0.test") == pod)
        times.append((time.monotonic() - began) * 1000)
    return statistics.median(times)


def lost_in_changes(proxy):
    result = load(proxy, 16)
    change_ms(proxy)
    return result()[2]


class Sink(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response_only(204)
        self.end_headers()


def upload_seconds(stack):
    """By HTTP/1.1 and HTTP/2, from another network namespace."""
    threading.Thread(target=http.server.ThreadingHTTPServer((NODE, SINK), Sink).serve_forever, daemon=True).start()
    start(stack, sys.executable, Path(__file__).parents[2] / "e2e/fakes/slow_link.py", "50", "near", "far")
    client = start(stack, "unshare", "--net", "sleep", "600").pid
    wait_until(lambda: Path(f"/proc/{client}/ns/net").readlink() != Path("/proc/self/ns/net").readlink() and "far" in run("ip", "link"))
    run("ip", "-batch", "-", input=f"addr add {FAR}/24 dev near\nlink set near up\nlink set far netns {client}\n")
    enter = ["nsenter", "--net", "--target", str(client)]
    run(*enter, "ip", "-batch", "-", input="addr add 198.51.100.2/24 dev far\nlink set far up\n")
    Path("upload").write_bytes(bytes(8_000_000))
    curl = [*enter, "curl", "-skf", "--noproxy", "*", "-HHost: sink.test", "-HExpect:", "--data-binary", "@upload", "-w", "%{time_total}"]
    return [statistics.median(float(run(*curl, version, f"https://{FAR}/")) for _ in range(3)) for version in ("--http1.1", "--http2")]


def row(label, values):
    ratios = [f"{values[0] / value:.2f}" if value and values[0] is not None else "-" for value in values[1:]]
    print(f"{label:44}", *(f"{'-' if value is None else round(value, 1):>10}" for value in values), *(f"{r:>10}" for r in ratios))


def main(stack, katena, traefik=None):
    setup = f"link set lo up\nlink add eth0 type veth peer name outside\naddr add {NODE}/24 dev eth0\nlink set eth0 up\nlink set outside up\n"
    run("ip", "-batch", "-", input=setup + "route add default via 192.0.2.254\n")
    pods = "".join(f"frontend {n}\n bind :{p}\n http-request return status 200 content-type text/plain string {n}\n" for n, p in PODS.items())
    Path("pods.cfg").write_text(f"global\n nbthread 1\n{DEFAULTS}{pods}")
    start(stack, "haproxy", "-f", "pods.cfg")
    proxies = [Katena(stack, katena), Haproxy(stack), *([Traefik(stack, traefik)] if traefik else [])]
    for proxy in proxies:
        wait_until(lambda proxy=proxy: get(proxy.port, f"h{ROUTES - 1}.test") == "a")
    rounds = [[load(proxy, SECONDS)() for proxy in proxies] for _ in range(3)]
    medians = [sorted(results)[1] for results in zip(*rounds, strict=True)]
    print(f"{'':44}", *(f"{proxy.name:>10}" for proxy in proxies), *(f"{'ratio':>10}" for _ in proxies[1:]))
    row("requests per second, 32 connections", [median[0] for median in medians])
    row("p99, ms", [median[1] for median in medians])
    row("resident memory of the proxy, MiB", [resident_mib(proxy.pid()) for proxy in proxies])
    row("from a changed route to its answer, ms", [proxy.route and change_ms(proxy) for proxy in proxies])
    row("requests lost in five changes under load", [proxy.route and lost_in_changes(proxy) for proxy in proxies])
    print("8 MB over a round trip of 100 ms: {:.1f} s by HTTP/1.1, {:.1f} s by HTTP/2".format(*upload_seconds(stack)))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory), contextlib.ExitStack() as processes:
        main(processes, *sys.argv[1:])
