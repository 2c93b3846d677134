"""Runs tests side by side, as many as keep the processors busy according to their recorded costs."""

import os
from collections.abc import Callable, Iterator
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait

import process
from catalog import Test
from costs import Costs
from execution import Outcome, execute

CORES = len(os.sched_getaffinity(0))
LOAD = 0.85 * CORES  # another test starts while the running ones keep fewer processors than this busy
LANES = 4 * CORES
QUIET_SECONDS = 60


def load_of(tests: list[Test], costs: Costs) -> float:
    return sum(min(costs.get(test.name, test.tier).cores, 1) for test in tests)


def next_test(waiting: list[Test], running: list[Test], costs: Costs) -> Test | None:
    """The first waiting test that may start now."""
    if not waiting or not running:
        return waiting[0] if waiting else None
    if waiting[0].alone or any(test.alone for test in running) or len(running) >= LANES:
        return None
    # Tests in the background take what the others leave, so they have a limit of their own and hold up no other test.
    background = [test for test in running if test.background]
    foreground = [test for test in running if not test.background]
    has_room = {False: load_of(foreground, costs) < LOAD, True: len(background) < (1 if foreground else CORES)}
    return next((test for test in waiting if has_room[test.background] and not test.alone), None)


def run_all(tests: list[Test], costs: Costs, run: Callable[[Test], Outcome] = execute) -> Iterator[Outcome]:
    """Yields each outcome when its test ends. The longest tests start first, and those that run alone start last."""
    waiting = sorted(tests, key=lambda test: (test.alone, -costs.get(test.name, test.tier).wall, test.name))
    running: dict[Future[Outcome], Test] = {}
    with ThreadPoolExecutor(LANES) as pool:
        try:
            while waiting or running:
                while test := next_test(waiting, list(running.values()), costs):
                    waiting.remove(test)
                    running[pool.submit(run, test)] = test
                ended = wait(running, QUIET_SECONDS, FIRST_COMPLETED).done
                if not ended:
                    print(f"    running: {', '.join(test.name for test in running.values())}", flush=True)
                for future in ended:
                    del running[future]
                    yield future.result()
        finally:
            if running:
                process.stop_all()
