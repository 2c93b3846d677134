#!/usr/bin/env python3
"""Sends the same changed objects to katena and to kube-apiserver, and compares the verdicts and the results.

    differential.py KATENA_PORT REFERENCE_PORT COUNT SEED

Both listen on 127.0.0.1, and serve and accept the files crt and key of the current directory. The first objects are the
valid ones of the unit tests' cases, and custom ones. Each request is a dry run that changes one field, as a create, an
update or a patch of each type. What both accept is changed further. Differences go to differences.jsonl.
"""

import collections
import copy
import http.client
import json
import random
import re
import ssl
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
KNOWN = tomllib.loads((ROOT / "e2e/data/differential.toml").read_text())["known"]
CUSTOM = json.loads((ROOT / "e2e/data/differential-custom.json").read_text())
ALLOWED_SHARE = 0.001
POOL_MAX = 60
REMOVED = "(removed)"
VALUES = {
    "string": ["", "a", "A", "a b", "a_b", "a.b", "a/b", "-a", "../a", "/a", "*", "0", "1.5", "50%", "a" * 64, "a" * 254, "é", "192.0.2.9"],
    "integer": [0, 1, 2, -1, 101, 65536, 2**31 - 1, 2**31, "1"],
    "number": [0, 0.5, -1, 1e10],
    "boolean": [True, False],
}
TYPES = {str: "string", int: "integer", float: "number", bool: "boolean"}
# What a server chooses at random, or by its clock.
CHOSEN = re.compile(r"^\.metadata\.(managedFields|resourceVersion|uid|creationTimestamp)|clusterIP|odePort|controller-uid|Time$|timeAdded")
PATCHES = {"merge": "merge-patch+json", "strategic": "strategic-merge-patch+json", "json": "json-patch+json", "apply": "apply-patch+yaml"}


class Server:
    def __init__(self, port):
        tls = ssl.create_default_context(cafile="crt")
        tls.load_cert_chain("crt", "key")
        self.connection = http.client.HTTPSConnection("127.0.0.1", port, context=tls, timeout=120)

    def ask(self, method, path, body=None, media="json"):
        headers = {"Content-Type": f"application/{media}", "Accept": "application/json"}
        self.connection.request(method, path, None if body is None else json.dumps(body, separators=(",", ":"), sort_keys=True), headers)
        response = self.connection.getresponse()
        text = response.read().decode()
        return response.status, json.loads(text) if text.startswith("{") else {"message": text}


def changed(original, path, value):
    """A copy. What is missing on the way is made."""
    if not path:
        return value
    key, rest = path[0], path[1:]
    kind = list if isinstance(key, int) else dict
    result = copy.copy(original) if isinstance(original, kind) else kind()
    if kind is list and key >= len(result):
        key = len(result)
        result.append(None)
    result[key] = changed(result[key] if kind is list else result.get(key), rest, value)
    if result[key] is REMOVED:
        del result[key]
    return result


def first_objects():
    for file in sorted((ROOT / "test/unit/kube/kind/cases").glob("*.json")):
        content = json.loads(file.read_text())
        yield content["object"]
        for case in content["cases"]:
            if case.get("message") == "" and "verb" not in case and "value" in case:
                yield changed(content["object"], [int(key) if key.isdigit() else key for key in case["at"].split("/")], case["value"])
    yield from CUSTOM["objects"]


