#!/usr/bin/env python3
"""history.py OBJECTS CHANGES: spreads the changes over that many ConfigMaps, each change in a block of its own.

Prints the time just before the first change.
"""
import sys
from datetime import UTC, datetime

from api import MERGE, call, create_all

PATH = "/api/v1/namespaces/default/configmaps"

count, changes = map(int, sys.argv[1:])
create_all((PATH, {"metadata": {"name": f"c{i}"}, "data": {"text": "x" * 500}}) for i in range(count))
print(datetime.now(UTC).isoformat())
for i in range(changes):
    call("PATCH", f"{PATH}/c{i % count}", {"data": {"number": str(i)}}, MERGE)
