#!/usr/bin/env python3
"""From a signal for one node until 30 new ReplicaSets, a third of which were its to work on, have their pods, in milliseconds.

  takeover.py PID SIGNAL     a name such as KILL, or 0 for none
"""
import os
import signal
import sys
import time

from api import IMAGE, changes, create_all, watch

SETS = 30
run = f"run-{os.getpid()}"


def replica_set(i):
    labels = {"run": run, "set": str(i)}
    template = {"metadata": {"labels": labels}, "spec": {"schedulerName": "nobody", "containers": [{"name": "main", "image": IMAGE}]}}
    return "/apis/apps/v1/namespaces/default/replicasets", {"metadata": {"name": f"{run}-{i}"},
                                                            "spec": {"selector": {"matchLabels": labels}, "template": template}}


seen, served = changes(watch("/api/v1/namespaces/default/pods", f"labelSelector=run%3D{run}")), set()
begun = time.monotonic()
os.kill(int(sys.argv[1]), 0 if sys.argv[2] == "0" else signal.Signals["SIG" + sys.argv[2]])
create_all(replica_set(i) for i in range(SETS))
while len(served) < SETS:
    served.add(next(seen)["metadata"]["labels"]["set"])
print(round((time.monotonic() - begun) * 1000))
