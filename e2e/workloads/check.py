#!/usr/bin/env python3
"""Judges the round of schedule.sh that is going on by docs/concepts/partitions.md: check.py running|partitioned|healed.

It reads shared/records, and after the heal objects.json and the volumes' directories. The exit status is 1 for a violation,
and 3 while something that has to happen has not happened yet.
"""

import json
import sys
from itertools import combinations
from pathlib import Path

from records import History

STATEFUL = ("kept", "local", "recreated", "deleted", "job")
BARE = ("bare", "made", "final")
OBSERVED = 10  # seconds past the tolerations, and past the heal, in which nothing wrong may happen


def kept_apps(h):
    return [f"kept{i + 1}" for i in range(h.nodes)]


def job_apps(h):
    return sorted(app for app in h.round.expected if app.startswith("job"))


def finished(h, app):
    return [run for run in h.of(app) if run.end == "finish"]


def is_fenced(h, run):
    return h.policy == "Strict" and run.is_a(*STATEFUL) and not h.has_quorum(h.side_of(run))


def may_be_interrupted(h, run):
    """By a power cut, or by fencing: also when its side loses a node before the others have caught up."""
    cuts = set(h.round.power_cuts)
    return run.node in cuts or (h.policy == "Strict" and run.is_a(*STATEFUL) and not h.has_quorum(h.side_of(run) - cuts))


def lost_power(h, app):
    return any(run.node in h.round.power_cuts for run in h.of(app))


def may_be_evicted(h, app):
    """A bare pod is gone for good if its node has been off for longer than its toleration."""
    nodes = {run.node for run in h.of(app)} or next(side for side in h.round.sides if f"node{app.split('-')[1]}" in side)
    return not nodes.isdisjoint(h.round.power_cuts)


# ---- what must never happen ----


def needless_stops(h):
    """Guarantee 2: what ran before the partition, or was created by a user in it, runs on."""
    r = h.round
    for run in h.runs:
        original = run.start < r.partition < run.last + 2 and not (run.end and run.last < r.partition)
        made = run.app in r.expected and not run.is_a("job") and r.partition < run.start < r.heal
        left_over = run.app not in r.expected and not run.is_a("web", "kept", "local")
        if not (original or made) or left_over or h.is_alive(run) or run.end == "finish":
            continue
        # With a backoffLimit of 0, the power cut of a Job's pod fails the Job, which then stops its other pod.
        job_failed = run.is_a("job") and lost_power(h, run.app)
        if not (run.app in r.deleted or may_be_interrupted(h, run) or finished(h, run.app) or job_failed):
            yield f"{run} was stopped"


def repeated_work(h):
    """Guarantees 2 and 3: a Job that has succeeded on any side is not started after the heal."""
    r = h.round
    for app in r.expected:
        runs = h.of(app)
        if app.startswith("cleared") and len(runs) > 1 and not lost_power(h, app):
            yield f"Job {app} ran again: {runs[1]}"
        if any(run.last < r.heal - 2 for run in finished(h, app)) and not lost_power(h, app):
            yield from (f"{run} started after its Job had succeeded" for run in runs if run.start > r.heal + 2)
    ticks = [run for run in h.of("tick") if run.start > r.begin]
    for a, b in combinations(ticks, 2):
        # Nodes take some seconds to reconnect, so each side also schedules a minute that is due around the heal.
        scheduled_apart = b.start < r.heal + 2 or abs(a.start - r.heal) < 10
        on_two_sides = a.node != b.node and scheduled_apart and sum(map(h.may_take_over, r.sides)) > 1
        if a.pod.split("-")[1] == b.pod.split("-")[1] and not on_two_sides and not r.power_cuts:
            yield f"one minute of the CronJob ran as {a} and as {b}"


def forbidden_starts(h):
    """The policy's table, and guarantee 5."""
    r = h.round
    for run in h.runs:
        if not r.noticed < run.start < r.heal:
            continue
        side = h.side_of(run)
        if run.is_a("kept", "job", "tick", "leader") and not h.may_take_over(side):
            yield f"{run} started on a side that may take nothing over"
        if run.is_a("web") and h.policy == "Strict" and not h.has_quorum(side):
            yield f"{run} started without the majority"
        if run.is_a("final") and not h.has_quorum(side):
            yield f"{run} started before its binding was final"


def two_at_once(h):
    r = h.round
    single = []
    if h.policy == "Strict":
        single += kept_apps(h) + job_apps(h)
    if sum(map(h.may_take_over, r.sides)) <= 1:
        single.append("leader")
    for app in single:
        runs = [run for run in h.of(app) if run.last > r.partition]
        yield from (f"{a} ran beside {b}" for a, b in combinations(runs, 2) if a.overlaps(b))


# ---- what has to happen ----


