"""One run of tests: the preparation, the tests with their progress, the retries, and the summary."""

import resource
import time
from collections.abc import Iterable
from dataclasses import replace

from catalog import Test, keep_seed
from costs import Costs, note_measured
from execution import Outcome, Verdict, execute
from preparation import prepare
from project import ROOT, RunError, step
from results import RECORDED_TIERS, Results, product_digests
from scheduling import run_all

STARTED = time.monotonic()
OUTPUT_LINES = 40  # of a failed test, in the summary
REPORT_LINES = 80


def describe(outcome: Outcome) -> str:
    return outcome.test.name + (f" (seed {outcome.seed})" if outcome.seed else "") + (f": {outcome.reason}" if outcome.reason else "")


def run_once(tests: list[Test], costs: Costs, results: Results) -> list[Outcome]:
    step(f"running {len(tests)} tests")
    outcomes = []
    for outcome in run_all(tests, costs):
        outcomes.append(outcome)
        passed = outcome.verdict == Verdict.PASSED
        if passed:
            note_measured(outcome.test.name, outcome.cost)
        if outcome.verdict != Verdict.SKIPPED:
            results.record(outcome.test, passed)
        if not passed or outcome.cost.wall >= 5 or len(tests) < 100 or len(outcomes) % 100 == 0:
            print(f"[{len(outcomes)}/{len(tests)}] {outcome.verdict.value:7} {outcome.cost.wall:6.1f} s  {describe(outcome)}", flush=True)
    return outcomes


def passes_alone(outcome: Outcome) -> bool:
    step(f"once more, alone: {describe(outcome)}")
    again = execute(replace(outcome.test, seed=outcome.seed or outcome.test.seed), ".retry")
    outcome.sanitizer_report += again.sanitizer_report
    if again.verdict == Verdict.FAILED:
        outcome.reason += f"; then {again.reason}"
    return again.verdict == Verdict.PASSED


def show_output(outcome: Outcome) -> None:
    if outcome.logs is not None:
        step(f"the end of the output of {outcome.test.name}")
        output = (outcome.logs / "output").read_text(errors="replace").removesuffix(outcome.sanitizer_report)
        for line in output.splitlines()[-OUTPUT_LINES:]:
            print(f"    {line[:500]}")
    if outcome.sanitizer_report:
        step(f"the sanitizer's report on {outcome.test.name}")
        print(*outcome.sanitizer_report.splitlines()[:REPORT_LINES], sep="\n")


def show_list(title: str, outcomes: list[Outcome]) -> None:
    if outcomes:
        step(title)
    for outcome in outcomes:
        print(f"    {describe(outcome)}" + (f"\n        logs: {outcome.logs.relative_to(ROOT)}" if outcome.logs else ""))


def show_summary(outcomes: list[Outcome], flaky: list[Outcome], failed: list[Outcome]) -> None:
    """What a reader needs most comes last, so that it survives in a truncated log."""
    skipped = [outcome for outcome in outcomes if outcome.verdict == Verdict.SKIPPED]
    for outcome in flaky + failed:
        show_output(outcome)
    show_list("skipped, wholly or in part", skipped)
    show_list("flaky: failed, then passed alone; each is a bug", flaky)
    show_list("failed", failed)
    cpu = sum(sum(resource.getrusage(who)[:2]) for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    in_tests = sum(outcome.cost.cpu for outcome in outcomes)
    step(f"{(time.monotonic() - STARTED) / 60:.1f} minutes; {cpu / 60:.1f} of CPU time, of which {in_tests / 60:.1f} in tests")
    print(f"{len(outcomes) - len(failed) - len(skipped)} passed, {len(failed)} failed, {len(skipped)} skipped", flush=True)


def run_session(tests: list[Test], costs: Costs, further_tools: Iterable[str] = ()) -> bool:
    """Whether the run has passed. A test of `long` or `release` has to pass whole and at its first try."""
    results = Results(tests)
    outcomes = prepare(tests, further_tools)
    if any(test.tier in RECORDED_TIERS for test in tests) and product_digests() != results.digests:
        raise RunError("the code has changed during the build, so a result would belong to neither version")
    unprepared = {outcome.test for outcome in outcomes}
    outcomes += run_once([test for test in tests if test not in unprepared], costs, results)

    flaky, failed = [], []
    for outcome in outcomes:
        if outcome.verdict == Verdict.RETRY and passes_alone(outcome):
            flaky.append(outcome)
        elif outcome.verdict in (Verdict.RETRY, Verdict.FAILED):
            failed.append(outcome)
            if outcome.seed:
                keep_seed(outcome.test, outcome.seed)
    show_summary(outcomes, flaky, failed)
    return not failed and all(outcome.verdict == Verdict.PASSED for outcome in outcomes if outcome.test.tier in RECORDED_TIERS)
