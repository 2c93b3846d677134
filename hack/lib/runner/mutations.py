"""./hack/test mutations: draws mutants of the code that test/mutations.toml names, and lists those that no fast test catches.

All mutants go into one build of a copy of the tree, and a variable switches one of them on. A first run of the fast tests
records which mutants would change a value in which test. Then each mutant runs only in those tests, until one fails.
"""

import os
import random
import shutil
import tempfile
import tomllib
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import process
from catalog import Test
from costs import Costs
from ctests import ctests
from execution import Invocation, Outcome, Verdict, execute
from mutants import Mutant, find_mutants, with_mutants
from preparation import require
from project import BUILD, ROOT, RunError, areas_of, git, product_files, step
from scheduling import CORES, run_all

TREE = BUILD / "mutations"
PRESET = "mutations/build"  # the copy's release build, named by its path below build/
DRAWN = 100


def candidates() -> tuple[list[Mutant], list[str]]:
    """The mutants that are not known to be equivalent, and the entries on equivalent ones that match no mutant."""
    configuration = tomllib.loads((ROOT / "test/mutations.toml").read_text())
    sources = [file for file in product_files() if file.endswith(".c")]
    found: dict[Mutant, None] = {}
    for subject in configuration["subject"]:
        for file in sources:
            if file.startswith(tuple(subject["paths"])):
                found |= dict.fromkeys(find_mutants(file, (ROOT / file).read_text(), subject.get("calls", [])))
    equivalent = {f"{file}: {key}" for file, reasons in configuration.get("equivalent", {}).items() for key in reasons}
    named = {mutant: f"{mutant.file}: {mutant.key}" for mutant in found}
    return [mutant for mutant in found if named[mutant] not in equivalent], sorted(equivalent - set(named.values()))


def copy_tree(mutants: list[Mutant]) -> None:
    """Writes only what differs from the last copy, so that ninja builds only that."""
    files = {file: (ROOT / file).read_bytes() for file in git("ls-files", "--cached", "--others", "--exclude-standard") if (ROOT / file).is_file()}
    for file in sorted({mutant.file for mutant in mutants}):
        own = {number: mutant for number, mutant in enumerate(mutants) if mutant.file == file}
        files[file] = f'#include "{TREE}/test/lib/mutant.h"\n#line 1\n{with_mutants(files[file].decode(), own)}'.encode()
        files["pkg/CMakeLists.txt"] += f"set_source_files_properties({TREE / file} PROPERTIES COMPILE_OPTIONS -w)\n".encode()
    for path in (path for part in TREE.glob("*") if part.name != "build" for path in part.rglob("*")):
        if path.is_file() and str(path.relative_to(TREE)) not in files:
            path.unlink()
    for file, content in files.items():
        path = TREE / file
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            shutil.copymode(ROOT / file, path)


def build_tree(tests: list[Test]) -> None:
    command = ["env", f"CCACHE_BASEDIR={TREE}", str(TREE / "hack/build"), "release", "--target"]
    require("build/mutations", [*command, "build.ninja"])
    require("build/mutations", [*command, *sorted({target for test in tests for target in ctests(PRESET)[test.program].programs(PRESET)})])


def run_confined(test: Test, suffix: str, environment: dict[str, str], timeout: float | None = None) -> Outcome:
    """Mutated code may delete what it should not, so the test can write only to /tmp."""

    def confine(plain: Invocation) -> Invocation:
        command = [str(ROOT / "hack/lib/confine"), *plain.command]
        return replace(plain, command=command, environment=plain.environment | environment, timeout=timeout or plain.timeout)

    return execute(test, suffix, confine)


def find_reaching(tests: list[Test], costs: Costs, count: int) -> list[list[Outcome]]:
    """For each mutant, the passes of the tests in which it would have changed a value, the shortest first."""
    reaching: list[list[Outcome]] = [[] for _ in range(count)]
    with tempfile.TemporaryDirectory() as directory:

        def record(test: Test) -> Outcome:
            reached = Path(directory, test.name)
            reached.write_bytes(bytes(count))
            return run_confined(test, ".unmutated", {"MUTANTS_REACHED": str(reached)})

        for outcome in run_all(tests, costs, record):
            if outcome.verdict not in (Verdict.PASSED, Verdict.SKIPPED):
                print(f"    {outcome.test.name} is left out, since it fails without a mutant: {outcome.reason}; see {outcome.logs}", flush=True)
                continue
            for number, flag in enumerate(Path(directory, outcome.test.name).read_bytes()):
                reaching[number] += [outcome] if flag else []
    return [sorted(passes, key=lambda outcome: outcome.cost.wall) for passes in reaching]


def failure_with(number: int, before: Outcome, is_on: bool = True) -> str:
    """Why the test fails with this mutant; nothing if it passes."""
    outcome = run_confined(before.test, f".mutant-{number}", {"MUTANT": str(number)} if is_on else {}, 30 + 5 * before.cost.wall)
    if outcome.logs:
        shutil.rmtree(outcome.logs)
    return "" if outcome.verdict in (Verdict.PASSED, Verdict.SKIPPED) else outcome.reason


def try_mutant(number: int, mutant: Mutant, passes: list[Outcome]) -> bool:
    """Whether a test fails with it, passes without it, and fails with it again. The tests of its own component come first."""
    own = f"unit_{mutant.file.split('/')[2]}_"
    for before in sorted(passes, key=lambda outcome: not outcome.test.name.startswith(own)):
        if failure_with(number, before) and not failure_with(number, before, is_on=False) and (reason := failure_with(number, before)):
            print(f"caught    {mutant}\n              by {before.test.name}: {reason}", flush=True)
            return True
    print(f"survived  {mutant}", flush=True)
    return False


def run_mutations(tests: list[Test], costs: Costs, wanted: set[str], only_list: bool) -> bool:
    """Whether every mutant was caught. The variables SEED and MUTANTS choose the draw and its size."""
    found = [mutant for mutant in candidates()[0] if not wanted or wanted.intersection(areas_of(mutant.file))]
    seed = int(os.environ.get("SEED") or random.randrange(1 << 20))
    mutants = sorted(random.Random(seed).sample(found, min(int(os.environ.get("MUTANTS") or DRAWN), len(found))), key=str)
    step(f"seed {seed}: {len(mutants)} of {len(found)} mutants")
    if only_list:
        print(*mutants, sep="\n")
        return True
    if os.geteuid() != 0:
        raise RunError("mutations need root, to keep the mutated code from the host's files")

    fast = {test.program: test for test in tests if test.tier == "ci" and test.kind == "ctest" and test.source}
    programs = [replace(test, name=name, preset=PRESET) for name, test in fast.items()]
    step(f"building {len(programs)} tests with the mutants")
    copy_tree(mutants)
    build_tree(programs)
    step("running them without a mutant")
    reaching = find_reaching(programs, costs, len(mutants))
    with ThreadPoolExecutor(2 * CORES) as pool:
        try:
            caught = list(pool.map(try_mutant, range(len(mutants)), mutants, reaching))
        finally:
            process.stop_all()

    step("survivors: each needs a test, or an entry in test/mutations.toml that says why it is equivalent")
    for mutant, passes, is_caught in zip(mutants, reaching, caught, strict=True):
        if not is_caught:
            names = ", ".join(outcome.test.name for outcome in passes[:3])
            print(f"{mutant}\n    " + (f"changes a value in {len(passes)} tests, such as {names}" if passes else "changes a value in no test"))
    print(f"seed {seed}: {sum(caught)} of {len(mutants)} mutants caught")
    return all(caught)
