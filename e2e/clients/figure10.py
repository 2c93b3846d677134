#!/usr/bin/env python3
"""Table 3 and figure 10 of the paper on migration beside ours: figure10.py DIR, where paper/figure10 has left its times."""
import json
import math
import statistics
import sys
from pathlib import Path

STEPS = {"save": "savedMillis", "transmit": "sentMillis", "resume": "resumedMillis", "away": "awayMillis",
         "no answer": "silentMillis"}
# Pod, title, our goal for "no answer", and the paper's minimum, median, maximum, mean and deviation.
SERIES = [
    ("small", "Memory, 15 MiB (the paper: CRIU, 15.2 MB)", 1000,
     {"save": (1975, 2701, 8368, 3126, 1111), "transmit": (46, 79, 833, 88, 61), "resume": (2366, 3259, 10012, 3540, 1166)}),
    ("large", "Memory, 100 MB", 2000, {}),
    ("files", "Files, 142.2 MB (the paper: standard)", None,
     {"save": (4010, 11231, 49080, 12875, 6942), "transmit": (506, 1624, 15007, 2047, 1467),
      "resume": (1449, 7414, 34337, 9550, 6637)}),
]


def summary(times):
    return [round(f(times)) for f in (min, statistics.median, max, statistics.mean, statistics.pstdev)]


def columns(values):
    return "".join(f"{value:>7}" for value in values).ljust(35)


def draw(rows):
    """Rows are a label, our summary and the paper's."""
    def x(ms):
        return round(120 + 140 * math.log10(max(ms, 1)))

    height = 70 + 24 * len(rows)
    yield f"<svg xmlns='http://www.w3.org/2000/svg' width='860' height='{height}' font-family='sans-serif' font-size='12'>"
    yield "<rect width='100%' height='100%' fill='white'/>"
    yield "<text x='10' y='20'>Milliseconds: minimum, median and maximum. Blue: katena. Orange: the paper.</text>"
    for ms in 1, 10, 100, 1000, 10000, 100000:
        yield f"<path d='M{x(ms)} 45V{height}' stroke='#ddd'/><text x='{x(ms)}' y='40' text-anchor='middle'>{ms}</text>"
    for i, (label, ours, theirs) in enumerate(rows):
        y = 64 + 24 * i
        yield f"<text x='{30 if ours else 10}' y='{y}'>{label}</text>"
        for times, at, colour in (ours, y - 8, "#1f6fe0"), (theirs, y, "#e07a1f"):
            if times:
                yield f"<path d='M{x(times[0])} {at}H{x(times[2])}' stroke='{colour}'/>"
                yield f"<circle cx='{x(times[1])}' cy='{at}' r='4' fill='{colour}'/>"
    yield "</svg>\n"


def main(folder):
    rows = []
    heads = columns(("min", "median", "max", "mean", "SD"))
    print("Figure 10 and table 3 of the paper on migration, in ms: katena | the paper | the goal for the median")
    for pod, title, goal, paper in SERIES:
        moves = [json.loads(line) for line in (folder / f"{pod}.jsonl").read_text().splitlines()]
        print(f"\n{title}: {len(moves)} moves, {statistics.median(move['bytes'] for move in moves) / 1e6:.1f} MB sent")
        print(f"{'':11}{heads} |{heads} |")
        rows.append((title, (), ()))
        for step, field in STEPS.items():
            ours, theirs = summary([move[field] for move in moves]), paper.get(step, ())
            bound = theirs[1] if theirs else goal if step == "no answer" else None
            verdict = f" under {bound}: {'met' if ours[1] < bound else 'MISSED'}" if bound else ""
            print(f"  {step:9}{columns(ours)} |{columns(theirs)} |{verdict}")
            rows.append((step, ours, theirs))
    print('\nOur "transmit" is from the end of "save" until the target has all, unpacked: sending begins while the pod is saved.')
    print('wrong in the paper: CRIU is "nearly 10-fold" faster in its text, 3.4-fold by its table 3')
    (folder / "figure10.svg").write_text("\n".join(draw(rows)))


main(Path(sys.argv[1]))
