"""Writes rows to all members of a PostgreSQL cluster, and judges the record of those that were acknowledged.

    patroni_rows.py write HOST...    prints a line of JSON for each acknowledged row; members are numbered from 1
    patroni_rows.py check RECORD     fails if two members were writable at once

Each member gets two kinds of rows, named by their synchronous_commit. Those with "on" must never be lost. Those with
"local" wait for no replica, so they reveal a primary that is cut off, which acknowledges none of the others.
"""

import itertools
import json
import os
import sys
import threading
import time

import psycopg2

INSERT = "insert into rows values (%s) returning substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"


def write(member, host, commit):
    # There is no timeout for a statement: one whose wait for the replica is cancelled reports success.
    connection = None
    for number in itertools.count():
        time.sleep(0.2)
        row = {"id": f"{member}-{commit}-{number}", "member": member, "commit": commit}
        try:
            if not connection or connection.closed:
                options = f"-c synchronous_commit={commit}"
                connection = psycopg2.connect(host=host, port=5432, user="postgres", connect_timeout=5, options=options)
                connection.autocommit = True
            with connection.cursor() as cursor:
                row["sent"] = time.monotonic()
                cursor.execute(INSERT, [row["id"]])
                row["acknowledged"] = time.monotonic()
                row["timeline"] = int(cursor.fetchone()[0], 16)
        except psycopg2.Error:
            continue
        os.write(sys.stdout.fileno(), f"{json.dumps(row)}\n".encode())


def check(path):
    """Each promotion begins a timeline. Once it has a row, no other member may accept one on that or an older one."""
    with open(path) as file:
        rows = [json.loads(line) for line in file if line.endswith("\n")]
    firsts = {}
    for row in sorted(rows, key=lambda row: row["acknowledged"]):
        firsts.setdefault(row["timeline"], row)
    for first in firsts.values():
        others = [row for row in rows if row["member"] != first["member"] and row["timeline"] <= first["timeline"]]
        late = [row for row in others if row["sent"] > first["acknowledged"]]
        if late:
            sys.exit(f"after {first}, another member accepted {len(late)} rows, up to {late[-1]}")


if sys.argv[1] == "check":
    check(sys.argv[2])
else:
    # A thread that has died would look like a member that accepts nothing.
    threading.excepthook = lambda failure: (print(repr(failure.exc_value), file=sys.stderr), os._exit(1))
    for member, host in enumerate(sys.argv[2:], 1):
        for commit in ("on", "local"):
            threading.Thread(target=write, args=(member, host, commit)).start()