class Mutator:
    def __init__(self, definitions, rng):
        self.definitions, self.rng = definitions, rng

    def resolve(self, schema):
        return self.definitions[schema["$ref"].split("/")[-1]] if "$ref" in schema else schema

    def generate(self, schema, depth=0):
        """A value that is likely to be valid."""
        schema = self.resolve(schema)
        fields = schema.get("properties", {})
        if "enum" in schema:
            return self.rng.choice(schema["enum"])
        if schema.get("type") == "array":
            return [self.generate(schema["items"], depth + 1)]
        if fields:
            wanted = [name for name in fields if name in schema.get("required", ()) or (depth < 3 and self.rng.random() < 1 / len(fields))]
            return {name: self.generate(fields[name], depth + 1) for name in wanted}
        if isinstance(schema.get("additionalProperties"), dict):
            return {"a": self.generate(schema["additionalProperties"], depth + 1)}
        return {"string": self.rng.choice("aa1"), "integer": 1, "number": 1, "boolean": True}.get(schema.get("type"), {})

    def places(self, value, schema, path=()):
        """Each field that is set or could be added: its path, its schema, and its value or REMOVED."""
        schema = self.resolve(schema)
        fields = schema.get("properties", {})
        present = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
        absent = [(name, REMOVED) for name in fields if isinstance(value, dict) and name not in value]
        for key, part in [*present, *absent]:
            if (not path and key in ("apiVersion", "kind", "status")) or (path == ("metadata",) and key not in ("labels", "annotations", "finalizers")):
                continue
            other = schema.get("items") or schema.get("additionalProperties")
            below = fields.get(key) or (other if isinstance(other, dict) else {})
            if (*path, key) != ("metadata",):
                yield (*path, key), self.resolve(below), part
            yield from self.places(part, below, (*path, key))

    def draw(self, original, schema):
        places = list(self.places(original, schema))
        is_set = self.rng.random() < 0.5
        path, schema, value = self.rng.choice([place for place in places if (place[2] is not REMOVED) == is_set] or places)
        kind = schema.get("type") or TYPES.get(type(value))
        values = [*VALUES.get(kind, [[] if kind == "array" else {}]), *schema.get("enum", ())]
        if isinstance(value, list):
            values.append(value + value[:1])
        if value is not REMOVED:
            values += [None, REMOVED]
        generates = value is REMOVED and self.rng.random() < (0.3 if kind in VALUES else 0.9)
        return path, self.generate(schema) if generates else self.rng.choice(values), value is not REMOVED


def patch_of(verb, mutant, path, value, was_set):
    if verb == "apply":
        return mutant
    if verb == "json":
        pointer = "".join("/" + str(key).replace("~", "~0").replace("/", "~1") for key in path)
        return [{"op": "remove", "path": pointer} if value is REMOVED else {"op": "replace" if was_set else "add", "path": pointer, "value": value}]
    lists = [i for i, key in enumerate(path) if isinstance(key, int)]
    path, part = path[: lists[0]] if lists else path, mutant
    for key in path:
        part = part.get(key)
    return changed({}, path, part)


def leaves(value, path=""):
    if isinstance(value, (dict, list)):
        for key, part in value.items() if isinstance(value, dict) else enumerate(value):
            yield from leaves(part, f"{path}.{key}")
    elif value is not None and not CHOSEN.search(path):
        yield path, value


def difference(ours, theirs):
    (status, body), (wanted, reference) = ours, theirs
    if status < 300 <= wanted:
        return f"accepted here only: {reference.get('message')}"
    if wanted < 300 <= status:
        return f"refused here only: {body.get('message')}"
    if status != wanted:
        return f"{status}, not {wanted}: {body.get('message')} | {reference.get('message')}"
    a, b = dict(leaves(body)), dict(leaves(reference))
    unequal = [f"{path}: {a.get(path)!r}, not {b.get(path)!r}" for path in sorted({*a, *b}) if a.get(path) != b.get(path)]
    return "another result: " + "; ".join(unequal) if status < 300 and unequal else None


