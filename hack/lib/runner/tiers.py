"""Which tests a tier runs, and the CPU time that they may take (docs/internals/testing.md#tiers)."""

import hashlib
import os
from collections.abc import Iterable

from catalog import Test
from costs import Costs
from project import changed_since, head, recent_base

# Seconds of CPU time for the tests, without their tools and builds. `full` includes `ci`.
BUDGETS = {"ci": 720, "full": 6000, "long": 15300}
# What CI adds from `full`. Here a tool or a build counts too, if CI would not need it otherwise.
CHANGED_SECONDS = 180
ROTATION_SECONDS = 120


def in_tier(tests: Iterable[Test], tier: str) -> list[Test]:
    return [test for test in tests if test.tier == tier or (tier, test.tier) == ("full", "ci")]


def rotation() -> str:
    """The same commit always runs the same tests."""
    return os.environ.get("ROTATION") or head()


def setup_of(test: Test) -> set[str]:
    return {f"build/{test.preset}", *(f"tool/{tool}" for tool in test.tools)}


def fill(chosen: list[Test], candidates: Iterable[Test], seconds: float, costs: Costs) -> list[Test]:
    """The candidates, in their order, that fit into these seconds. No program runs twice, except with a kept seed."""
    programs = {(test.program, test.seed) for test in chosen}
    setup = {name for test in chosen for name in setup_of(test)}
    added = []
    for test in candidates:
        cost = costs.cpu(test.name, test.tier) + sum(costs.cpu(name, "setup") for name in setup_of(test) - setup)
        if (test.program, test.seed) not in programs and cost <= seconds:
            seconds -= cost
            programs.add((test.program, test.seed))
            setup |= setup_of(test)
            added.append(test)
    return added


def ci_selection(tests: Iterable[Test], costs: Costs) -> dict[str, list[Test]]:
    """The tests of one run of CI, by the reason for which they run."""
    full = in_tier(tests, "full")
    fixed = in_tier(full, "ci")
    drawn = rotation()
    full.sort(key=lambda test: hashlib.sha256(f"{drawn} {test.name}".encode()).digest())
    newest_first = (test for files in map(set, changed_since(recent_base())) for test in full if test.source in files)
    changed = fill(fixed, newest_first, CHANGED_SECONDS, costs)
    return {"fixed": fixed, "recently changed": changed, "rotating": fill(fixed + changed, full, ROTATION_SECONDS, costs)}
