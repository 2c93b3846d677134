"""Looks for retired words in new text; see docs/internals/style.md#retired-words, whose table lists them.

Only prose is read: Markdown outside of code, comments, and string literals. Identifiers and interfaces keep their names.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
STYLE = "docs/internals/style.md"
TABLE_HEADING = "### Retired words"
# These sections explain the retired words, so they have to contain them.
EXEMPT_SECTIONS = {STYLE: TABLE_HEADING, "docs/reference/glossary.md": "## Words in code, logs and commands"}
WAIVER = "retired-words: allow"
HIDDEN = "\0"  # replaces each word that is not prose

DOUBLE_QUOTED = r'"(?:\\.|[^"\\\n])*"'
SINGLE_QUOTED = r"(?<!\w)'(?:\\.|[^'\\\n])*'"
# Comments and string literals, in languages that resemble C and in those that resemble the shell.
C_PROSE = re.compile(rf"/\*.*?\*/|//[^\n]*|{DOUBLE_QUOTED}|{SINGLE_QUOTED}", re.DOTALL)
SHELL_PROSE = re.compile(rf'""".*?"""|(?<!\S)#[^\n]*|{DOUBLE_QUOTED}|{SINGLE_QUOTED}', re.DOTALL)
C_SUFFIXES = {".c", ".h", ".cc", ".go", ".js", ".mjs", ".css", ".pml", ".json"}


def section(page: str, heading: str) -> str:
    """The part of a Markdown page from a heading to the next one of the same or a higher level."""
    level = heading.index(" ")
    match = re.search(rf"^{re.escape(heading)}\n.*?(?=^#{{1,{level}}} |\Z)", page, re.MULTILINE | re.DOTALL)
    return match[0] if match else ""


def retired_phrases(style: str) -> dict[str, str]:
    """The phrases in the third column of the table, each with the term to use instead."""
    rows = re.findall(r"^\|[^|\n]*\|([^|\n]*)\|([^|\n]*)\|$", section(style, TABLE_HEADING), re.MULTILINE)
    phrases = {phrase: instead.strip() for instead, checked in rows for phrase in re.findall(r"`([^`]+)`", checked)}
    if not phrases:
        raise ValueError(f"{STYLE} has no table of checked phrases under '{TABLE_HEADING}'")
    return phrases


def hide(text: str) -> str:
    """Keeps white space, so that lines keep their numbers and a phrase may continue on the next line."""
    return re.sub(r"\S+", HIDDEN, text)


def hide_matches(pattern: str, text: str) -> str:
    return re.sub(pattern, lambda match: hide(match[0]), text, flags=re.MULTILINE)


def markdown_prose(file: str, text: str) -> str:
    if exempt := file in EXEMPT_SECTIONS and section(text, EXEMPT_SECTIONS[file]):
        text = text.replace(exempt, hide(exempt))
    return hide_matches(r"^ *```(?s:.*?)^ *```|`[^`]*`|\]\([^)\s]*\)", text)


def source_prose(tokens: re.Pattern[str], text: str) -> str:
    parts = []
    end = 0
    for match in tokens.finditer(text):
        token = match[0]
        is_name = token[0] in "\"'" and " " not in token  # a JSON key, a reason, a path
        parts += [hide(text[end : match.start()]), hide(token) if is_name else hide_matches(r"`[^`\n]*`", token)]
        end = match.end()
    return "".join(parts) + hide(text[end:])


def prose(file: str, text: str) -> str:
    """The text with everything hidden that is not prose."""
    suffix = Path(file).suffix
    if suffix == ".md":
        return markdown_prose(file, text)
    return source_prose(C_PROSE if suffix in C_SUFFIXES else SHELL_PROSE, text)


def phrase_pattern(phrase: str) -> re.Pattern[str]:
    """Matches in lower-case text, also across a line break, unless the phrase begins an identifier or a path."""
    space = r"""(?:[ \t]+|[ \t"']*\n[ \t"'*#/]*)"""
    words = space.join(map(re.escape, phrase.lower().split()))
    return re.compile(rf"{words}(?![\w(-]|[./]\w)")


def continues_a_name(text: str, start: int) -> bool:
    """Whether this position is inside a word, an option or a path. A lookbehind would make the search much slower."""
    return bool(re.search(r"(?:[\w$-]|\w[./])\Z", text[max(start - 2, 0) : start]))


def findings(file: str, text: str, phrases: dict[str, str], is_new: Callable[[str, int], bool]) -> Iterator[str]:
    visible = prose(file, text).lower()
    lines = text.split("\n")
    for phrase, instead in phrases.items():
        for match in phrase_pattern(phrase).finditer(visible):
            if continues_a_name(visible, match.start()):
                continue
            first = visible.count("\n", 0, match.start()) + 1
            numbers = range(first, first + match[0].count("\n") + 1)
            if any(is_new(file, number) for number in numbers) and not any(WAIVER in lines[number - 1] for number in numbers):
                yield f'{file}:{first}: "{phrase}" is retired; use instead: {instead}'


def lint_words(files: Iterable[str], is_new: Callable[[str, int], bool]) -> bool:
    """Prints the findings on new lines of these files, and returns whether there are none."""
    phrases = retired_phrases((ROOT / STYLE).read_text())
    found: list[str] = []
    for file in files:
        text = (ROOT / file).read_text(errors="replace")
        if HIDDEN not in text:  # otherwise the file is binary
            found += findings(file, text, phrases, is_new)
    if found:
        print(*found, f"see {STYLE}#retired-words", sep="\n", flush=True)
    return not found
