"""What happens at a checkpoint: on Kubernetes it is recorded, and on katena it is compared with the recording.

Nothing tells that a kubelet has finished reacting. So a view counts as settled when it has stayed the same while the node has run
some other pods from start to end (Batch.rounds), which takes longer the busier the node is.
"""

import time

from differences import expected_of_katena
from play import Stop

POLL_SECONDS = 0.4
QUIET_SECONDS = 13  # more than the kubelet's sync period and the failures that end a liveness probe
QUIET_ROUNDS = 3
PATIENCE = 4  # katena may stand still so many times as long before a difference counts
SETTLE_SECONDS_MAX = 600


class Stillness:
    """For how long a view has not changed."""

    def __init__(self, batch, look):
        self.batch, self.look, self.view = batch, look, None
        self.deadline = time.monotonic() + SETTLE_SECONDS_MAX

    def poll(self):
        if self.view is not None:
            time.sleep(POLL_SECONDS)
        view = self.look()
        if view != self.view:
            self.view, self.since, self.round = view, time.monotonic(), self.batch.rounds
        assert time.monotonic() < self.deadline, f"it does not settle: {view}"
        return view

    def has_lasted(self, seconds, rounds):
        return time.monotonic() - self.since >= seconds and self.batch.rounds - self.round >= rounds

    def settle(self, seconds=lambda: 0):
        self.poll()
        while not self.has_lasted(QUIET_SECONDS + seconds(), QUIET_ROUNDS):
            self.poll()
        return self.view


class Recorder:
    def __init__(self):
        self.checkpoints, self.faults = [], []

    def check(self, play, label, look, slow):
        """With slow = None, the view is taken as it is."""
        view = look() if slow is None else Stillness(play.batch, look).settle(lambda: slow + play.backoff_seconds())
        self.checkpoints.append((label, view))

    def fail(self, text):
        self.faults.append(text)


class Checker:
    """It compares with several recorded runs, and a checkpoint passes if it matches one of them. After a difference, that key is
    left out of the later checkpoints.
    """

    def __init__(self, name, disturbance, runs):
        self.name, self.disturbance, self.runs = name, disturbance, runs
        self.faults, self.deliberate, self.reported, self.labels = [], set(), set(), []

    def wrong_keys(self, case):
        return {key for key in case.katena.keys() | case.view.keys() if case.katena.get(key) != case.view.get(key)} - self.reported

    def check(self, play, label, look, slow):
        index = len(self.labels)
        self.runs = [run for run in self.runs if index < len(run) and run[index][0] == label]
        if not self.runs:
            self.fail(f"the recording has no checkpoint '{label}' here; record the scenario again")
            raise Stop
        self.labels.append(label)
        recorded = [[view for _, view in run[:index + 1]] for run in self.runs]
        stillness = Stillness(play.batch, look)
        while True:
            view = stillness.poll()
            cases = [expected_of_katena(self.name, self.disturbance, play.spec, self.labels, one, view) for one in recorded]
            case = min(cases, key=lambda case: len(self.wrong_keys(case)))
            wrong = self.wrong_keys(case)
            if slow is None or (not wrong and stillness.has_lasted(0, 2)):
                break
            if wrong and stillness.has_lasted(PATIENCE * QUIET_SECONDS + slow + play.backoff_seconds(), PATIENCE * QUIET_ROUNDS):
                break
        self.deliberate |= case.reasons | ({"restart_goes_unnoticed"} if case is not cases[0] else set())
        self.reported |= wrong
        for key in sorted(wrong):
            self.fail(f"at '{label}', {key}: {view.get(key)!r}, in Kubernetes {case.kubernetes.get(key)!r}")
        if case.is_last or view.get("running") != case.kubernetes.get("running"):
            raise Stop

    def fail(self, text):
        self.faults.append(text)
