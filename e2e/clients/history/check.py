#!/usr/bin/env python3
"""Judges a record of client.py: each object is a register, and each answered write must be accounted for.

  check.py RECORD [--conflicts FILE] [--late]

FILE is the JSON list of the cluster's conflicts (katena chain conflicts -A -o json), or left out where none may be.
With --late a node has said that it told of a chain switch before all was in place, as it does when the machine is too
busy. Then something older may be shown, which 5, 7, 8 and 9 forbid otherwise.

 1. All nodes end with the same objects, at the same resourceVersions.
 2. What was created, with an answer, is there.
 3. A register with one writer ends at its last answered value, or a later one whose answer was lost; and so does a
    field with one writer in an object that all share.
 4. A field that all fight for ends at a value that somebody wrote; a value that lost to a concurrent one was
    answered earlier, or is among the conflicts.
 5. Each watcher ends with what a list gives: no gap. It never sees a one-writer register run backwards.
 6. One client's answered writes to one node have growing resourceVersions.
 7. What a node shows, of an object, of a list or in a watch, never has a lower resourceVersion than before.
 8. One resourceVersion of an object is one content, whatever node shows it, and what all nodes end with is the newest.
 9. When the network has come to rest, no node shows an older version, nor an earlier value of a one-writer register,
    than what anybody had seen before, at whichever node.

What walk.sh writes irreversibly keeps the version that it was answered with, which may be smaller than one that an
abandoned branch had shown (docs/internals/requests.md, Exceptions). Of those objects only the versions' order is not judged.
"""
import argparse, collections, json, sys

parser = argparse.ArgumentParser()
parser.add_argument("record")
parser.add_argument("--conflicts")
parser.add_argument("--late", action="store_true")
args = parser.parse_args()

entries = [json.loads(line) for line in open(args.record)]
writes = [e for e in entries if "op" in e]
finals = {e["final"]: e for e in entries if "final" in e}
faults = []


def fault(text, *rest):
    faults.append(text % rest)


def fault_unless_late(text, *rest):
    if not args.late:
        fault(text, *rest)


def keeps_its_version(name):
    return (name or "").startswith("rest-")


def same(a, b):
    return {n: (i["uid"], i["rv"], i["data"]) for n, i in a.items()} == {n: (i["uid"], i["rv"], i["data"]) for n, i in b.items()}


def difference(a, b):
    names = [n for n in sorted(set(a) | set(b)) if a.get(n) != b.get(n)]
    return ", ".join(f"{n}: {a.get(n)} / {b.get(n)}" for n in names[:3]) + (" …" if len(names) > 3 else "")


if not finals or any(f["status"] != 200 for f in finals.values()):
    fault("a node does not answer at the end: %s", {n: f["status"] for n, f in finals.items()})
    print("\n".join(faults))
    sys.exit(1)

reference_name, reference = next(iter(finals.items()))
items = reference["items"]
for name, final in finals.items():
    if not same(final["items"], items):
        fault("%s and %s end with different objects: %s", reference_name, name, difference(items, final["items"]))
    if not same(final["cache"], final["items"]):
        fault("the watcher of %s has missed something: %s", name, difference(final["cache"], final["items"]))

for write in writes:
    if write["op"] in ("create", "own") and write["outcome"] == "ok" and write["key"] not in items:
        fault("lost: %s was created by %s (answered), and is not there", write["key"], write["client"])


def check_single(client, op, value, what):
    """One writer's register: its last answered value, or a later one of unknown outcome."""
    mine = [w for w in writes if w["client"] == client and w["op"] in op and w["key"] == what[0]]
    answered = [int(w["value"]) for w in mine if w["outcome"] == "ok"]
    last = max(answered, default=-1)
    possible = {last} | {int(w["value"]) for w in mine if w["outcome"] == "unknown" and int(w["value"]) > last}
    if answered and value not in possible:
        fault("lost: %s of %s ends at %s, last answered %s", "/".join(what), client, value, last)


clients = sorted({w["client"] for w in writes} - {"setup"})
for client in clients:
    own = f"register-{client}"
    if own in items:
        check_single(client, ("own", "count"), int(items[own]["data"]["value"]), (own,))
    shared = items.get("shared", {}).get("data", {})
    if client in shared or any(w["client"] == client and w["op"] == "field" and w["outcome"] == "ok" for w in writes):
        check_single(client, ("field",), int(shared.get(client, -2)), ("shared", client))

fights = [w for w in writes if w["op"] == "fight" and w["outcome"] in ("ok", "unknown")]
fight = items.get("shared", {}).get("data", {}).get("fight")
if fights and fight not in {w["value"] for w in fights}:
    fault("the fought-for field ends at %r, which nobody wrote", fight)
