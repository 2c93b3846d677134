"""Kubernetes' side, in a file for each scenario.

A line `== DISTURBANCE...` begins a run; runs with the same outcome share their lines. `-- LABEL` begins a view of the pod, and is
followed by what has changed since the previous view. `++ LABEL` begins a checkpoint of other values. Each value is a line
`KEY: JSON`, where null removes the key.
"""

import json


def load(directory, name):
    """Returns, by disturbance, the list of (label, view)."""
    runs, file = {}, directory / f"{name}.txt"
    for line in file.read_text().splitlines() if file.exists() else []:
        if line.startswith("== "):
            checkpoints, of_pod = [], {}
            runs |= dict.fromkeys(line.split()[1:], checkpoints)
        elif line.startswith("-- "):
            view = of_pod = dict(of_pod)
            checkpoints.append((line[3:], view))
        elif line.startswith("++ "):
            view = {}
            checkpoints.append((line[3:], view))
        else:
            key, value = line.split(": ", 1)
            view[key] = json.loads(value)
            if view[key] is None:
                del view[key]
    return runs


def run_text(checkpoints):
    lines, of_pod = [], {}
    for label, view in checkpoints:
        previous = of_pod if "pod" in view else {}
        lines.append(f"{'--' if 'pod' in view else '++'} {label}")
        lines += [f"{key}: {json.dumps(view.get(key))}" for key in sorted(view.keys() | previous.keys()) if view.get(key) != previous.get(key)]
        of_pod = view if "pod" in view else of_pod
    return "".join(f"{line}\n" for line in lines)


def store(directory, name, disturbance, checkpoints):
    texts = {}
    for how, run in sorted((load(directory, name) | {disturbance: checkpoints}).items()):
        texts.setdefault(run_text(run), []).append(how)
    directory.mkdir(parents=True, exist_ok=True)
    (directory / f"{name}.txt").write_text("".join(f"== {' '.join(hows)}\n{text}" for text, hows in texts.items()))
