"""Tells what came of the conformance tests, from ginkgo's report. Ends with 1 when one failed."""

import argparse
import json
import os
import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

STATES = ("passed", "failed", "skipped")

PAGE = """# Conformance

`./hack/conformance` generates this page; do not edit it. It runs the conformance tests of Kubernetes 1.37 against two
nodes, each with its own network, and the container runtime of the portable archive.
The test images are built from Debian's binaries and the tests' own helpers.

Commit {commit}, {date}, {cores} cores, {minutes} minutes: **{passed} of {count} pass**.

| group | passed | failed | skipped |
|---|---:|---:|---:|
"""

OTHERS_HEADING = "\n## The other end-to-end tests\n"  # from there on the page is written by others.py


class Result(NamedTuple):
    name: str
    state: str
    seconds: float
    why: str


def text_of(spec: dict) -> str:
    texts = [*(spec["ContainerHierarchyTexts"] or []), spec["LeafNodeText"] or spec["LeafNodeType"]]
    return " ".join(text for text in texts if text)


def name_of(spec: dict) -> str:
    return re.sub(r" ?\[(Node)?Conformance\]", "", text_of(spec))


def group_of(name: str) -> str:
    return name.split()[0].strip("[]")


def results(suite: dict) -> Iterator[Result]:
    """Of the tests that were chosen, and of what failed around them."""
    for spec in suite["SpecReports"]:
        state = spec["State"] if spec["State"] in STATES else "failed"
        why = " ".join(spec.get("Failure", {}).get("Message", "").split())
        if not why and (spec["LeafNodeType"] != "It" or state != "passed"):
            continue
        yield Result(name_of(spec), state, spec["RunTime"] / 1e9, why)


def print_results(found: list[Result]) -> None:
    for result in sorted(found, key=lambda result: (STATES.index(result.state), result.name)):
        print(f"{result.state:8}{result.seconds:5.0f} s  {result.name}")
        if result.why:
            print(" " * 17 + result.why[:300])
    counts = Counter(result.state for result in found)
    print(", ".join(f"{counts[state]} {state}" for state in STATES))


def page(suite: dict, found: list[Result], commit: str) -> str:
    counts = Counter((group_of(result.name), result.state) for result in found)
    text = PAGE.format(
        commit=commit,
        date=suite["StartTime"][:10],
        cores=os.cpu_count(),
        minutes=round(suite["RunTime"] / 60e9),
        passed=sum(result.state == "passed" for result in found),
        count=suite["PreRunStats"]["SpecsThatWillRun"],
    )
    for group in sorted({group for group, _ in counts}):
        text += f"| {group} | {' | '.join(str(counts[group, state]) for state in STATES)} |\n"
    for state in STATES[1:]:
        if names := [f"- {result.name}\n" for result in found if result.state == state]:
            text += f"\n## {state.capitalize()}\n\n{''.join(names)}"
    return text


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--page", type=Path, help="where to write it as a page of the documentation")
    parser.add_argument("--commit", help="that was tested")
    parser.add_argument("report", type=Path)
    arguments = parser.parse_args()
    suite = json.loads(arguments.report.read_text())[0]
    found = sorted(results(suite))
    print_results(found)
    print(f"{suite['RunTime'] / 1e9:.0f} s")
    if arguments.page:
        _, heading, others = arguments.page.read_text().partition(OTHERS_HEADING)
        arguments.page.write_text(page(suite, found, arguments.commit) + heading + others)
    sys.exit(not suite["SuiteSucceeded"] or not any(result.state == "passed" for result in found))


if __name__ == "__main__":
    main()