def missing_before(h):
    wanted = {app: 1 for app in [*h.round.expected, *kept_apps(h), "local"] + ["leader"] * h.has_elector}
    for app, count in (wanted | {"web": h.nodes}).items():
        if len(h.alive(app)) != count:
            yield f"{len(h.alive(app))} of {count} of {app} run"


def missing_in_partition(h):
    r = h.round
    if h.now < r.noticed + h.toleration + OBSERVED:
        yield "the tolerations have not run out"
    for side in r.sides:
        if (h.policy != "Strict" or h.has_quorum(side)) and len(h.alive("web", side)) < h.nodes:
            yield f"{sorted(side)} has not replaced the replicas of web"
        for app in kept_apps(h) + job_apps(h) + ["leader"] * h.has_elector:
            done = any(run.node in side for run in finished(h, app))
            if h.may_take_over(side) and not h.alive(app, side) and not done:
                yield f"{sorted(side)} has not taken {app} over"
    for run in filter(h.is_alive, h.runs):
        if is_fenced(h, run):
            yield f"{run} is not fenced"
        if run.is_a("job") and Path(f"shared/finish-{run.app}-{run.node}").exists():
            yield f"{run} has not finished"
    yield from (f"{app} has not started" for app in r.expected if not h.of(app))
    yield from (f"{app} has not finished" for app in r.expected if app.startswith("cleared") and not finished(h, app))


def missing_after(h, objects):
    r = h.round
    if h.now < max([r.heal, *r.power_cuts.values()]) + OBSERVED:
        yield "the heal is too recent"
    wanted = dict.fromkeys([*kept_apps(h), "local", *r.irreversible] + ["leader"] * h.has_elector, 1) | {"web": h.nodes}
    for app in r.expected:
        over = app in r.deleted or finished(h, app) or (app.startswith("job") and r.finish_jobs < h.now)
        if not (app.startswith(("job", "cleared")) and lost_power(h, app)):
            wanted[app] = 0 if over else 1
    pods = {pod["metadata"]["name"] for pod in objects["Pod"]}
    wanted |= {app: 0 for app in wanted if app.startswith(BARE) and app not in pods and may_be_evicted(h, app)}
    for app, count in wanted.items():
        if len(h.alive(app)) != count:
            yield f"{count} of {app} should run, and these do: {[str(run) for run in h.alive(app)]}"
    for thing in objects["Pod"] + objects["Namespace"]:
        if "deletionTimestamp" in thing["metadata"]:
            yield f"{thing['kind']} {thing['metadata']['name']} is terminating"
    yield from wrong_jobs(h, {job["metadata"]["name"]: job.get("status", {}) for job in objects["Job"]})
    yield from lost_rows(h, objects)


def wrong_jobs(h, statuses):
    for app in job_apps(h):
        status = statuses.get(app, {})
        complete = any(c["type"] == "Complete" and c["status"] == "True" for c in status.get("conditions", []))
        due = bool(finished(h, app)) or h.round.finish_jobs < h.now
        if (status.get("failed") or complete != due) and not lost_power(h, app):
            yield f"Job {app} has the status {status}"


def lost_rows(h, objects):
    """Guarantee 1: each acknowledged row is in a volume that the API knows. Those of a database that has served all along
    are in its own. Rows that a user has knowingly deleted do not count."""
    r = h.round
    by_claim = {}
    for volume in objects["PersistentVolume"]:
        file = Path(volume["spec"]["local"]["path"], "rows")
        claim = volume["spec"].get("claimRef", {}).get("name")
        by_claim.setdefault(claim, set()).update(file.read_text().split() if file.exists() else [])
    anywhere = set().union(*by_claim.values())
    for run in h.runs:
        knowingly = run.is_a("recreated") and run.app in r.deleted
        if knowingly or not (run.is_a("kept", "local") or run.app in r.expected):
            continue
        served = run.start < r.partition < run.last and not may_be_interrupted(h, run) and run.app not in r.deleted
        lost = set(run.rows) - (by_claim.get(f"data-{run.pod}", set()) if served or h.is_alive(run) else anywhere)
        if lost:
            yield f"{len(lost)} of the {len(run.rows)} rows of {run} are missing"


def read_objects():
    objects = {kind: [] for kind in ("Pod", "Job", "Namespace", "PersistentVolume")}
    for thing in json.loads(Path("objects.json").read_text() or '{"items": []}')["items"]:
        objects[thing["kind"]].append(thing)
    return objects


def main(stage):
    h = History("shared/records")
    if stage == "running":
        violations, missing = [], list(missing_before(h))
    else:
        violations = [text for rule in (needless_stops, repeated_work, forbidden_starts, two_at_once) for text in rule(h)]
        missing = list(missing_in_partition(h) if stage == "partitioned" else missing_after(h, read_objects()))
    print("\n".join(violations or missing), end="")
    return 1 if violations else 3 if missing else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
