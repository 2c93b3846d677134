"""What the lint checks of the tests themselves: the budgets of the tiers, and that headers and areas are complete."""

import subprocess
from collections.abc import Iterator

from catalog import TIERS, Test
from costs import Costs
from mutations import candidates
from project import ROOT, areas, areas_of, product_files
from results import RECORDED_TIERS
from tiers import BUDGETS, in_tier


def tier_seconds(tests: list[Test], tier: str, costs: Costs) -> float:
    return sum(costs.cpu(test.name, test.tier) for test in in_tier(tests, tier))


def show_costs(tests: list[Test], costs: Costs) -> None:
    print("tier     tests  not recorded  CPU minutes  budget")
    for tier in TIERS[:-1]:
        members = in_tier(tests, tier)
        unrecorded = sum(test.name.partition("@")[0] not in costs.recorded for test in members)
        budget = f"{BUDGETS[tier] / 60:.1f}" if tier in BUDGETS else "-"
        print(f"{tier:8} {len(members):5} {unrecorded:13} {tier_seconds(tests, tier, costs) / 60:12.1f} {budget:>7}")


def findings(tests: list[Test], costs: Costs) -> Iterator[str]:
    for tier, budget in BUDGETS.items():
        if (seconds := tier_seconds(tests, tier, costs)) > budget:
            yield f"the tier {tier} takes {seconds:.0f} s of CPU time, and its budget is {budget} s: make tests cheaper, or move some"
    tools = subprocess.run([ROOT / "hack/lib/tool", "--list"], stdout=subprocess.PIPE, text=True, check=True).stdout.split()
    for test in tests:
        yield from (f"{test.name}: hack/lib/tool has no tool {tool}" for tool in test.tools if tool not in tools)
        if test.tier in RECORDED_TIERS and not test.areas:
            yield f"{test.name}: it has no area, so no change would make it run again"
    files = product_files()
    yield from (f"test/areas.toml: {file} is in no area" for file in files if not areas_of(file))
    for prefix in sorted({prefix for prefixes in areas().values() for prefix in prefixes}):
        if not any(file.startswith(prefix) for file in files):
            yield f"test/areas.toml: no file of the product begins with {prefix}"
    yield from (f"test/mutations.toml: there is no mutant {name}" for name in candidates()[1])
