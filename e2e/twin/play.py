"""One scenario on one cluster: what a scenario can do, and its checkpoints."""

import contextlib
import json
import os
import shutil
import signal
import threading
import traceback
from pathlib import Path

import spec
from hosts import until
from view import events_view, pod_view

from api import api_version, path_of

SCENARIOS = {}


def scenario(*, sources="", runtime=False, thorough=False):
    """Registers a function of a Play.

    sources: the files of Kubernetes' test/e2e_node whose subject it has, without `_test.go`. runtime: it needs containerd 2.
    thorough: it is one of those that run under every disturbance.
    """
    def register(function):
        function.sources, function.needs_runtime, function.is_thorough = sources.split(), runtime, thorough
        SCENARIOS[function.__name__] = function
        return function
    return register


class Stop(Exception):
    """The two sides have different containers by now, so the rest of the scenario would compare nothing."""


class Play:
    """Its pod is `p`, in a namespace of its own. `judge` records or compares its checkpoints (judges.py)."""

    def __init__(self, batch, name, judge):
        self.batch, self.api, self.judge = batch, batch.cluster.api, judge
        self.namespace, self.pod_name = name.replace("_", "-"), "p"
        self.directory = batch.work / "scenarios" / self.namespace
        self.names, self.notes, self.meanwhile = [], {}, None
        self.spec = {}
        self.arrived = threading.Event()

    def run(self, function):
        try:
            self.directory.mkdir(parents=True)
            self.directory.chmod(0o777)
            shutil.copyfile(Path(__file__).with_name("container.sh"), self.directory / "container.sh")
            self.touch("log")
            self.create("Namespace", self.namespace)
            function(self)
            if self.batch.disturbance == "none":  # Events are not kept through a restart
                self.judge.check(self, "events", lambda: events_view(self.list("Event")), 0)
        except Stop:
            pass
        except Exception:  # noqa: BLE001 - it is reported
            self.judge.fail(traceback.format_exc())
        self.arrived.set()

    # ---- the API ----

    def request(self, method, kind, name="", body=None, patch="strategic-merge"):
        body = body and json.loads(json.dumps(body).replace(spec.NAMESPACE, self.namespace).replace(spec.DIRECTORY, str(self.directory)))
        content_type = f"application/{patch}-patch+json" if method == "PATCH" else "application/json"
        return self.api.request(method, path_of(kind, self.namespace, name), body, content_type)

    def create(self, kind, name, metadata=None, **members):
        status, answer = self.request("POST", kind, "", {"apiVersion": api_version(kind), "kind": kind,
                                                         "metadata": {"name": name, **(metadata or {})}, **members})
        assert status in (201, 409), answer  # 409: it was repeated

    def patch(self, kind, name, **members):
        status, answer = self.request("PATCH", kind, name, members)
        assert status == 200, answer

    def list(self, kind):
        return self.request("GET", kind)[1]["items"]

    def delete(self, kind="Pod", name=None, **options):
        self.request("DELETE", kind, name or self.pod_name, {"kind": "DeleteOptions", "apiVersion": "v1", **options})

    def pod_spec(self, *containers, init=(), volumes=None, restart="Always", grace=900, **members):
        for container in (*init, *containers):
            self.add_pipe(container["name"])
        volumes = {"t": {"hostPath": {"path": str(self.directory)}}, **(volumes or {})}
        return {"nodeName": "node", "initContainers": init, "containers": containers, "restartPolicy": restart,
                "volumes": [{"name": name, **source} for name, source in volumes.items()], "terminationGracePeriodSeconds": grace,
                "automountServiceAccountToken": False, "enableServiceLinks": False, **members}

    def pod(self, *containers, keep=True, metadata=None, **members):
        """Unless `keep` is false, a finalizer keeps its last status."""
        metadata = {"labels": {"app": "p"}, "finalizers": ["twin.test/keep"] if keep else [], **(metadata or {})}
        self.spec = self.pod_spec(*containers, **members)
        self.create("Pod", self.pod_name, metadata, spec=self.spec)

    def static_pod(self, *containers, **members):
        """Writes its manifest, or removes that if there are no containers."""
        self.pod_name = "p-node"
        file = self.batch.cluster.node.disk / self.batch.cluster.manifests / f"{self.namespace}.json"
        if not containers:
            file.unlink()
            return
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "p", "namespace": self.namespace}, "spec": self.pod_spec(*containers, **members)}
        file.parent.mkdir(exist_ok=True)
        (self.directory / "manifest").write_text(json.dumps(pod).replace(spec.NAMESPACE, self.namespace))
        (self.directory / "manifest").rename(file)

    def set_image(self, name, image=spec.OTHER_IMAGE):
        key = "containers" if any(c["name"] == name for c in self.object()["spec"]["containers"]) else "initContainers"
        self.patch("Pod", self.pod_name, spec={key: [{"name": name, "image": image}]})

    def add_ephemeral(self, container):
        self.add_pipe(container["name"])
        self.patch("Pod", f"{self.pod_name}/ephemeralcontainers", spec={"ephemeralContainers": [container]})

    def object(self):
        return self.api.pods.get((self.namespace, self.pod_name))

    def status_of(self, name):
        statuses = (status for key, value in self.object()["status"].items() if key.endswith("ontainerStatuses") for status in value)
        return next((status for status in statuses if status["name"] == name), {})

    def has_event(self, reason):
        return any(event["reason"] == reason for event in self.list("Event"))

    # ---- files and containers ----

    def touch(self, *names):
        for name in names:
            (self.directory / name).touch()
            (self.directory / name).chmod(0o666)

    def remove(self, *names):
        for name in names:
            (self.directory / name).unlink(missing_ok=True)

    def has(self, name):
        return (self.directory / name).exists()

    def add_pipe(self, name):
        if name not in self.names:
            self.names.append(name)
            os.mkfifo(self.directory / f"{name}.in")
            (self.directory / f"{name}.in").chmod(0o666)

    def tell(self, name, line=None):
        """Has a container run a command. Returns whether the container runs."""
        try:
            pipe = os.open(self.directory / f"{name}.in", os.O_WRONLY | os.O_NONBLOCK)
        except OSError:
            return False
        with contextlib.suppress(BrokenPipeError):
            if line:
                os.write(pipe, f"{line}\n".encode())
        os.close(pipe)
        return True

    def running(self):
        return [name for name in self.names if self.tell(name)]

    def exit(self, name, code=0, line=None):
        """Returns when the container's process has ended. `line` is a command that ends it in another way."""
        starts = self.starts(name)
        self.tell(name, line or f"exit {code}")
        until(lambda: not self.tell(name) or self.starts(name) > starts)

    def output(self, name, script):
        """What the commands print in the container."""
        self.remove("output")
        if not self.tell(name, f"({script}) >/t/output.new 2>&1; mv /t/output.new /t/output") or not until(lambda: self.has("output"), 60):
            return "no answer"
        return (self.directory / "output").read_text().strip().replace(self.namespace, "NAMESPACE")

    def log(self):
        return (self.directory / "log").read_text().splitlines()

    def starts(self, name):
        return self.log().count(f"{name} start")

    def sandbox_killer(self):
        """Returns a function that kills the pause process of the pod's present sandbox, if that is still there."""
        network = self.output(self.running()[0], "readlink /proc/self/ns/net")
        pause = [process for process in Path("/proc").glob("[0-9]*") if is_pause(process, network)]
        assert pause, "the sandbox has no process"
        return lambda: is_pause(pause[0], network) and os.kill(int(pause[0].name), signal.SIGKILL)

    # ---- checkpoints ----

    def view(self):
        log = self.log()
        lines = {f"{name} log": ", ".join(line.split(" ", 1)[1] for line in log if line.startswith(f"{name} ")) for name in self.names}
        return pod_view(self.object()) | lines | {"running": " ".join(self.running())}

    def see(self, label, slow=0, **more):
        """A checkpoint, with the results of the functions `more`. `slow`: the seconds for which the cause may show no effect."""
        self.judge.check(self, label, lambda: self.view() | {key: str(function()) for key, function in more.items()}, slow)

    def note(self, label, value):
        """A checkpoint of one value, for what does not stand still."""
        self.judge.check(self, label, lambda: {label: str(value)}, None)

    def wait(self, condition, seconds=120, pause=0.3):
        return until(condition, seconds, pause)

    def backoff_seconds(self):
        """For how long a container that has exited may wait for its restart."""
        pod, running = self.object(), self.running()
        if not pod or pod["status"]["phase"] in ("Succeeded", "Failed") or "deletionTimestamp" in pod["metadata"]:
            return 0
        starts = max((self.starts(name) for name in self.names if name not in running), default=0)
        return min(10 * 2 ** (starts - 2), 80) if starts >= 2 else 0

    def disturb(self, meanwhile=None, **checkpoint):
        """Waits until the node has been disturbed, which happens once for all scenarios. A checkpoint follows."""
        self.meanwhile = meanwhile
        if self.batch.disturbance != "none":
            self.arrived.set()
            self.batch.resumed.wait()
        elif meanwhile:
            meanwhile()
        self.see("disturbed", **checkpoint)


def is_pause(process, network):
    with contextlib.suppress(OSError):
        return (process / "comm").read_text() == "pause\n" and os.readlink(process / "ns/net") == network
    return False
