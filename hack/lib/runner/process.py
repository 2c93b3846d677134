"""Runs a command in a process group of its own, and measures it. Any thread may call these functions."""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from costs import Cost
from project import ROOT

lock = threading.Lock()  # guards the two below
groups: set[int] = set()
stopping = False


class Exit(NamedTuple):
    status: int  # the negated number of a signal that has ended it
    timed_out: bool
    cost: Cost


def kill(group: int) -> None:
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(group, signal.SIGKILL)


def stop_all() -> None:
    """Ends the running commands that are stoppable. None starts afterwards."""
    global stopping
    with lock:
        stopping = True
        for group in groups:
            kill(group)


def run(
    command: list[str],
    log: Path,
    directory: Path = ROOT,
    environment: Mapping[str, str] | None = None,
    timeout: float = 86400,
    stoppable: bool = True,
) -> Exit:
    """Writes the command's output to `log`. What it leaves running in its group is ended. Raises OSError if it cannot start."""
    started = time.monotonic()
    with lock, log.open("wb") as output:
        if stopping:
            raise InterruptedError("the run is stopping")
        child = subprocess.Popen(
            command, cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0
        )
        if stoppable:
            groups.add(child.pid)
    timer = threading.Timer(timeout, kill, [child.pid])
    timer.daemon = True  # an interrupted run does not wait for it
    timer.start()
    os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)  # the group's id stays reserved until the child is reaped
    wall = time.monotonic() - started
    timer.cancel()
    with lock:
        kill(child.pid)
        groups.discard(child.pid)
    _, status, usage = os.wait4(child.pid, 0)
    child.returncode = os.waitstatus_to_exitcode(status)
    return Exit(child.returncode, wall >= timeout, Cost(usage.ru_utime + usage.ru_stime, wall))
