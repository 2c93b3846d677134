"""Runs one test, and judges how it ended (docs/internals/testing.md#failures)."""

import os
import re
import shutil
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from pathlib import Path

import process
from catalog import Test
from costs import Cost
from ctests import build_directory, ctests
from project import ROOT, RUN

# This counts also in a test that passed: the report may be of a child process.
SANITIZER_REPORT = re.compile(r"^SUMMARY: \w+Sanitizer.*|^\S+:\d+:\d+: runtime error: .*", re.MULTILINE)
# A failure with one of these is not retried. cmocka catches a fault and goes on with the next case. libFuzzer keeps an input
# that breaks its target, and another run would look for others.
VIOLATION_OR_CRASH = re.compile(
    r"^.*(?:violated: |^VIOLATED:|^CRASHED:|Test failed with exception|Assertion `.*' failed|katena: fatal signal"
    r"|\*\*\* .* \*\*\*: terminated|Test unit written to \S*/(?:crash|leak|oom)-).*",
    re.MULTILINE,
)
# This one counts whatever the exit status.
VIOLATION = re.compile(r"^.*(?:violated: |^VIOLATED:).*", re.MULTILINE)
SKIPPED_CASE = re.compile(r"^\[  SKIPPED \] (\w+)$|^SKIPPED: (.*)", re.MULTILINE)
DRAWN_SEED = re.compile(r"^seed (\d+)$", re.MULTILINE)
DRAWN_SEED_E2E = re.compile(r"^seed (\d+)", re.MULTILINE)
ENDS_WITH_RUNNER = ["setpriv", "--pdeathsig", "KILL"]
# Also a daemon ends with its PID namespace; e2e/run makes its own. The shell is the first process, which ignores most signals.
OWN_PROCESSES = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", '"$0"; exit']
SKIP_STATUS = 77
SCRIPT_SECONDS_MAX = 4 * 3600  # e2e/run has shorter limits of its own


class Verdict(Enum):
    PASSED = "ok"
    SKIPPED = "skipped"  # all of it, or one case
    RETRY = "failed"  # it is run once more, alone
    FAILED = "FAILED"


@dataclass
class Outcome:
    test: Test
    verdict: Verdict
    reason: str = ""
    cost: Cost = field(default=Cost(0, 0))
    logs: Path | None = None  # a directory with the file `output`; none is kept of a test that passed
    seed: str = ""
    sanitizer_report: str = ""


@dataclass
class Invocation:
    command: list[str]
    environment: dict[str, str]
    directory: Path = ROOT
    timeout: float = SCRIPT_SECONDS_MAX
    skip_status: int | None = SKIP_STATUS
    expected_output: str = ""  # if set, this decides in place of the exit status


def ctest_invocation(test: Test) -> Invocation:
    ctest = ctests(test.preset)[test.program]
    environment = dict(item.split("=", 1) for item in ctest.values("ENVIRONMENT"))
    for item in ctest.values("ENVIRONMENT_MODIFICATION"):
        name, value = item.split("=path_list_append:")
        environment[name] = value
    skip_status = ctest.properties.get("SKIP_RETURN_CODE")
    timeout = float(ctest.properties.get("TIMEOUT", 1500))
    expected = ctest.properties.get("PASS_REGULAR_EXPRESSION", "")
    return Invocation(ctest.command, environment, ctest.directory, timeout, int(skip_status) if skip_status else None, expected)


def invocation_of(test: Test, logs: Path) -> Invocation:
    if test.kind == "ctest":
        return ctest_invocation(test)
    if test.kind == "script":
        return Invocation([*ENDS_WITH_RUNNER, *(OWN_PROCESSES if os.geteuid() == 0 else []), str(ROOT / test.source)], {})
    environment = {"FAILURE_LOGS": str(logs)}
    if test.preset == "tsan":  # a node goes on after a report
        environment["KATENA"] = str(build_directory(test.preset) / "katena")
        environment["TSAN_OPTIONS"] = f"exitcode=0:suppressions={ROOT}/test/tsan-jansson.supp"
    return Invocation([*ENDS_WITH_RUNNER, str(ROOT / "e2e/run"), f"agent/{test.program}" if test.agent else test.program], environment)


def run_with_reports(test: Test, invocation: Invocation, log: Path) -> tuple[process.Exit, str]:
    """Also returns the sanitizers' reports. They go to files, so that none is lost with the output of a child process."""
    environment = {**os.environ, **invocation.environment, **({"SEED": test.seed} if test.seed else {})}
    with tempfile.TemporaryDirectory(prefix="katena-reports.", ignore_cleanup_errors=True) as reports:
        os.chmod(reports, 0o1777)  # for tests that change their user
        for name, options in (("ASAN", "detect_leaks=1"), ("UBSAN", "print_stacktrace=1"), ("TSAN", environment.get("TSAN_OPTIONS", ""))):
            environment[f"{name}_OPTIONS"] = f"{options}:log_path={reports}/report:log_exe_name=1"
        ended = process.run(invocation.command, log, invocation.directory, environment, invocation.timeout)
        texts = (file.read_text(errors="replace") for file in sorted(Path(reports).iterdir()))
        return ended, "".join(text for text in texts if SANITIZER_REPORT.search(text))


def judge(invocation: Invocation, ended: process.Exit, output: str) -> tuple[Verdict, str]:
    if report := SANITIZER_REPORT.search(output):
        return Verdict.FAILED, report[0]
    if ended.status < 0 and not ended.timed_out:
        return Verdict.FAILED, f"ended by signal {-ended.status}"
    if not invocation.expected_output and (violation := VIOLATION.search(output)):
        return Verdict.FAILED, violation[0].strip()[:200]
    if ended.status == invocation.skip_status:
        return Verdict.SKIPPED, output.strip().rpartition("\n")[2] or "it gave no reason"
    expected = invocation.expected_output
    if ended.status >= 0 and (re.search(expected, output, re.DOTALL) if expected else ended.status == 0):
        skipped = dict.fromkeys(case or text for case, text in SKIPPED_CASE.findall(output))
        return (Verdict.SKIPPED, ", ".join(skipped)) if skipped else (Verdict.PASSED, "")
    if violation := VIOLATION_OR_CRASH.search(output):
        return Verdict.FAILED, violation[0].strip()[:200]
    if ended.timed_out:
        return Verdict.RETRY, f"not over after {invocation.timeout:.0f} s"
    return Verdict.RETRY, f"its output lacks: {expected}" if expected else f"exit status {ended.status}"


def execute(test: Test, suffix: str = "", adapt: Callable[[Invocation], Invocation] = lambda same: same) -> Outcome:
    """The logs of a test that does not pass stay in build/test-run, under its name and the suffix."""
    logs = RUN / (test.name.replace("/", "-") + suffix)
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    log = logs / "output"
    invocation = adapt(invocation_of(test, logs))
    try:
        ended, report = run_with_reports(test, invocation, log)
    except OSError as error:
        return Outcome(test, Verdict.FAILED, f"it could not start: {error}")
    with log.open("a") as file:
        file.write(report)
    output = log.read_text(errors="replace")
    verdict, reason = judge(invocation, ended, output)
    if verdict in (Verdict.PASSED, Verdict.SKIPPED):
        shutil.rmtree(logs)
        return Outcome(test, verdict, reason, ended.cost)
    drawn = (DRAWN_SEED_E2E if test.kind == "e2e" else DRAWN_SEED).search(output)
    return Outcome(test, verdict, reason, ended.cost, logs, drawn[1] if drawn else "", report)