conflicts = json.load(open(args.conflicts)) if args.conflicts else {"items": []}
reported = json.dumps(conflicts)
last_end = max((w["start"] for w in fights if w["value"] == fight), default=0)
for write in fights:
    # Answered after the winner was written, and yet it does not stand: it lost, and somebody has to say so.
    winners = [w for w in fights if w["value"] == fight]
    if write["outcome"] == "ok" and winners and write["start"] > winners[0]["end"] and write["value"] != fight:
        later = [w for w in fights if w["outcome"] == "ok" and w["start"] >= write["end"]
                 and w["node"] == write["node"] and w["value"] != write["value"]]
        if not later and write["value"] not in reported:
            fault("lost without a trace: %s wrote %s after the winner %s", write["client"], write["value"], fight)

seen = collections.defaultdict(dict)
backwards = 0
for e in entries:
    if "watcher" in e and e["event"] in ("ADDED", "MODIFIED") and e["name"].startswith("register-"):
        value = int(e["data"].get("value", "0"))
        if value < seen[e["watcher"]].get(e["name"], -1):
            backwards += 1
        seen[e["watcher"]][e["name"]] = value
if backwards:
    fault_unless_late("watchers saw one-writer registers run backwards %d times", backwards)

last_rv = {}
for w in writes:
    if w["outcome"] == "ok":
        key = (w["client"], w["node"])
        if int(w["rv"]) <= last_rv.get(key, 0):
            fault("%s: resourceVersion %s after %d", w["client"], w["rv"], last_rv[key])
        last_rv[key] = int(w["rv"])

shown = {}
for e in entries:
    if "read" in e:
        place = (e["read"], e.get("name"), e.get("uid"))
    elif e.get("event") in ("LIST", "LISTED", "ADDED", "MODIFIED"):
        place = (e["watcher"], e.get("name"), e.get("uid"), "watch")
    else:
        continue
    if int(e["rv"]) < shown.get(place, 0) and not keeps_its_version(e.get("name")):
        fault_unless_late("%s shows resourceVersion %s after %d: %s", place[0], e["rv"], shown[place], e.get("name") or "a list")
    shown[place] = int(e["rv"])

contents = collections.defaultdict(dict)  # object -> resourceVersion -> (content, who showed it)
for e in entries:
    if e.get("uid") and e.get("event") != "DELETED":
        place = e.get("read") or e.get("watcher") or e.get("node")
        data, first = contents[e.get("name") or e["key"], e["uid"]].setdefault(int(e["rv"]), (e["data"], place))
        if data != e["data"]:
            fault("%s of %s is %s at %s and %s at %s", e["rv"], e.get("name") or e["key"], data, first, e["data"], place)
for (name, uid), versions in contents.items():
    newest, last = max(versions), items.get(name)
    if last and last["uid"] == uid and newest > int(last["rv"]) and not keeps_its_version(name):
        fault_unless_late("%s ends at resourceVersion %s, and %s had shown %d", name, last["rv"], versions[newest][1], newest)


def height(name, rv, data):
    if keeps_its_version(name):
        return 1, 0
    return int(rv), int(data.get("value", "0")) if name.startswith("register-") else 0


def check_rest(node, floor):
    for name, (rv, value) in floor.items():
        now_rv, now_value = shows[node].get(name, (0, 0))
        if now_rv < rv or now_value < value:
            fault_unless_late("at rest %s shows %s at %d with %d, and %d with %d had been seen", node, name, now_rv, now_value, rv, value)


seen, floor, rests, checked = {}, {}, 0.0, set()
shows, visits = collections.defaultdict(dict), {}  # of each node: what the walker saw there last, and when it came
for e in entries:
    if e.get("rest") == "begins":
        floor, rests, checked = dict(seen), float("inf"), set()
    elif e.get("rest") == "ends":
        rests = e["at"]
    elif "read" in e and "name" not in e:
        if visits.get(e["read"], 0) >= rests and e["read"] not in checked:
            checked.add(e["read"])
            check_rest(e["read"], floor)
        visits[e["read"]] = e["at"]
    elif e.get("uid") and e.get("event") != "DELETED" and e.get("outcome", "ok") == "ok":
        name = e.get("name") or e["key"]
        now = height(name, e["rv"], e["data"])
        if "read" in e:
            shows[e["read"]][name] = now
        seen[name] = tuple(map(max, now, seen.get(name, now)))

outcomes = collections.Counter(w["outcome"] for w in writes)
events = collections.Counter(e["event"] for e in entries if "watcher" in e)
print(f"{len(writes)} writes ({dict(outcomes)}), {len(items)} objects on {len(finals)} nodes, watch events {dict(events)}, "
      f"{len(conflicts.get('items', []))} conflicts")
for text in faults[:20]:
    print("VIOLATED:", text)
if not any(w["outcome"] == "ok" for w in writes):
    print("VIOLATED: nothing was written")
    sys.exit(1)
sys.exit(1 if faults else 0)
