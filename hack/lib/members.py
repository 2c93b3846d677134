"""Checks the member names by which C code reads JSON: python3 hack/lib/members.py. See docs/internals/testing.md.

An accessor returns an empty value for a name that is misspelled, so no compiler and often no test notices it. Each literal
name in pkg/ and cmd/ has to be a field in api/, or be listed for its file in members.toml. Where the path to an object is
known, the name has to be a field of that object. Paths are followed through the arguments of one call, nested calls, loops
over lists and maps, and variables that are assigned only once. Names are also found in calls of functions that pass a
parameter on to an accessor. A name or a file pattern in members.toml that nothing needs is an error.

It does not check label and annotation keys, names in tables or macros, or names that are only written. It does not know the
kind of an object, so spec.replicas passes for a pod. The ctest lint_members tests the check itself.
"""

import json
import re
import sys
import tomllib
from bisect import bisect_left
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum
from fnmatch import fnmatch
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FORMATS = "hack/lib/members.toml"

# The position of the object among the arguments. The names follow it.
ACCESSORS = {
    "json_array_ensure": 0,
    "json_at": 0,
    "json_bool_at": 0,
    "json_cursor_member": 0,
    "json_int_or": 1,
    "json_object_del": 0,
    "json_object_ensure": 0,
    "json_object_get": 0,
    "json_str": 0,
    "json_str_or_empty": 0,
    "plan_says": 1,
}
TOKEN = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|->|[=!<>]=|[^\s\\]""", re.DOTALL)
# As clang-format lays them out, with the braces in the first column.
FUNCTION = re.compile(r"^(?=\w)[^(;\n]*?(?P<name>\w+)\([^;{}]*\)\n(?P<body>\{\n.*?^\})", re.MULTILINE | re.DOTALL)
NAME = re.compile(r'"([A-Za-z_]\w*)"')  # other literals are keys of maps, such as labels


class Step(Enum):
    """A step of a path that has no literal name."""

    ITEM = "[]"
    UNKNOWN = "*"


JsonPath = tuple[str | Step, ...]


# ---- the schemas ----


@dataclass(frozen=True)
class Type:
    shape: str  # single, list or map
    of: str  # a message's name, "scalar", or "free" for what has no schema


FREE = Type("single", "free")


class Schemas:
    """The messages of api/. The files in crd/ are generated from them."""

    def __init__(self, api: Path) -> None:
        self.declared = {}
        for group in json.loads((api / "groups.json").read_text())["groups"]:
            prefix = group.get("prefix") or "io.k8s." + group["package"].removeprefix("k8s.io/").replace("/", ".") + "."
            for name, message in json.loads((api / group["folder"] / group["version"] / "types.json").read_text()).items():
                self.declared[prefix + name] = message["fields"]
        self.messages = {name: dict(self.fields_of(name)) for name in self.declared}
        self.by_name: dict[str, set[Type]] = {}
        for fields in self.messages.values():
            for name, found in fields.items():
                self.by_name.setdefault(name, set()).add(found)

    def fields_of(self, message: str) -> Iterator[tuple[str, Type]]:
        for declared in self.declared[message]:
            if not declared["name"]:  # inlined
                yield from self.fields_of(declared["message"])
                continue
            free = declared["type"] in ("raw", "any", "fields_v1", "strings", "choice")
            of = "free" if free else declared.get("message", "scalar")
            yield declared["name"], Type(declared.get("shape", "single"), of)

    def step(self, origin: Type, step: str | Step) -> set[Type]:
        """What a step from a value of that type can lead to."""
        if origin == FREE:
            return self.by_name.get(step, set()) if isinstance(step, str) else {FREE}
        if origin.shape == ("list" if step is Step.ITEM else "map"):
            return {Type("single", origin.of)}
        if step is Step.UNKNOWN:
            return {FREE}
        fields = self.messages.get(origin.of, {}) if origin.shape == "single" else {}
        return {fields[step]} if isinstance(step, str) and step in fields else set()

    def allow(self, path: JsonPath) -> bool:
        """Whether the last step is possible. A path may begin in any object, and begins again after an impossible step."""
        types: set[Type] = set()
        for step in path:
            types = {found for origin in types or {FREE} for found in self.step(origin, step)}
        return bool(types)


# ---- the code ----


@dataclass(frozen=True)
class Read:
    file: str
    line: int
    name: str
    parents: JsonPath


class Code:
    """The tokens of a C file. An expression is a range of them."""

    def __init__(self, file: str, text: str) -> None:
        self.file, self.text = file, text
        matches = [match for match in TOKEN.finditer(text) if not match[0].startswith(("/*", "//"))]
        self.tokens = [match[0] for match in matches] + ["", ""]
        self.offsets = [match.start() for match in matches]

    def expression(self, start: int) -> range:
        """Up to the next comma, semicolon or closing bracket on the same level."""
        depth, end = 0, start
        while (token := self.tokens[end]) and (depth or token not in ",;)]}"):
            depth += (token in "([{") - (token in ")]}")
            end += 1
        return range(start, end)

    def arguments(self, function: int) -> list[range]:
        found = [self.expression(function + 2)]
        while self.tokens[found[-1].stop] == ",":
            found.append(self.expression(found[-1].stop + 1))
        return found

    def name(self, expression: range) -> str | None:
        match = NAME.fullmatch(self.tokens[expression.start]) if len(expression) == 1 else None
        return match[1] if match else None

    def read(self, expression: range, parents: JsonPath) -> Iterator[Read]:
        if name := self.name(expression):
            yield Read(self.file, self.text.count("\n", 0, self.offsets[expression.start]) + 1, name, parents)

    def functions(self) -> Iterator["Function"]:
        for match in FUNCTION.finditer(self.text):
            name, body, end = (bisect_left(self.offsets, at) for at in (match.start("name"), match.start("body"), match.end()))
            yield Function(self, name, range(body, end), match[0].startswith("static") and self.file.endswith(".c"))


# A function: the file in which it is static or "", and its name.
Symbol = tuple[str, str]


class Function:
    """Follows paths through nested calls, loops, and variables that are assigned only where they are declared."""

    def __init__(self, code: Code, name: int, body: range, static: bool) -> None:
        text = code.tokens
        self.code, self.body = code, body
        self.symbol = (code.file if static else "", text[name])
        # The positions of the parameters that are declared as `char *NAME`.
        self.strings = {text[at.stop - 1]: i for i, at in enumerate(code.arguments(name)) if text[at.stop - 3] == "char"}
        self.variables: dict[str, JsonPath] = {}
        self.changing = {text[at] for at in body if text[at - 1] == "&" or (text[at + 1] == "=" and text[at - 1] != "*")}

    def passed_on(self) -> Iterator[tuple[int, str, int]]:
        """Each use of a string parameter as an argument: its position, the called function, and the position there."""
        text = self.code.tokens
        for at in self.body if self.strings else ():
            if text[at + 1] == "(":
                for i, argument in enumerate(self.code.arguments(at)):
                    if len(argument) == 1 and text[argument.start] in self.strings:
                        yield self.strings[text[argument.start]], text[at], i

    def path(self, expression: range) -> JsonPath:
        first = self.code.tokens[expression.start]
        if len(expression) == 1:
            return () if first in self.changing else self.variables.get(first, ())
        if first not in ACCESSORS and first != "json_array_get":
            return ()
        arguments = self.code.arguments(expression.start)
        if arguments[-1].stop + 1 != expression.stop:
            return ()  # the call is only a part of the expression
        if first == "json_array_get":
            return (*self.path(arguments[0]), Step.ITEM)
        origin, *names = arguments[ACCESSORS[first] :]
        return (*self.path(origin), *(self.code.name(name) or Step.UNKNOWN for name in names))

    def reads_of_call(self, at: int) -> Iterator[Read]:
        origin, *steps = self.code.arguments(at)[ACCESSORS[self.code.tokens[at]] :]
        parents = self.path(origin)
        for step in steps:
            yield from self.code.read(step, parents)
            parents = (*parents, self.code.name(step) or Step.UNKNOWN)

    def reads(self, wrappers: "Wrappers") -> Iterator[Read]:
        text = self.code.tokens
        for at in self.body:
            if text[at + 1] == "=" and text[at - 1] == "*":
                self.variables[text[at]] = self.path(self.code.expression(at + 2))
            elif text[at].startswith(("json_array_foreach", "json_object_foreach")):
                container, *_, value = self.code.arguments(at)
                step = Step.ITEM if "array" in text[at] else Step.UNKNOWN
                self.variables[text[value.start]] = (*self.path(container), step)
            elif text[at + 1] == "(" and text[at] in ACCESSORS:
                yield from self.reads_of_call(at)
            elif text[at + 1] == "(" and (positions := wrappers.positions(self.code.file, text[at])):
                for i, argument in enumerate(self.code.arguments(at)):
                    if i in positions:
                        yield from self.code.read(argument, ())


class Wrappers:
    """The functions that pass a parameter to an accessor as a name, directly or through other such functions."""

    def __init__(self, functions: list[Function]) -> None:
        self.names: dict[Symbol, set[int]] = {function.symbol: set() for function in functions}
        uses = [(function, *use) for function in functions for use in function.passed_on()]
        while new := [
            (function.symbol, parameter)
            for function, parameter, called, position in uses
            if parameter not in self.names[function.symbol] and self.takes_name(function.code.file, called, position)
        ]:
            for symbol, parameter in new:
                self.names[symbol].add(parameter)

    def positions(self, file: str, called: str) -> set[int]:
        return self.names.get((file, called), self.names.get(("", called), set()))

    def takes_name(self, file: str, called: str, position: int) -> bool:
        return position > ACCESSORS[called] if called in ACCESSORS else position in self.positions(file, called)


def reads_in(files: Iterable[Code]) -> Iterator[Read]:
    functions = [function for code in files for function in code.functions()]
    wrappers = Wrappers(functions)
    for function in functions:
        yield from function.reads(wrappers)


# ---- the formats that have no schema ----


@dataclass
class Format:
    title: str
    files: list[str]  # patterns
    names: list[str]
    used: set[str] = field(default_factory=set)  # of both

    def allow(self, read: Read) -> bool:
        files = [pattern for pattern in self.files if fnmatch(read.file, pattern)] if read.name in self.names else []
        if files:
            self.used.update(files, [read.name])
        return bool(files)


def parse_formats(text: str) -> list[Format]:
    return [Format(title, entry["files"].split(), entry["names"].split()) for title, entry in tomllib.loads(text).items()]


def findings(schemas: Schemas, formats: list[Format], files: Iterable[Code]) -> Iterator[str]:
    for read in reads_in(files):
        if schemas.allow((*read.parents, read.name)) or any(known.allow(read) for known in formats):
            continue
        parents = ".".join(step if isinstance(step, str) else step.value for step in read.parents)
        where = f"of {parents}" if read.name in schemas.by_name else "in api/"
        yield f'{read.file}:{read.line}: "{read.name}" is not a field {where}'
    for known in formats:
        for entry in known.files + known.names:
            if entry not in known.used:
                yield f'{FORMATS}: nothing needs "{entry}" in "{known.title}"'


def lint_members() -> bool:
    paths = sorted(path for folder in ("pkg", "cmd") for path in (ROOT / folder).rglob("*.[ch]"))
    files = (Code(str(path.relative_to(ROOT)), path.read_text()) for path in paths)
    found = list(findings(Schemas(ROOT / "api"), parse_formats((ROOT / FORMATS).read_text()), files))
    if found:
        print(*found, f"correct the name, or update {FORMATS} if it belongs to another format", sep="\n", flush=True)
    return not found


if __name__ == "__main__":
    sys.exit(not lint_members())