class Comparison:
    def __init__(self, servers, seed):
        self.servers, self.rng = servers, random.Random(seed)
        api = servers[1].ask("GET", "/openapi/v2")[1]
        self.mutator = Mutator(api["definitions"], self.rng)
        self.kinds, self.pools, self.stored = {}, collections.defaultdict(list), collections.defaultdict(list)
        for path, verbs in api["paths"].items():
            kind = verbs.get("post", {}).get("x-kubernetes-group-version-kind")
            if kind and "{name}" not in path and "get" in verbs:
                key = f"{kind['group']}/{kind['version']}".lstrip("/"), kind["kind"]
                self.kinds[key] = path.replace("{namespace}", "default"), verbs["post"]["responses"]["200"]["schema"]

    def both(self, *request):
        return [server.ask(*request) for server in self.servers]

    def add(self, original, number):
        """Both get it under a further name, if they take it alike. Nothing that would act on other requests is stored."""
        key = original["apiVersion"], original["kind"]
        if key not in self.kinds:
            return
        original = changed(changed(original, ("metadata", "uid"), REMOVED), ("metadata", "resourceVersion"), REMOVED)
        answers = self.both("POST", self.kinds[key][0] + "?dryRun=All", original)
        if answers[0][0] >= 300 or difference(*answers):
            return
        self.pools[key].append(original)
        if re.search("Webhook|Binding|LimitRange|Quota|APIService|Definition|FlowSchema|ServiceCIDR|IPAddress|PriorityClass", key[1]):
            return
        named = changed(original, ("metadata", "name"), f"stored{number}")
        answers = self.both("POST", self.kinds[key][0], named)
        if answers[0][0] < 300 and not difference(*answers):
            self.stored[key].append((named, [body for _, body in answers]))

    def run_one(self):
        """Returns a description of the request, the object, and the difference or None."""
        keys = sorted(self.pools)
        (key,) = self.rng.choices(keys, [len(self.pools[key]) ** 0.5 for key in keys])
        collection, schema = self.kinds[key]
        verb = self.rng.choice(["create"] * 5 + ["update", "update", *PATCHES]) if self.stored[key] else "create"
        original, current = (self.rng.choice(self.pools[key]), None) if verb == "create" else self.rng.choice(self.stored[key])
        path, value, was_set = self.mutator.draw(original, schema)
        mutant = changed(original, path, value)
        url = f"{collection}/{original['metadata'].get('name')}?dryRun=All&fieldManager=other"
        if verb == "create":
            answers = self.both("POST", collection + "?dryRun=All", mutant)
        elif verb == "update":
            answers = [server.ask("PUT", url, changed(own, path, value)) for server, own in zip(self.servers, current, strict=True)]
        else:
            answers = self.both("PATCH", url + "&force=true" * (verb == "apply"), patch_of(verb, mutant, path, value, was_set), PATCHES[verb])
        found = difference(*answers)
        if verb == "create" and answers[0][0] < 300 and not found:
            pool = self.pools[key]
            pool.append(mutant)
            if len(pool) > POOL_MAX:
                del pool[self.rng.randrange(1, len(pool))]
        return f"{verb} {key[1]} {'.'.join(map(str, path))} = {json.dumps(value)[:200]}", mutant, found


def main(katena_port, reference_port, count, seed):
    comparison = Comparison([Server(katena_port), Server(reference_port)], seed)
    for number, original in enumerate(first_objects()):
        comparison.add(original, number)
    assert comparison.stored["example.com/v1", "Widget"], "the custom objects were not accepted alike"
    reasons = collections.Counter()
    with Path("differences.jsonl").open("w") as out:
        for _ in range(count):
            request, mutant, found = comparison.run_one()
            if found:
                text = f"{request}: {found}"
                reason = next((known["why"] for known in KNOWN if any(re.search(pattern, text) for pattern in known["patterns"])), None)
                reasons[reason] += 1
                print(json.dumps({"text": text, "reason": reason, "object": mutant}), file=out)
                if not reason:
                    print(text[:400])
    print(f"seed {seed}, {len(comparison.pools)} kinds: {reasons.total()} of {count} requests differ ({reasons.total() / count:.2%})")
    for reason, times in reasons.most_common():
        print(f"{times:6} {reason or 'without a known reason'}")
    return reasons[None] > ALLOWED_SHARE * count


sys.exit(main(*map(int, sys.argv[1:])))
