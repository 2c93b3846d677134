"""Prints the report of a run that ginkgo has not written, as when a test has ended its process by a panic.

It is made of a dry run's report, which has all tests, and the log (-v) on the standard input, which has each result.
"""

import argparse
import json
import re
import sys
from pathlib import Path

from report import text_of

VERDICT = re.compile(r"^[•S] (?:\[([A-Z]+)\] )?\[([\d.]+) seconds\]$", re.MULTILINE)
MESSAGE = re.compile(r"^  \[[A-Z]+\] ((?:(?!\n  \[[A-Z]+\] ).)*?)\n  In \[", re.MULTILINE | re.DOTALL)
MARKS = re.compile(r"^TOP-LEVEL|\[(It|(Just)?(Before|After)(Each|All)|DeferCleanup[^]]*)\]")  # of where a test failed


def title_of(spec: dict) -> str:
    """As the log has it: with the labels."""
    labels = [label for some in [*(spec["ContainerHierarchyLabels"] or []), spec["LeafNodeLabels"]] for label in some or []]
    return " ".join(f"{text_of(spec)} [{', '.join(dict.fromkeys(labels))}]".split())


def take_result(entry: str, specs: dict[str, dict]) -> None:
    verdict = VERDICT.search(entry)
    titles = (" ".join(MARKS.sub("", line).split()) for line in entry.strip().splitlines()[:2])
    spec = next((specs[title] for title in titles if title in specs), None)
    if not verdict or not spec:
        return
    spec.update(State=(verdict[1] or "passed").lower(), RunTime=float(verdict[2]) * 1e9)
    if verdict[1]:
        messages = MESSAGE.findall(entry, verdict.end())
        spec["Failure"] = {"Message": messages[-1] if messages else "see the log"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dry_run", type=Path)
    parser.add_argument("seconds", type=int, help="that the run took")
    arguments = parser.parse_args()
    suite = json.loads(arguments.dry_run.read_text())[0]
    tests = [spec for spec in suite["SpecReports"] if spec["LeafNodeType"] == "It"]
    for spec in tests:
        spec["State"] = "skipped"  # without a message: it has no result
    specs = {title_of(spec): spec for spec in tests}
    for entry in re.split(r"^-{30}$", sys.stdin.buffer.read().decode(errors="replace"), flags=re.MULTILINE):
        take_result(entry, specs)
    json.dump([suite | {"SpecReports": tests, "SuiteSucceeded": False, "RunTime": arguments.seconds * 1e9}], sys.stdout)


if __name__ == "__main__":
    main()
