#!/usr/bin/env python3
"""Clients of Leases for leases and long/thawed: leases.py STEP KUBECONFIG..., one for each node that is to be asked."""
import copy
import json
import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

from history.client import Node, Session

PATH = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
NAMES = [f"operator-{i}" for i in range(10)]
nodes = [Node(path, path) for path in sys.argv[2:]]
sessions = [Session(node) for node in nodes]


def version(thing):
    return int(thing["metadata"]["resourceVersion"])


def get(at, rest):
    for _ in range(600):
        status, answer = sessions[at].request("GET", PATH + rest)
        if status != 429:
            break
        time.sleep(0.1)
    assert status == 200, answer
    return answer


def put(at, lease, **spec):
    lease = copy.deepcopy(lease)
    lease["spec"].update(spec, renewTime=datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ"))
    return sessions[at].request("PUT", f"{PATH}/{lease['metadata']['name']}", lease)


def renew(at, lease):
    """As client-go: on the version that it was answered last, and after a refusal on one that it reads."""
    for _ in range(100):
        status, answer = put(at, lease)
        if status == 200:
            assert version(answer) > version(lease), answer
            return answer
        assert status == 409, answer
        time.sleep(0.05)
        lease = get(at, "/" + lease["metadata"]["name"])
    raise AssertionError(answer)


def renew_all(leases):
    return [renew(i % len(nodes), lease) for i, lease in enumerate(leases)]


def watch(query):
    connection = nodes[-1].connect(20)
    connection.request("GET", f"{PATH}?watch=1&{query}")
    return (json.loads(line) for line in connection.getresponse())


def follow(events, since, leases):
    """Reads until these versions have come, all in order."""
    missing = list(leases)
    while missing:
        event = next(events)
        assert event["type"] == "MODIFIED" and version(event["object"]) > since, event
        since = version(event["object"])
        if event["object"] in missing:
            missing.remove(event["object"])


def create():
    for name in NAMES:
        lease = {"metadata": {"name": name, "labels": {"of": name}},
                 "spec": {"holderIdentity": "first", "leaseDurationSeconds": 600}}
        status, answer = sessions[0].request("POST", PATH, lease)
        assert status == 201, answer


def renewals():
    leases = get(0, "")["items"]
    assert len(leases) == len(NAMES)
    for _ in range(3):
        leases = renew_all(leases)


def views():
    """Answers, gets, lists, pages and watches show the same, with a write among the renewals."""
    first = get(-1, "")
    live = watch(f"resourceVersion={version(first)}")
    leases = renew_all(first["items"])
    follow(live, version(first), leases)
    status, leases[0] = put(0, leases[0], leaseTransitions=leases[0]["spec"].get("leaseTransitions", 0) + 1)
    assert status == 200
    leases[3] = renew(0, leases[3])
    follow(live, version(leases[-1]), [leases[0], leases[3]])
    follow(watch(f"resourceVersion={version(first)}"), version(first), leases)
    assert next(watch(f"resourceVersion={version(first)}&labelSelector=of={NAMES[5]}"))["object"]["metadata"]["name"] == NAMES[5]
    wanted = [(lease["metadata"], lease["spec"]) for lease in leases]
    for at in range(len(nodes)):
        assert get(at, f"/{NAMES[3]}?resourceVersion={version(leases[3])}") == leases[3]
        page = get(at, "?limit=4")
        rest = get(at, "?continue=" + page["metadata"]["continue"])
        assert version(page) == version(rest) >= version(leases[3])
        assert [(item["metadata"], item["spec"]) for item in page["items"] + rest["items"]] == wanted


def races():
    """A take-over or a deletion needs the newest renewal, and never succeeds together with the next one."""
    with ThreadPoolExecutor() as pool:
        for name in NAMES:
            old = renew(0, get(0, "/" + name))
            lease = renew(0, old)
            assert put(-1, old, holderIdentity="second")[0] in (409, 429)
            options = {"preconditions": {"resourceVersion": str(version(old))}}
            assert sessions[-1].request("DELETE", f"{PATH}/{name}", options)[0] in (409, 429)
            both = [pool.submit(put, 0, lease), pool.submit(put, -1, lease, holderIdentity="second")]
            assert [one.result()[0] for one in both] != [200, 200]


def returned():
    """The last node has missed renewals. It shows no older ones than those on standard input."""
    for lease in json.load(sys.stdin)["items"]:
        name = lease["metadata"]["name"]
        shown = get(-1, f"/{name}")
        assert shown["spec"]["renewTime"] >= lease["spec"]["renewTime"], (shown, lease)


def thawed():
    """A candidate at a node that was stopped, and hears nobody afterwards, has to wait before it gets the Lease."""
    stopped, other = (int(pid) for pid in os.environ["PIDS"].split())
    lease = {"metadata": {"name": "short"}, "spec": {"holderIdentity": "first", "leaseDurationSeconds": 3}}
    status, lease = sessions[0].request("POST", PATH + "?commit=irreversible", lease)
    assert status == 201, lease
    os.kill(stopped, signal.SIGSTOP)
    time.sleep(8)
    os.kill(other, signal.SIGSTOP)
    os.kill(stopped, signal.SIGCONT)
    status, answer = put(0, lease, holderIdentity="second")
    assert status == 429 and "was stalled" in answer["message"], answer
    for _ in range(240):
        time.sleep(0.5)
        status, answer = put(0, get(0, "/short"), holderIdentity="second")
        if status == 200:
            return
    raise AssertionError(answer)


{"create": create, "returned": returned, "thawed": thawed, "renewals": renewals, "views": views, "races": races}[sys.argv[1]]()
