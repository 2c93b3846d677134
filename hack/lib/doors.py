"""Checks that a component includes only what pkg/CMakeLists.txt lets it use, and nobody else's *_internal.h."""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

PKG = Path(__file__).resolve().parents[2] / "pkg"


def declared() -> dict[str, list[str]]:
    """The DEPS of each component."""
    calls = re.findall(r"^katena_component\((\w+)([^)]*)\)", (PKG / "CMakeLists.txt").read_text(), re.MULTILINE)
    return {name: rest.partition("LIBS")[0].split()[1:] for name, rest in calls}


def reached(deps: dict[str, list[str]], name: str) -> set[str]:
    found: set[str] = set()
    due = list(deps[name])
    while due:
        if (other := due.pop()) not in found:
            found.add(other)
            due += deps[other]
    return found


def breaches() -> Iterator[str]:
    deps = declared()
    for name in deps:
        allowed = reached(deps, name)
        if name in allowed:
            yield f"pkg/CMakeLists.txt: {name} depends on itself"
        for file in sorted((PKG / name).glob("*.[ch]")):
            for other, header in re.findall(r'^#include "(\w+)/(\S+)"', file.read_text(), re.MULTILINE):
                if other == name or other not in deps:
                    continue
                if other not in allowed:
                    yield f"pkg/{name}/{file.name}: includes {other}/{header}, but {name} does not depend on {other}"
                elif header.endswith("_internal.h"):
                    yield f"pkg/{name}/{file.name}: includes {other}/{header}, which is for {other} alone"


if __name__ == "__main__":
    sys.exit("\n".join(breaches()) or None)
