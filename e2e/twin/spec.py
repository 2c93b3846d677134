"""Parts of pod specs. Probes and HTTP hooks are answered by the test itself (target.py), so they do not race with a start."""

from hosts import TEST_ADDRESS

IMAGE = "katena.local/busybox:1"
OTHER_IMAGE = "katena.local/twin-other:1"
ABSENT_IMAGE = {"image": "katena.local/absent:1", "imagePullPolicy": "Never"}
TEST_PORT = 8099
NAMESPACE = "<namespace>"  # Play replaces these two
DIRECTORY = "<directory>"
IGNORE = ":"  # as on_term


def container(name, first="", on_term="exit 0", port="", mounts=None, env=None, **members):
    """`first` and `on_term` are shell commands. With a port, it serves the scenario's files. A mount is a volume's name or more."""
    variables = {"NAME": name, "FIRST": first, "ON_TERM": on_term, "PORT": str(port), **(env or {})}
    return {"name": name, "image": IMAGE, "command": ["sh", "/t/container.sh"],
            "env": [{"name": key, "value" if isinstance(value, str) else "valueFrom": value} for key, value in variables.items()],
            "volumeMounts": [{"mountPath": path, **({"name": mount} if isinstance(mount, str) else mount)}
                             for path, mount in {"/t": "t", **(mounts or {})}.items()], **members}


def sidecar(name, *arguments, **members):
    return container(name, *arguments, restartPolicy="Always", **members)


def http_get(path):
    return {"httpGet": {"host": TEST_ADDRESS, "port": TEST_PORT, "path": f"/{NAMESPACE}/{path}"}}


def command(script):
    return {"exec": {"command": ["sh", "-c", script]}}


def probe(file, kind="http", **members):
    """It succeeds while the scenario's file exists."""
    action = http_get(file) if kind == "http" else {"exec": {"command": ["test", "-e", f"/t/{file}"]}}
    return {**action, "periodSeconds": 2 if kind == "http" else 3, "timeoutSeconds": 30, "failureThreshold": 2, **members}


def liveness(name, kind="http", **members):
    """Each start of the container makes its file. The threshold lets a slow start pass."""
    return {"livenessProbe": probe(f"{name}.live", kind, **{"failureThreshold": 3, "periodSeconds": 2, **members})}


def readiness(name, kind="http", **members):
    return {"readinessProbe": probe(f"{name}.ready", kind, **members)}


def startup(name, kind="http", **members):
    return {"startupProbe": probe(f"{name}.up", kind, **{"failureThreshold": 9999, **members})}


def hook(name, when, then=""):
    """It logs that it has begun, and runs the commands `then`."""
    return {when: command(f"until [ -e /dev/started ]; do sleep 0.1; done; echo {name} {when} >>/t/log; {then}")}


def http_hook(name, when, status=200):
    return {when: http_get(f"hook/{name}/{when}/{status}")}


def await_file(file):
    return f"until [ -e /t/{file} ]; do sleep 1; done"


def rule(action, *codes, operator="In"):
    return {"action": action, "exitCodes": {"operator": operator, "values": list(codes)}}


def limits(**amounts):
    return {"resources": {"limits": {name.replace("_", "-"): amount for name, amount in amounts.items()}}}
