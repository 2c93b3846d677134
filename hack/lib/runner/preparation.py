"""Installs the tools and builds the programs of the selected tests, and nothing else. It ends before any test starts."""

from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor

import process
from catalog import Test
from costs import note_measured
from ctests import ctests
from execution import SKIP_STATUS, Outcome, Verdict
from project import ROOT, RUN, RunError, step

# These come before the builds, because they may bring other headers of the C library, or a compiler.
EARLY_TOOLS = ("linters", "libfuzzer", "blst")


def run_step(name: str, command: list[str]) -> tuple[int, str]:
    """Returns the exit status, and the end of the output. A tool always finishes: half of one would look installed."""
    log = RUN / f"{name.replace('/', '-')}.log"
    ended = process.run(command, log, stoppable=not name.startswith("tool/"))
    if ended.status == 0:
        note_measured(name, ended.cost)
    if ended.cost.wall >= 5:
        print(f"    {name}: {ended.cost.wall:.0f} s, {ended.cost.cpu:.0f} s of CPU time", flush=True)
    return ended.status, "\n".join(log.read_text(errors="replace").splitlines()[-40:])


def require(name: str, command: list[str]) -> None:
    status, output = run_step(name, command)
    if status != 0:
        raise RunError(f"{name} has failed:\n{output}")


def configure_release() -> None:
    """Afterwards the tests can be listed."""
    RUN.mkdir(parents=True, exist_ok=True)
    require("tool/packages", [str(ROOT / "hack/lib/tool"), "packages"])
    require("build/release", [str(ROOT / "hack/build"), "release", "--target", "build.ninja"])


def install(tools: Iterable[str]) -> dict[str, tuple[Verdict, str]]:
    """Returns the tools that are still missing, each with what becomes of its tests."""
    missing = {}
    for tool in tools:
        status, output = run_step(f"tool/{tool}", [str(ROOT / "hack/lib/tool"), tool])
        if status == SKIP_STATUS:
            missing[tool] = Verdict.SKIPPED, output.rpartition("\n")[2]
        elif status != 0:
            print(output, flush=True)
            missing[tool] = Verdict.FAILED, f"the tool {tool} could not be installed"
    return missing


def build(preset: str, tests: Iterable[Test]) -> None:
    command = [str(ROOT / "hack/build"), preset, "--target"]
    require(f"build/{preset}", [*command, "build.ninja"])
    targets = {target for test in tests for target in (ctests(preset)[test.program].programs(preset) if test.kind == "ctest" else ["katena"])}
    if targets:
        step(f"building {len(targets)} programs ({preset}); see {RUN.relative_to(ROOT)}/build-{preset}.log")
        require(f"build/{preset}", [*command, *sorted(targets)])


def prepare(tests: list[Test], further_tools: Iterable[str] = ()) -> list[Outcome]:
    """Returns an outcome for each test that cannot run, since it lacks a tool."""
    tools = sorted({*further_tools, *(tool for test in tests for tool in test.tools)})
    if tools:
        step(f"installing what is missing of: {', '.join(tools)}")
    missing = install(tool for tool in EARLY_TOOLS if tool in tools)
    buildable = [test for test in tests if missing.keys().isdisjoint(test.tools)]
    with ThreadPoolExecutor(1) as pool:  # downloads leave the processors to the compiler
        later = pool.submit(install, (tool for tool in tools if tool not in EARLY_TOOLS))
        try:
            for preset in sorted({test.preset for test in buildable}, key=lambda preset: (preset != "release", preset)):
                build(preset, (test for test in buildable if test.preset == preset))
            missing |= later.result()
        except BaseException:
            process.stop_all()
            raise
    lacking = ((test, [tool for tool in test.tools if tool in missing]) for test in tests)
    return [Outcome(test, *missing[absent[0]]) for test, absent in lacking if absent]
