"""Checks that a component includes only what pkg/CMakeLists.txt lets it use, and no other one's *_internal.h."""

import re
import sys
from collections.abc import Iterator
from itertools import groupby
from pathlib import Path

PKG = Path(__file__).resolve().parents[2] / "pkg"


def declared() -> dict[Path, list[str]]:
    """The folder of each component and its DEPS, from the lowest layer up."""
    calls = re.findall(r"^katena_component\(([\w/]+)([^)]*)\)", (PKG / "CMakeLists.txt").read_text(), re.MULTILINE)
    return {PKG / path: rest.partition("LIBS")[0].split()[1:] for path, rest in calls}


def violations() -> Iterator[str]:
    components = declared()
    layers = [layer for layer, _ in groupby(folder.parent for folder in components)]
    if len(layers) != len(set(layers)):
        yield "pkg/CMakeLists.txt: the components of a layer must stand together"
    names = {folder.name for folder in components}
    allowed: dict[str, set[str]] = {}
    for folder, deps in components.items():
        name = folder.name
        for dep in set(deps) - set(allowed):
            yield f"pkg/CMakeLists.txt: {name} depends on {dep}, which does not stand before it"
        allowed[name] = set(deps).union(*(allowed.get(dep, set()) for dep in deps))
        for file in sorted(folder.rglob("*.[ch]")):
            place = file.relative_to(PKG.parent)
            for other, header in re.findall(r'^#include "(\w+)/(\S+)"', file.read_text(), re.MULTILINE):
                if other == name or other not in names:
                    continue
                if other not in allowed[name]:
                    yield f"{place}: includes {other}/{header}, but {name} does not depend on {other}"
                elif header.endswith("_internal.h"):
                    yield f"{place}: includes {other}/{header}, which is private to {other}"


if __name__ == "__main__":
    sys.exit("\n".join(violations()) or None)
