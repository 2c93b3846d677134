"""What tests, tools and builds cost: the committed table test/costs.tsv, and the measurements that update it."""

from collections.abc import Container
from typing import NamedTuple

from project import ROOT, RUN, read_table, write_table

TABLE = ROOT / "test/costs.tsv"
MEASURED = RUN / "measured.tsv"
SETUP = ("tool/", "build/")  # what the names of tools and builds begin with in the table


class Cost(NamedTuple):
    cpu: float  # seconds on all processors
    wall: float

    @property
    def cores(self) -> float:
        """How many processors it keeps busy, on average."""
        return self.cpu / max(self.wall, 0.01)


# What is assumed for a test of each tier, and for a tool or a build, until it has been recorded.
UNRECORDED = {
    "ci": Cost(1, 2),
    "full": Cost(10, 30),
    "long": Cost(20, 90),
    "release": Cost(120, 240),
    "manual": Cost(120, 240),
    "setup": Cost(300, 300),
}


class Costs:
    def __init__(self) -> None:
        self.recorded = {name: Cost(float(cpu), float(wall)) for name, cpu, wall in read_table(TABLE, 3)}

    def get(self, name: str, tier: str) -> Cost:
        """A run with a kept seed costs what the test does."""
        return self.recorded.get(name.partition("@")[0], UNRECORDED[tier])

    def cpu(self, name: str, tier: str) -> float:
        return self.get(name, tier).cpu

    def record_measured(self, tests: Container[str]) -> None:
        """Takes the last measurement of each test into the table, and drops the tests that are gone."""
        for name, cpu, wall in read_table(MEASURED, 3):
            cost = Cost(float(cpu), float(wall))
            # A tool that is already there costs nothing, so the highest figure is the one of a new machine.
            self.recorded[name] = max(cost, self.recorded.get(name, cost)) if name.startswith(SETUP) else cost
        kept = {name: cost for name, cost in self.recorded.items() if name.startswith(SETUP) or (name in tests and "@" not in name)}
        write_table(TABLE, [[name, f"{cost.cpu:.2f}", f"{cost.wall:.2f}"] for name, cost in kept.items()])
        MEASURED.unlink(missing_ok=True)


def note_measured(name: str, cost: Cost) -> None:
    with MEASURED.open("a") as file:
        file.write(f"{name}\t{cost.cpu:.2f}\t{cost.wall:.2f}\n")
