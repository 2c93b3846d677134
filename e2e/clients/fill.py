"""A property test: whatever one object has in its lists and strings, a node's memory stays within a bound.

    fill.py SEED CASES BYTES     CASES 0: one for each list and string of api/. BYTES: of an object at most

A case takes a kind, fills one or two of its lists, maps and strings as far as the API accepts, and stores the
object in a namespace where others refer to it. The real components then work on it until the node is at rest.
Until then its memory may grow by 768 MiB; beyond that, the node is killed. Cluster-scoped objects get only a dry run.
The environment names the node: KUBECTL, KUBECONFIG, NS, NODE_PID, DATA_DIR. fill.json has the objects that cases start from.
"""

import base64
import json
import os
import random
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
GROWTH_MAX_MIB = 768  # of one case; the node is killed there
REST_LIMIT_S = 600
# Objects that these fields are filled in only get a dry run: they name a place outside the test.
OUTSIDE = {"repo", "chart", "httpGet", "tcpSocket", "nfs", "iscsi", "fc", "hostPath", "externalName"}

Field = dict[str, Any]
Place = tuple[Field, ...]  # the fields that lead from an object to a list, map or string


@dataclass
class Kind:
    name: str
    api_version: str
    plural: str
    message: str
    namespaced: bool

    def path(self) -> str:
        root = "/apis/" if "/" in self.api_version else "/api/"
        scope = f"/namespaces/{os.environ['NS']}" if self.namespaced else ""
        return f"{root}{self.api_version}{scope}/{self.plural}"


class Schemas:
    def __init__(self, root: Path) -> None:
        self.messages: dict[str, list[Field]] = {}
        self.kinds: list[Kind] = []
        for group in json.loads((root / "groups.json").read_text())["groups"]:
            folder = root / group["folder"] / group["version"]
            prefix = group.get("prefix") or "io.k8s." + group["package"][len("k8s.io/") :].replace("/", ".") + "."
            for name, facts in json.loads((folder / "types.json").read_text()).items():
                self.messages[prefix + name] = facts.get("fields", [])
            version = f"{group['group']}/{group['version']}".lstrip("/")
            for file in sorted(set(folder.glob("*.json")) - {folder / "types.json"}):
                kind = json.loads(file.read_text())
                if "create" in kind.get("verbs", ["create"]):
                    self.kinds.append(
                        Kind(kind["kind"], version, kind["plural"], prefix + kind["kind"], kind.get("namespaced", False))
                    )

    def fields(self, message: str) -> Iterator[Field]:
        for field in self.messages.get(message, []):
            yield from [field] if field["name"] else self.fields(field["message"])

    def places(self, message: str, above: Place = ()) -> Iterator[Place]:
        for field in self.fields(message):
            if not above and field["name"] in ("kind", "apiVersion", "status"):
                continue
            if "shape" in field or (field["type"] in ("string", "bytes") and "enum" not in field):
                yield (*above, field)
            if field["type"] == "message" and all(field["message"] != other["message"] for other in above):
                yield from self.places(field["message"], (*above, field))

    def value(self, field: Field, number: int) -> Any:
        """A value, or an item, that is likely to be valid, and another one for each number."""
        name, kind = field["name"], field["type"]
        if kind == "message":
            return {f["name"]: self.shaped(f, number) for f in self.fields(field["message"]) if f.get("required")}
        if "enum" in field:
            return field["enum"][0]
        if kind in ("int32", "int64", "int_or_string"):
            return number % 65535 + 1
        if kind != "string":
            return {"bool": False, "bytes": "eA==", "quantity": "1", "strings": ["x"]}.get(kind, {})
        address = f"198.{18 + number // 65536 % 2}.{number // 256 % 256}.{number % 256}"
        if name in ("ip", "addresses") or name.endswith("IPs"):
            return address
        if name in ("cidr", "cidrs", "except") or name.endswith("Ranges"):
            return address + "/32"
        return f"/p{number}" if name in ("mountPath", "devicePath") else f"n{number}"

    def shaped(self, field: Field, number: int) -> Any:
        value = self.value(field, number)
        return {"list": [value], "map": {"k": value}}.get(field.get("shape", ""), value)


