"""Runs the queries of Grafana dashboards in Prometheus, and prints for each panel whether it has data.

    panels.py PROMETHEUS_URL VARIABLE=VALUE... < the ConfigMaps of the dashboards, as a JSON list

Each line is "data" or "empty", the dashboard, and the panel's title, separated by tabs. A panel has data if one of its queries
returns a number: now if it is an instant query, or else in the last 15 minutes. A query that fails ends the program.
"""

import json
import math
import re
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]


def panels(parent: Json) -> Iterator[Json]:
    for panel in parent.get("panels", []):
        if panel.get("targets"):
            yield panel
        yield from panels(panel)


def has_data(url: str, target: Json, variables: dict[str, str]) -> bool:
    query = re.sub(r"\$\{?([A-Za-z_]\w*)(?::\w+)?\}?", lambda name: variables[name[1]], target["expr"])
    now = time.time()
    path, times = ("query", {}) if target.get("instant") else ("query_range", {"start": now - 900, "end": now, "step": 60})
    with urllib.request.urlopen(f"{url}/api/v1/{path}", urllib.parse.urlencode({"query": query, **times}).encode(), 120) as answer:
        result = json.load(answer)["data"]["result"]
    return any(math.isfinite(float(value)) for series in result for _, value in series.get("values") or [series["value"]])


def main() -> None:
    variables = dict(pair.split("=", 1) for pair in sys.argv[2:])
    for config_map in json.load(sys.stdin)["items"]:
        for file, text in config_map["data"].items():
            for panel in panels(json.loads(text)):
                found = any(has_data(sys.argv[1], target, variables) for target in panel["targets"])
                print("data" if found else "empty", file.removesuffix(".json"), panel["title"], sep="\t")


main()
