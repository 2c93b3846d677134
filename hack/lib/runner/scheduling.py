"""Runs tests side by side, as many as keep the processors busy according to their recorded costs."""

import math
import os
import time
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from pathlib import Path

import process
from catalog import Test
from costs import Costs
from execution import Outcome, execute

CORES = len(os.sched_getaffinity(0))
LANES = 4 * CORES
# With a test for each processor running, another starts only while both of these hold. The second covers other work on the
# machine, and costs that were recorded on a busy one.
RECORDED_LOAD_MAX = 0.85 * CORES
RUNNABLE_MAX = 2 * CORES
QUIET_SECONDS = 60


class Runnable:
    """The number of threads that want a processor, averaged over a second. The kernel's load average lags by a minute."""

    def __init__(self) -> None:
        self.average = 0.0
        self.sampled = time.monotonic()

    def sample(self) -> float:
        others = int(Path("/proc/loadavg").read_text().split()[3].partition("/")[0]) - 1
        before, self.sampled = self.sampled, time.monotonic()
        self.average = others + (self.average - others) * math.exp(before - self.sampled)
        return self.average


def may_start(test: Test, running: list[Test], costs: Costs, runnable: float) -> bool:
    if any(other.alone for other in (test, *running)):
        return not running
    load = sum(costs.get(other.name, other.tier).cores for other in running)
    return len(running) < CORES or (len(running) < LANES and load < RECORDED_LOAD_MAX and runnable < RUNNABLE_MAX)


def run_all(tests: list[Test], costs: Costs, run: Callable[[Test], Outcome] = execute) -> Iterator[Outcome]:
    """Yields each outcome when its test ends. The longest tests start first, and those that run alone start last."""
    waiting = sorted(tests, key=lambda test: (test.alone, -costs.get(test.name, test.tier).wall, test.name))
    running: dict[Future[Outcome], Test] = {}
    runnable = Runnable()
    last_news = time.monotonic()
    with ThreadPoolExecutor(LANES) as pool:
        try:
            while waiting or running:
                while waiting and may_start(waiting[0], list(running.values()), costs, runnable.sample()):
                    test = waiting.pop(0)
                    running[pool.submit(run, test)] = test
                for future in wait(running, 0.2, FIRST_COMPLETED).done:
                    del running[future]
                    last_news = time.monotonic()
                    yield future.result()
                if time.monotonic() - last_news > QUIET_SECONDS:
                    last_news = time.monotonic()
                    print(f"    running: {', '.join(test.name for test in running.values())}", flush=True)
        finally:
            if running:
                process.stop_all()
