#!/usr/bin/python3
"""Stands in for drbdsetup, drbdmeta and modprobe on a kernel without DRBD, by the name under which it is run.

It has DRBD's states and its time to notice a loss, so it tests who decides what, and when. It replicates nothing: a
replica gets a copy of the last primary's image when it is promoted, or when that one connects after a boot. So it
proves nothing about data; the test vm/mirrored does.

A node is a network namespace. All share one file, $DRBD_STATE. Run as "drbd-test", it takes the test's commands:
"off" (the power of this node is cut), "cut" and "heal" (its link), and "finish". "slow" and "fast" hold and release this
node's verifications; after "differ" the next one finds unequal blocks; and after "damage" its next takeover cannot mount.
"""

import contextlib
import fcntl
import json
import os
import subprocess
import sys
import time
from pathlib import Path

STATE = Path(os.environ["DRBD_STATE"])
NODE = os.readlink("/proc/self/ns/net")
NOTICE_S = 5


def run(*command):
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()


@contextlib.contextmanager
def locked_state():
    with STATE.open("a+") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        file.seek(0)
        text = file.read()
        state = json.loads(text or '{"resources": [], "away": {}, "cut": {}, "fresh": [], "last": {}, "faults": {}}')
        settle(state)
        yield state
        settle(state)
        if json.dumps(state) != text:
            file.truncate(0)
            file.write(json.dumps(state))


def peer_of(state, r):
    return next((p for p in state["resources"] if r["ends"] and p["ends"] == r["ends"][::-1]), None)


def faults_of(state, node):
    return state["faults"].setdefault(node, {})


def take_fault(state, node, name):
    return faults_of(state, node).pop(name, False)


def settle(state):
    for r in state["resources"]:
        peer = peer_of(state, r)
        away = [state["away"][n] for n in (r["node"], r["peer_node"]) if n in state["away"]]
        if r["peer"] and (time.monotonic() - min(away) > NOTICE_S if away else not peer):
            r.update(peer=None, suspended=r["role"] == "Primary", slice=0)
        if r["slice"] and "slow" not in faults_of(state, r["node"]):
            r.update(read=r["read"] + r["slice"], slice=0, differs=take_fault(state, r["node"], "differ"))
        if not peer or {r["node"], peer["node"]} & set(state["away"]) or r["role"] == peer["role"] == "Primary":
            continue
        if "Primary" in (r["role"], peer["role"]):
            if "Inconsistent" in (r["disk"], peer["disk"]):  # a new image must never be the one that is copied
                state["last"][r["name"]] = (r if r["role"] == "Primary" else peer)["image"]
            r["disk"] = peer["disk"] = "UpToDate"
            state["fresh"] = [m for m in state["fresh"] if m not in (r["minor"], peer["minor"])]
        if r["disk"] == "Consistent":
            r["disk"] = "UpToDate"
            if state["last"].get(r["name"]) == r["image"]:
                resynchronize(state, peer)
                del state["last"][r["name"]]
        r.update(peer=peer["role"], peer_node=peer["node"], suspended=False)


def describe(state):
    lines = []
    for r in (r for r in state["resources"] if r["node"] == NODE):
        link = "Connected" if r["peer"] else "Connecting" if r["ends"] else "StandAlone"
        name = f"name:{r['name']}"
        size = Path(r["image"]).stat().st_size >> 10 if "image" in r and Path(r["image"]).exists() else 0
        replication = "VerifyS" if r["slice"] else "Established"
        lines += [
            f"exists resource {name} role:{r['role']} suspended:{'fencing' if r['suspended'] else 'no'}",
            f"exists connection {name} connection:{link} role:{r['peer'] or 'Unknown'}",
            f"exists device {name} minor:{r['minor']} disk:{r['disk']} size:{size} read:{r['read']}",
            f"exists peer-device {name} replication:{replication} peer-disk:UpToDate out-of-sync:{4 if r['differs'] else 0}",
        ]
    return "\n".join([*lines, "exists -"])


def follow(once):
    shown = None
    while True:
        with locked_state() as state:
            text = describe(state)
        if text != shown:
            print(shown := text, flush=True)
        if once:
            return
        time.sleep(0.2)


