"""The end-to-end tests besides the conformance tests: which are left out, and what came of the rest.

`report` ends with 1 when a test failed for which others.toml has no reason.
"""

import argparse
import json
import re
import sys
import textwrap
import tomllib
from collections import Counter, defaultdict
from pathlib import Path
from typing import NamedTuple

from report import (
    OTHERS_HEADING,
    STATES,
    Result,
    group_of,
    name_of,
    print_results,
    results,
    text_of,
)

CHOICE = tomllib.loads(Path(__file__).with_name("others.toml").read_text())
MESSAGE_WIDTH = 100

INTRODUCTION = """
`./hack/conformance --others` generates this section, and is not part of `./hack/test`. It runs the tests of
Kubernetes 1.37 that are not conformance tests and have no `[Feature:…]` label, on the same two nodes.
`test/conformance/others.toml` lists the tests that are left out, and the reason for each known failure. Any other failure
fails the run.

Of {all} tests, {left_out} are left out and {skipped} skip themselves. **Of the other {judged}, {passed} pass.**

| group | passed | failed | skipped | left out |
|---|---:|---:|---:|---:|
"""

RUNS = """
The results come from several runs. Each test counts with its latest result, and was not repeated on later commits:

| commit | date | runs | results that count | passed |
|---|---|---:|---:|---:|
"""


class Run(NamedTuple):
    commit: str
    date: str
    names: dict[str, str]  # of all other tests, run or not, with the texts by which ginkgo chooses them
    results: list[Result]
    note: str


def is_other(spec: dict) -> bool:
    labels = [label for some in [*(spec["ContainerHierarchyLabels"] or []), spec["LeafNodeLabels"]] for label in some or []]
    return spec["LeafNodeType"] == "It" and not any(re.match("Conformance$|Feature:", label) for label in labels)


def read_run(report: Path) -> Run:
    """Its folder is named TIME-COMMIT. What a reader has to know of it can be put into a file `note` there."""
    suite = json.loads(report.read_text())[0]
    names = {name_of(spec): text_of(spec) for spec in suite["SpecReports"] if is_other(spec)}
    note = report.with_name("note").read_text().strip() if report.with_name("note").exists() else ""
    return Run(report.parent.name.split("-", 1)[1], suite["StartTime"][:10], names, list(results(suite)), note)


def reason(table: str, name: str) -> str | None:
    fitting = (entry["why"] for entry in CHOICE[table] if any(re.search(test, name) for test in entry["tests"]))
    return next(fitting, None)


def item(text: str, indent: str = "") -> str:
    lines = textwrap.wrap(text, 120, initial_indent=f"{indent}- ", subsequent_indent=f"{indent}  ", break_on_hyphens=False)
    return "".join(f"{line}\n" for line in lines)


def names_by_reason(heading: str, reasons: dict[str, str]) -> str:
    names = defaultdict(list)
    for name, why in sorted(reasons.items()):
        names[why].append(name)
    lists = [item(why) + "".join(item(name, "  ") for name in some) for why, some in names.items()]
    return f"\n### {heading}\n\n{''.join(lists)}" if lists else ""


def counts_by_reason(heading: str, reasons: list[str]) -> str:
    rows = [f"| {count} | {why} |\n" for why, count in Counter(sorted(reasons)).most_common()]
    return f"\n### {heading}\n\n| tests | why |\n|---:|---|\n{''.join(rows)}" if rows else ""


def short(message: str) -> str:
    """A test's message as one short table cell. It ends where the dump of a Go value begins."""
    words = re.sub(r"\S*\{.*", "…", message)
    return textwrap.shorten(words, MESSAGE_WIDTH, placeholder=" …").replace("|", "\\|")


