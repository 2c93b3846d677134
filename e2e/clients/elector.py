#!/usr/bin/env python3
"""A candidate for long/elections: elector.py IDENTITY KUBECONFIG RECORD.

It follows client-go's rules with a short Lease, and stands again at once under the same identity when it has lost. For each
successful renewal it appends "IDENTITY FROM UNTIL" to RECORD: for so long it leads, whatever happens afterwards.
"""
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

from history.client import Node, Session

PATH = "/apis/coordination.k8s.io/v1/namespaces/default/leases/leader"
DURATION, DEADLINE, RETRY = 5, 3, 0.5
identity, kubeconfig, record = sys.argv[1:]
session = Session(Node(identity, kubeconfig))
seen, seen_at = None, 0.0
while True:
    began = time.monotonic()
    status, lease = session.request("GET", PATH)
    if status == 200 and lease["spec"] != seen:
        seen, seen_at = lease["spec"], time.monotonic()
    if status == 200 and (lease["spec"].get("holderIdentity") in (None, identity) or time.monotonic() > seen_at + DURATION):
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        lease["spec"] = {"holderIdentity": identity, "leaseDurationSeconds": DURATION, "renewTime": now}
        if session.request("PUT", PATH, lease)[0] == 200:
            with Path(record).open("a") as file:
                # An answer that comes after the deadline counts, too: some clients wait for it.
                print(identity, time.monotonic(), max(began + RETRY + DEADLINE, time.monotonic()), file=file)
    time.sleep(RETRY)
