"""Reads the tests that CMake has registered in a build. ctest itself lists no command for a program that is not built."""

import re
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path

from project import BUILD, RunError

# The runner starts the tests itself, so it refuses a property that it would ignore.
PROPERTIES = {
    "DISABLED",
    "ENVIRONMENT",
    "ENVIRONMENT_MODIFICATION",
    "LABELS",
    "PASS_REGULAR_EXPRESSION",
    "REQUIRED_FILES",
    "SKIP_RETURN_CODE",
    "TIMEOUT",
    "_BACKTRACE_TRIPLES",
}
CALL = re.compile(r"^(add_test|set_tests_properties|subdirs)\((.*)\)$", re.MULTILINE)
ARGUMENT = re.compile(r'\[=\[(.*?)\]=\]|"((?:[^"\\]|\\.)*)"|(\S+)')


@dataclass
class CTest:
    command: list[str]
    directory: Path
    properties: dict[str, str] = field(default_factory=dict)

    def values(self, name: str) -> list[str]:
        """The items of a property that is a list."""
        return [value for value in self.properties.get(name, "").split(";") if value]

    def programs(self, preset: str) -> list[str]:
        """The files of the build that it runs, as targets for ninja."""
        build = build_directory(preset)
        return [str(Path(word).relative_to(build)) for word in self.command if Path(word).is_relative_to(build) and not Path(word).is_dir()]


def build_directory(preset: str) -> Path:
    return BUILD if preset == "release" else BUILD / preset


def read_directory(directory: Path, found: dict[str, CTest]) -> None:
    for call, text in CALL.findall((directory / "CTestTestfile.cmake").read_text()):
        name, *rest = (raw or re.sub(r"\\(.)", r"\1", quoted) or plain for raw, quoted, plain in ARGUMENT.findall(text))
        if call == "subdirs":
            read_directory(directory / name, found)
        elif call == "add_test":
            found[name] = CTest(rest, directory)
        else:
            found[name].properties.update(zip(rest[1::2], rest[2::2], strict=True))
            if unknown := found[name].properties.keys() - PROPERTIES:
                raise RunError(f"{name}: the runner does not know the property {', '.join(sorted(unknown))}")


@cache
def ctests(preset: str) -> dict[str, CTest]:
    """The tests of a preset, which has to be configured."""
    found: dict[str, CTest] = {}
    read_directory(build_directory(preset), found)
    return found