def origins(runs: list[Run], last: dict[str, tuple[Run, Result]]) -> str:
    if len(runs) == 1:
        return f"\nCommit {runs[0].commit}, {runs[0].date}.\n"
    text = RUNS
    for commit, date in {run.commit: run.date for run in runs}.items():
        states = [result.state for run, result in last.values() if run.commit == commit]
        times = sum(run.commit == commit for run in runs)
        text += f"| {commit} | {date} | {times} | {len(states)} | {states.count('passed')} |\n"
    return text


def section(runs: list[Run], last: dict[str, tuple[Run, Result]], left_out: dict[str, str]) -> str:
    found = [result for _, result in last.values()]
    states = {result.name: result.state for result in found} | dict.fromkeys(left_out, "left out")
    total = Counter(states.values())
    text = OTHERS_HEADING + INTRODUCTION.format(
        all=f"{len(states):,}",
        left_out=f"{len(left_out):,}",
        skipped=total["skipped"],
        judged=total["passed"] + total["failed"],
        passed=total["passed"],
    )
    counts = Counter((group_of(name), state) for name, state in states.items())
    for group in sorted({group for group, _ in counts}):
        text += f"| {group} | {' | '.join(str(counts[group, state]) for state in (*STATES, 'left out'))} |\n"
    text += origins(runs, last) + "".join(f"\n{run.note}\n" for run in runs if run.note)
    failed = [result.name for result in found if result.state == "failed"]
    text += names_by_reason("Failed", {name: reason("failing", name) or "**No reason is known.**" for name in failed})
    text += counts_by_reason("Skipped by the tests themselves", [short(one.why) for one in found if one.state == "skipped"])
    return text + counts_by_reason("Left out", list(left_out.values()))


class Standing(NamedTuple):
    runs: list[Run]
    left_out: dict[str, str]
    last: dict[str, tuple[Run, Result]]
    missing: list[str]
    unexplained: list[str]


def read_standing(folder: Path) -> Standing:
    """Of all runs in the folder, in the order of their starts: each test counts with its last."""
    runs = [read_run(path) for path in sorted(folder.glob("*/report.json"))]
    if not runs:
        sys.exit(f"{folder} holds no run")
    left_out = {name: why for name in runs[-1].names if (why := reason("left_out", name))}
    chosen = runs[-1].names.keys() - left_out.keys()
    last = {result.name: (run, result) for run in runs for result in run.results if result.name in chosen}
    failed = [name for name, (_, result) in last.items() if result.state == "failed"]
    unexplained = sorted(name for name in failed if not reason("failing", name))
    return Standing(runs, left_out, last, sorted(chosen - last.keys()), unexplained)


def report(standing: Standing, page: Path) -> bool:
    """The page is written when each test has a result."""
    runs, left_out, last, missing, unexplained = standing
    print_results(runs[-1].results)
    if missing:
        print(f"{len(missing)} tests have not been run, so {page.name} stays as it is")
    else:
        page.write_text(page.read_text().partition(OTHERS_HEADING)[0] + section(runs, last, left_out))
    around = [one.name for one in runs[-1].results if one.state == "failed" and one.name not in runs[-1].names]
    for name in unexplained + around:
        print(f"failed without a reason: {name}")
    return bool(runs[-1].results) and not unexplained and not around


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("left-out", help="prints the patterns of what ginkgo is to skip")
    again = commands.add_parser("again", help="prints those of the tests that have no result, or failed without a reason")
    reporting = commands.add_parser("report")
    reporting.add_argument("--page", type=Path, required=True, help="whose last section is written")
    for command in (again, reporting):
        command.add_argument("folder", type=Path, help="with a folder for each run")
    arguments = parser.parse_args()
    if arguments.command == "left-out":
        print("\n".join(test for entry in CHOICE["left_out"] for test in entry["tests"]))
        return
    standing = read_standing(arguments.folder)
    if arguments.command == "report":
        sys.exit(not report(standing, arguments.page))
    for text in sorted(standing.runs[-1].names[name] for name in standing.missing + standing.unexplained):
        print(re.sub(r"[][(){}.*+?^$|\\]", r"\\\g<0>", text))


if __name__ == "__main__":
    main()
