#!/usr/bin/env python3
"""How long pods take until the API says that they run, in milliseconds.

  pods.py burst COUNT                 makes them at once, prints the time of the last, and removes them
  pods.py keep COUNT                  makes them, and leaves them running
  pods.py boot COUNT LOG COMMAND...   starts the node, and prints when the first and the last of those run again
"""
import subprocess
import sys
import time

from api import IMAGE, PATIENCE_S, call, changes, watch

PODS = "/api/v1/namespaces/default/pods"
RUNNING = "fieldSelector=status.phase=Running"
COUNT = int(sys.argv[2])


def pod(i):
    container = {"name": "main", "image": IMAGE, "command": ["sleep", "3600"]}
    return PODS, {"metadata": {"name": f"pod-{i}"}, "spec": {"containers": [container], "terminationGracePeriodSeconds": 1}}


def running(one):
    """Which container does; None: none."""
    status = one["status"].get("containerStatuses", [{}])[0]
    return status["containerID"] if "running" in status.get("state", {}) else None


def arrivals(seen, begun, old=()):
    times = {}
    while len(times) < COUNT:
        one = next(seen)
        if running(one) and running(one) not in old:
            times.setdefault(one["metadata"]["name"], round((time.monotonic() - begun) * 1000))
    return list(times.values())


def keep():
    """By one connection that is open already: a handshake would take the processor from the pods."""
    call("GET", PODS + "?limit=1")
    seen, begun = changes(watch(PODS, RUNNING)), time.monotonic()
    for i in range(COUNT):
        call("POST", *pod(i))
    return arrivals(seen, begun)[-1]


def burst():
    print(keep())
    call("DELETE", PODS)
    while call("GET", PODS + "?limit=1")["items"]:
        time.sleep(0.1)


def boot():
    begun = time.monotonic()
    with open(sys.argv[3], "a") as log:
        subprocess.Popen(sys.argv[4:], stdout=log, stderr=log, start_new_session=True)
    while True:
        try:
            before = call("GET", PODS)  # the API is there long before the runtime
            break
        except (OSError, RuntimeError):
            if time.monotonic() - begun > PATIENCE_S:
                raise
            time.sleep(0.02)
    times = arrivals(changes(watch(PODS, since=before)), begun, [running(one) for one in before["items"]])
    print(times[0], times[-1])


{"burst": burst, "keep": keep, "boot": boot}[sys.argv[1]]()
