"""What containers and schedule.sh have recorded. A line begins with the host's uptime and a word."""

import math
from dataclasses import dataclass, field

SILENCE = 15  # seconds without a record, after which a container counts as killed


@dataclass
class Run:
    """One life of a container, or one term of a leader."""

    id: str
    app: str
    pod: str
    node: str
    start: float
    last: float
    end: str = ""  # "stop" or "finish"; empty while it runs, and when it was killed
    rows: list = field(default_factory=list)

    def __str__(self):
        return f"{self.pod} on {self.node} ({self.start} to {self.last})"

    def is_a(self, *prefixes):
        return self.app.startswith(prefixes)

    def overlaps(self, other):
        return self.start < other.last and other.start < self.last


@dataclass
class Round:
    """The times of its steps; infinite for those that are to come."""

    begin: float
    partition: float = math.inf
    noticed: float = math.inf
    heal: float = math.inf
    finish_jobs: float = math.inf
    sides: list = field(default_factory=list)  # sets of nodes
    witness: bool = False
    expected: set = field(default_factory=set)  # apps that were created in it
    deleted: set = field(default_factory=set)  # apps that users have deleted
    irreversible: dict = field(default_factory=dict)  # app: whether it was created with a quorum
    power_cuts: dict = field(default_factory=dict)  # node: when the power came back


class History:
    """All runs, and the round that is going on."""

    def __init__(self, path):
        self.by_id = {}
        self.round = Round(0)
        self.now = 0
        self.has_elector = False
        with open(path) as lines:
            for line in lines:
                if line.endswith("\n"):
                    time, what, *words = line.split()
                    self.now = max(self.now, float(time))
                    self.add(float(time), what, words)
        self.runs = list(self.by_id.values())

    def add(self, time, what, words):
        if what in ("start", "alive", "row", "stop", "finish"):
            run = self.by_id.setdefault(words[0], Run(*words[:4], time, time))
            run.last = time
            run.end = what if what in ("stop", "finish") else ""
            run.rows += [f"{run.id}/{row}" for row in words[4:]]
        elif what == "cluster":
            self.nodes, self.policy, self.toleration = int(words[0]), words[1], int(words[2])
        elif what == "end":
            self.round = Round(time)
        elif words == ["leader"]:
            self.has_elector = True
        else:
            self.add_step(time, what, words)

    def add_step(self, time, what, words):
        r = self.round
        if what == "partition":
            r.witness = words[0] == "yes"
            r.sides = [{f"node{i}" for i in side.split(",")} for side in words[1:]]
        if what == "expect":
            r.expected.add(words[0])
        elif what == "delete":
            r.deleted.add(words[0])
        elif what == "irreversible":
            r.irreversible[words[0]] = words[1] == "yes"
        elif what in ("power-cut", "power-on"):
            r.power_cuts[words[0]] = time
        else:
            setattr(r, what.replace("-", "_"), time)

    def of(self, app):
        return [run for run in self.runs if run.app == app]

    def is_alive(self, run):
        if run.app == "leader":  # a client of its node, which outlives a short power cut
            return self.now - run.last < 1
        powered = run.start > self.round.power_cuts.get(run.node, 0)
        return not run.end and powered and self.now - run.last < SILENCE

    def alive(self, app, side=None):
        return [run for run in self.of(app) if self.is_alive(run) and (side is None or run.node in side)]

    def side_of(self, run):
        return next(side for side in self.round.sides if run.node in side)

    def has_quorum(self, side):
        return 2 * len(side) > self.nodes

    def may_take_over(self, side):
        half = 2 * len(side) == self.nodes and self.round.witness and self.policy == "Safe"
        return self.policy == "Available" or self.has_quorum(side) or half