def close_device(r):
    device = Path(f"/dev/drbd{r['minor']}")
    if device.is_symlink():
        subprocess.run(["umount", "--quiet", "--lazy", "--all-targets", device.resolve()], check=False)
        subprocess.run(["losetup", "--detach", device.resolve()], check=False)
        device.unlink()


def resynchronize(state, r):
    last = state["last"].get(r["name"], r["image"])
    if last != r["image"] and Path(last).exists():
        run("dd", f"if={last}", f"of={r['image']}", "bs=4M", "conv=notrunc,nocreat")


def promote(state, r):
    resynchronize(state, r)
    if take_fault(state, NODE, "damage"):
        run("dd", "if=/dev/zero", f"of={r['image']}", "bs=1M", "count=1", "conv=notrunc,nocreat")
    else:
        state["last"][r["name"]] = r["image"]
    state["fresh"] = [m for m in state["fresh"] if m != r["minor"]]
    Path(f"/dev/drbd{r['minor']}").symlink_to(run("losetup", "--find", "--show", r["image"]))
    r.update(role="Primary", disk="UpToDate")


def drbdsetup(state, command, key, *rest):
    if command == "new-resource":
        if not state["cut"].get(NODE):
            state["away"].pop(NODE, None)
        empty = dict.fromkeys(("minor", "ends", "peer", "peer_node", "suspended", "differs")) | {"read": 0, "slice": 0}
        state["resources"].append({**empty, "node": NODE, "name": key, "role": "Secondary", "disk": "Diskless"})
        return
    (r,) = (r for r in state["resources"] if r["node"] == NODE and key in (r["name"], r["minor"], *(r["ends"] or ())))
    if command == "new-minor":
        r["minor"] = rest[0]
    elif command == "attach":
        r["image"] = Path(f"/sys/block/{Path(rest[0]).name}/loop/backing_file").read_text().strip()
        r["disk"] = "Inconsistent" if r["minor"] in state["fresh"] else "Consistent"
    elif command == "connect":
        r["ends"] = list(rest[:2])
    elif command == "disconnect":
        r.update(ends=None, suspended=r["suspended"] or (r["peer"] and r["role"] == "Primary"), peer=None, slice=0)
    elif command == "primary":
        promote(state, r)
    elif command == "secondary":
        close_device(r)
        r["role"] = "Secondary"
    elif command == "resume-io":
        r["suspended"] = False
    elif command == "detach":
        r["disk"] = "Diskless"
    elif command == "down":
        state["resources"].remove(r)
    elif command == "verify":
        start, stop = (int(option.partition("=")[2]) for option in rest)
        r["slice"] = (stop - start) // 2
    elif command == "invalidate":
        r["differs"] = False
    elif command not in ("resize", "net-options", "disk-options"):
        sys.exit(f"unknown command {command}")


def test_command(state, command):
    if command in ("slow", "fast", "differ", "damage"):
        take_fault(state, NODE, "slow")
        faults_of(state, NODE)[command] = True
        return
    state["cut"][NODE] = command == "cut"
    if command == "heal":
        state["away"].pop(NODE, None)
    else:
        state["away"][NODE] = time.monotonic()
    for r in list(state["resources"]):
        if command == "finish" or (command == "off" and r["node"] == NODE):
            close_device(r)
            state["resources"].remove(r)


def main(name, *arguments):
    if name == "modprobe":
        sys.exit(0 if "drbd" in arguments else 1)
    if arguments[0] == "events2":
        follow("--now" in arguments)
        return
    with locked_state() as state:
        if name == "drbdsetup":
            drbdsetup(state, *arguments)
        elif name == "drbd-test":
            test_command(state, *arguments)
        elif "create-md" in arguments:
            state["fresh"].append(arguments[1])
            with open(arguments[3], "r+b") as metadata:
                metadata.write(bytes(60) + bytes.fromhex("8374026b"))  # an empty superblock, with its magic number
                metadata.flush()
                os.fsync(metadata.fileno())


main(Path(sys.argv[0]).name, *sys.argv[1:])
