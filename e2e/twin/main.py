"""Records scenarios on Kubernetes, or checks katena against the recordings (README.md)."""

import argparse
import fnmatch
import importlib
import multiprocessing
import os
import random
import shutil
import sys
import tempfile
import traceback
from pathlib import Path

import recordings
from batch import Batch
from clusters import DISTURBANCES
from differences import acceptable_runs
from generate import generated
from judges import Checker, Recorder
from play import SCENARIOS

HERE = Path(__file__).resolve().parent
BATCH_MAX = 70  # scenarios on one node


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("side", choices=("kubernetes", "server", "agent"), help="kubernetes records, the others check")
    parser.add_argument("patterns", nargs="*", help="names of scenarios, with wildcards; by default all that are written or recorded")
    parser.add_argument("--generate", type=int, metavar="COUNT", help="new scenarios from the seed instead")
    parser.add_argument("--thorough", action="store_true", help="only those that are recorded under every disturbance")
    parser.add_argument("--host-runtime", action="store_true", help="without those that need containerd 2")
    parser.add_argument("--share", type=int, metavar="COUNT", help="so many of them, which the seed draws")
    parser.add_argument("--disturbances", default="none,drawn", help="of " + ", ".join([*DISTURBANCES, "drawn", "all"]))
    parser.add_argument("--recordings", type=Path, default=HERE / "recorded")
    parser.add_argument("--jobs", type=int, default=1, help="clusters at once")
    return parser.parse_args()


def choose_scenarios(options, seed):
    for file in sorted((HERE / "scenarios").glob("*.py")):
        importlib.import_module(f"scenarios.{file.stem}")
    numbers = [int(file.stem.split("_")[1]) for file in options.recordings.glob("generated_*.txt")]
    if options.generate:
        SCENARIOS.clear()
        numbers = range(seed, seed + options.generate)
    scenarios = SCENARIOS | {f"generated_{number}": generated(number) for number in sorted(numbers)}
    return {name: function for name, function in scenarios.items()
            if any(fnmatch.fnmatch(name, pattern) for pattern in options.patterns or ["*"])
            and (function.is_thorough or not options.thorough) and not (function.needs_runtime and options.host_runtime)}


def disturbances_of(options, name, function, seed):
    """Kubernetes' side of a scenario that is not thorough has one disturbance, which its name draws."""
    drawn = random.Random(name).choice(("restart", "containerd", "reboot"))
    recorded = ("none", "restart", "containerd", "reboot") if function.is_thorough else ("none", drawn)
    possible = [how for how in (recorded if options.side == "kubernetes" else DISTURBANCES) if DISTURBANCES[how] in recorded]
    chosen = set()
    for word in options.disturbances.split(","):
        if word == "all" or (word == "drawn" and options.side == "kubernetes"):
            chosen |= set(possible) - ({"none"} if word == "drawn" else set())
        elif word == "drawn":
            chosen.add(random.Random(f"{seed} {name}").choice(possible[1:]))
        elif word in possible:
            chosen.add(word)
    return chosen


def plan_batches(options, scenarios, seed):
    """Returns pairs of a disturbance and names."""
    batches = []
    for how in DISTURBANCES:
        names = [name for name, function in scenarios.items() if how in disturbances_of(options, name, function, seed)]
        if options.share:
            names = random.Random(f"{seed} {how}").sample(names, min(options.share, len(names)))
        count = -(-len(names) // BATCH_MAX)
        batches += [(how, names[index::count]) for index in range(count)]
    return batches


def judge_of(options, name, how):
    if options.side == "kubernetes":
        return Recorder()
    runs = recordings.load(options.recordings, name)
    return Checker(name, how, [runs[one] for one in acceptable_runs(how) if one in runs] if DISTURBANCES[how] in runs else [])


def run_batch(task):
    """In a process of its own. The nodes' logs stay in the current directory."""
    how, names = task
    work = Path(tempfile.mkdtemp(prefix=f"{OPTIONS.side}-{how}-", dir=Path.cwd()))
    work.chmod(0o755)
    judges = {name: judge_of(OPTIONS, name, how) for name in names}
    try:
        Batch(work, OPTIONS.side, how).run({name: (CHOSEN[name], judge) for name, judge in judges.items()})
    except Exception:  # noqa: BLE001 - it is reported
        for judge in judges.values():
            judge.fail(traceback.format_exc())
    for log in work.glob("*/log/*.log"):
        text = log.read_bytes()  # e2e/run fails a test whose logs tell of a crash
        Path(f"{work}-{log.name}").write_bytes(text.replace(b"has crashed: Killed", b"was killed") if how.startswith("kill-") else text)
    shutil.rmtree(work, ignore_errors=True)
    return how, judges


def report(results):
    """Returns the names of the scenarios that have failed."""
    failed, deliberate = set(), set()
    for how, judges in results:
        for name, judge in judges.items():
            if judge.faults:
                failed.add(name)
                print(f"{name}, {how}:", *judge.faults, sep="\n    ")
            elif OPTIONS.side == "kubernetes":
                recordings.store(OPTIONS.recordings, name, how, judge.checkpoints)
            elif judge.deliberate:
                deliberate.add(name)
        print(f"{OPTIONS.side}, {how}: {sum(not judge.faults for judge in judges.values())} of {len(judges)} passed", flush=True)
    return failed, deliberate - failed


if __name__ == "__main__":
    OPTIONS = parse_arguments()
    SEED = int(os.environ.get("SEED") or random.randrange(1 << 31))
    print(f"seed {SEED}", flush=True)
    CHOSEN = choose_scenarios(OPTIONS, SEED)
    BATCHES = plan_batches(OPTIONS, CHOSEN, SEED)
    if not BATCHES:
        sys.exit("no scenario matches")
    with multiprocessing.Pool(OPTIONS.jobs, maxtasksperchild=1) as pool:
        FAILED, DELIBERATE = report(pool.imap_unordered(run_batch, BATCHES))
    print(f"{len({name for _, names in BATCHES for name in names})} scenarios: {len(FAILED)} failed, {len(DELIBERATE)} differ deliberately")
    sys.exit(bool(FAILED))
