"""Finds the places in C files that can be mutated, and writes a file with several mutants, each off by default.

It reads the text, and relies on clang-format's layout: a function's braces stand alone in the first column.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace

NOT_CODE = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|^#(?:[^\n\\]|\\.)*""", re.DOTALL | re.MULTILINE)
FUNCTION = re.compile(r"^(\w[^;{}()=]*?)\b(\w+)\([^;{}]*\)\n\{\n.*?^\}", re.DOTALL | re.MULTILINE)
SYNC_CALL = re.compile(r"\b(?:fsync|fdatasync|syncfs|dir_sync_parent|mdb_env_sync)\(")


@dataclass(frozen=True)
class Mutant:
    file: str
    function: str
    line: int
    start: int  # the offsets of the expression in the file's text
    end: int
    code: str
    effect: str  # "true" or "false" replaces the expression's value; "skipped" leaves a call out
    ordinal: int = 0  # from 1, among those that would otherwise have the same key; 0 if there is no other

    @property
    def key(self) -> str:
        """Names it without its line, which changes with every edit above it."""
        return f"{self.function}: {self.code} -> {self.effect}" + (f" #{self.ordinal}" if self.ordinal else "")

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.key}"


@dataclass(frozen=True)
class Function:
    name: str
    returns_bool: bool
    start: int
    end: int


def hide_all_but_code(text: str) -> str:
    """The text with the same offsets, in which comments and directives are blanks, and literals have no punctuation."""
    return NOT_CODE.sub(lambda match: re.sub(r"[^\n]", "_" if match[0][0] in "\"'" else " ", match[0]), text)


def closing(code: str, start: int, ends: str) -> int:
    """The offset of the first of these characters that is outside all brackets which open after `start`."""
    depth = 0
    for offset in range(start, len(code)):
        if depth == 0 and code[offset] in ends:
            return offset
        depth += (code[offset] in "([{") - (code[offset] in ")]}")
    return len(code)


def operands(code: str, start: int, end: int) -> Iterator[tuple[int, int, str]]:
    """The operands of the && and || in an expression, each with the value that takes it out of the decision."""
    if closing(code, start, "?,") < end:
        return
    for operator, neutral in (("||", "false"), ("&&", "true")):
        cuts = [at for at in range(start, end) if code.startswith(operator, at) and code.count("(", start, at) == code.count(")", start, at)]
        if not cuts:
            continue
        for first, last in zip([start, *(cut + 2 for cut in cuts)], [*cuts, end], strict=True):
            part = code[first:last]
            first, last = last - len(part.lstrip()), first + len(part.rstrip())
            yield first, last, neutral
            enclosed = code[first] == "(" and closing(code, first + 1, ")") == last - 1
            yield from operands(code, first + enclosed, last - enclosed)
        return


def expressions(code: str, function: Function) -> Iterator[tuple[int, int, str]]:
    for match in re.compile(r"\bif \(").finditer(code, function.start, function.end):
        start, end = match.end(), closing(code, match.end(), ")")
        yield from ((start, end, "true"), (start, end, "false"), *operands(code, start, end))
    for match in re.compile(r"\breturn ").finditer(code, function.start, function.end):
        if function.returns_bool:
            yield from operands(code, match.end(), closing(code, match.end(), ";"))
    for match in SYNC_CALL.finditer(code, function.start, function.end):
        yield match.start(), closing(code, match.end(), ")") + 1, "skipped"


def functions_around(code: str, functions: list[Function], calls: Iterable[str]) -> list[Function]:
    """Those that make one of the calls, their callers, and the predicates that any of these ask."""

    def calls_any(function: Function, names: Iterable[str]) -> bool:
        return not set(re.findall(r"(\w+)\(", code[code.index("\n{", function.start) : function.end])).isdisjoint(names)

    direct = [function for function in functions if calls_any(function, calls)]
    found = [function for function in functions if function in direct or calls_any(function, (other.name for other in direct))]
    asked = [function for function in functions if function.returns_bool and any(calls_any(other, [function.name]) for other in found)]
    return list(dict.fromkeys(found + asked))


def with_ordinals(mutants: list[Mutant]) -> Iterator[Mutant]:
    """The first of several gets a number too, so that a key stops matching when an equal expression is added."""
    for mutant in mutants:
        starts = sorted(other.start for other in mutants if other.key == mutant.key)
        yield replace(mutant, ordinal=starts.index(mutant.start) + 1) if len(starts) > 1 else mutant


def find_mutants(file: str, text: str, calls: list[str]) -> Iterator[Mutant]:
    """Those in the functions around the calls. Without calls, those of the whole file."""
    if calls and not any(f"{call}(" in text for call in calls):
        return
    code = hide_all_but_code(text)
    functions = [Function(match[2], "bool" in match[1].split(), match.start(), match.end()) for match in FUNCTION.finditer(code)]
    for function in functions_around(code, functions, calls) if calls else functions:
        mutants = [
            Mutant(file, function.name, text.count("\n", 0, start) + 1, start, end, " ".join(text[start:end].split()), effect)
            for start, end, effect in expressions(code, function)
        ]
        yield from with_ordinals(mutants)


def with_mutants(text: str, mutants: dict[int, Mutant]) -> str:
    """The text with these mutants under their numbers, for test/lib/mutant.h. Every line keeps its number."""
    insertions = []
    for number, mutant in mutants.items():
        before, after = f"mutant_value({number}, {mutant.effect}, (", "))"
        if mutant.effect == "skipped":
            before, after = f"(mutant_skips({number}) ? 0 : ", ")"
        # At one offset, the longer expression opens first and closes last.
        size = (mutant.end - mutant.start, mutant.effect != "skipped", number)
        insertions += [(mutant.start, 1, [-part for part in size], before), (mutant.end, 0, list(size), after)]
    for offset, _, _, inserted in sorted(insertions, reverse=True):
        text = text[:offset] + inserted + text[offset:]
    return text