def numbered(text: str, number: int) -> str:
    """Resolves the placeholders of fill.json. With %blank only a pod's first container has an image that exists."""
    text = text.replace('"%port"', str(number % 65535 + 1)).replace("%n", str(number))
    text = text.replace("%blank", "-absent" if number else "")
    return text.replace("%before", str(number - 1)).replace("%ip", f"198.18.{number // 256 % 256}.{number % 256}")


def fill(schemas: Schemas, root: dict[str, Any], place: Place, size: int) -> None:
    """Makes what is at the place about so many bytes long. An item that is there is the model of the others."""
    holder = root
    for field in place[:-1]:
        inner = holder.setdefault(field["name"], schemas.shaped(field, 0))
        holder = inner[0] if field.get("shape") == "list" else next(iter(inner.values())) if "shape" in field else inner
    field = place[-1]
    name, shape = field["name"], field.get("shape")
    if not shape:
        unit = numbered(holder.get(name) or "x", 0)
        text = (unit if "$(" in unit else "x") * size
        holder[name] = base64.b64encode(text[: size * 3 // 4].encode()).decode() if field["type"] == "bytes" else text[:size]
        return
    old = holder.get(name) or []
    model = json.dumps(old[-1]) if old and shape == "list" else None

    def item(number: int) -> Any:
        return schemas.value(field, number) if model is None else json.loads(numbered(model, number))

    count = size // (len(json.dumps(item(99999), separators=(",", ":"))) + (10 if shape == "map" else 1))
    if shape == "list":
        holder[name] = old + [item(n) for n in range(1, count)]
    else:
        holder[name] = dict(old) | {f"k{n}": item(n) for n in range(1, count)}


class Node:
    """Follows the node's anonymous memory."""

    def __init__(self) -> None:
        self.pid = int(os.environ["NODE_PID"])
        self.before = self.peak = self.memory()
        threading.Thread(target=self.watch, daemon=True).start()

    def memory(self) -> int:
        return int(Path(f"/proc/{self.pid}/status").read_text().partition("RssAnon:")[2].split()[0]) // 1024

    def watch(self) -> None:
        while self.peak - self.before <= GROWTH_MAX_MIB:
            self.peak = max(self.peak, self.memory())
            time.sleep(0.01)
        os.kill(self.pid, signal.SIGKILL)
        print(f"the node grew from {self.before} to {self.peak} MiB, and was killed", flush=True)
        os._exit(1)

    def ticks(self) -> int:
        return sum(map(int, Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()[11:13]))

    def await_rest(self) -> None:
        """On a busy machine a node at work gets few ticks, but has a thread that waits for the processor.

        The limit counts the node's processor time, which other work on the machine does not change.
        """
        limit, calm = self.ticks() + REST_LIMIT_S * os.sysconf("SC_CLK_TCK"), 0
        while calm < 3:
            assert self.ticks() < limit, "the node does not come to rest"
            before = self.ticks()
            time.sleep(0.1)
            threads = subprocess.run(["ps", "-Lo", "state=", str(self.pid)], capture_output=True, check=True).stdout
            calm = calm + 1 if self.ticks() - before <= 1 and b"R" not in threads and b"D" not in threads else 0


def kubectl(*arguments: str, body: Any = None) -> subprocess.CompletedProcess[str]:
    text = json.dumps(body, separators=(",", ":"))
    command = [os.environ["KUBECTL"], "-n", os.environ["NS"], *arguments]
    return subprocess.run(command, input=text, text=True, capture_output=True, check=False)


def post(kind: Kind, body: Any, query: str = "") -> str:
    """Returns why the API refuses it, or nothing."""
    result = kubectl("create", "--raw", kind.path() + query, "-f", "-", body=body)
    answer = next((line for line in result.stderr.splitlines() if not line.startswith("Warning: ")), "")
    assert result.returncode == 0 or answer.startswith(("Error from server", "The ")), result.stderr[:500]
    assert "connection" not in answer[:120], answer[:500]
    return answer[:160] if result.returncode else ""


def largest(schemas: Schemas, kind: Kind, base: dict[str, Any], places: list[Place], most: int) -> tuple[Any, str]:
    """Fills one place after the other as far as a dry run passes. None: no place can be filled; then the refusal."""
    size, accepted, refusal = most // len(places), None, ""
    for place in places:
        for divisor in (1, 3, 12, 100, 2000, 46000):
            attempt = json.loads(json.dumps(base))
            fill(schemas, attempt, place, size // divisor)
            body = json.loads(numbered(json.dumps(attempt), 0))
            if not (refusal := post(kind, body, "?dryRun=All")):
                base, accepted = attempt, body
                break
    return accepted, "" if accepted else refusal


def store(node: Node, kind: Kind, body: Any, as_file: bool) -> None:
    file = Path(os.environ["DATA_DIR"]) / "manifests" / "fill.json"
    body["metadata"]["namespace"] = os.environ["NS"]
    if as_file:
        file.parent.mkdir(exist_ok=True)
        file.write_text(json.dumps(body, separators=(",", ":")))
        kubectl("wait", "--for=create", "--timeout=20s", kind.plural, body["metadata"]["name"])
    else:
        post(kind, body)
    node.await_rest()
    file.unlink(missing_ok=True)
    kubectl("delete", "--raw", f"{kind.path()}/{body['metadata']['name']}?propagationPolicy=Background")
    node.await_rest()


class Cases:
    def __init__(self, seed: int) -> None:
        self.random = random.Random(seed)
        self.schemas = Schemas(ROOT / "api")
        models = json.loads((ROOT / "e2e/data/fill.json").read_text())
        self.models = {model["kind"]: model for model in models["objects"]}
        self.pod = models["pod"]

    def base(self, kind: Kind) -> dict[str, Any]:
        model = self.models.get(kind.name) or self.schemas.value(
            {"name": "", "type": "message", "message": kind.message}, 0
        )
        pod = self.pod | {"restartPolicy": "Never" if kind.name == "Job" else "Always"}
        base: dict[str, Any] = json.loads(json.dumps(model).replace('"%pod"', json.dumps(pod)))
        base.setdefault("metadata", {})["name"] = "filled"
        return base | {"apiVersion": kind.api_version, "kind": kind.name}

    def in_model(self, kind: Kind) -> list[Place]:
        """The places that its model has: what is filled there is valid, and has an effect."""

        def has(value: Any, place: Place) -> bool:
            for field in place:
                value = (value[0] if isinstance(value, list) else value).get(field["name"])
                if not value:
                    return False
            return True

        base = self.base(kind)
        return [p for p in self.schemas.places(kind.message) if has(base, p) and p[-1]["name"] != "name"]

    def every_place(self) -> list[tuple[Kind, list[Place]]]:
        """Each field of each message once, in one of the kinds that have it."""
        cases = [(kind, [place]) for kind in self.schemas.kinds for place in self.schemas.places(kind.message)]
        self.random.shuffle(cases)
        distinct = list({id(places[0][-1]): (kind, places) for kind, places in cases}.values())
        return self.random.sample(distinct, len(distinct))

    def product(self) -> tuple[Kind, list[Place]]:
        """Two places at once; neither lies in the other."""
        kind = self.random.choice([kind for kind in self.schemas.kinds if kind.name in self.models])
        places = self.in_model(kind)
        first = self.random.choice([place for place in places if "shape" in place[-1]])
        others = [p for p in places if p[: len(first)] != first and first[: len(p)] != p]
        return kind, [first, *self.random.sample(others, min(1, len(others)))]

    def draw(self, count: int) -> list[tuple[Kind, list[Place]]]:
        single = self.every_place()[: count // 2 or None]
        return [self.product() for _ in range(count - count // 2 or len(single) // 4)] + single


def main() -> None:
    cases, node, stored = Cases(int(sys.argv[1])), Node(), 0
    for kind, places in cases.draw(int(sys.argv[2])):
        print(kind.name, *(".".join(field["name"] for field in place) for place in places), end=": ", flush=True)
        node.before = node.peak = node.memory()
        started = time.monotonic()
        body, outcome = largest(cases.schemas, kind, cases.base(kind), places, int(sys.argv[3]))
        as_file = cases.random.random() < 0.2
        if body and kind.namespaced and not OUTSIDE & {field["name"] for place in places for field in place}:
            store(node, kind, body, as_file)
            outcome, stored = f"stored {len(json.dumps(body)) // 1024} KiB", stored + 1
        print(f"{node.before} +{node.peak - node.before} MiB, {time.monotonic() - started:.0f} s, {outcome or 'dry run'}")
    assert stored, "no case has reached the node's components"


if __name__ == "__main__":
    main()
