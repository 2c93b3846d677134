"""Tests the lint for retired words (hack/lib/words.py)."""

import sys
import unittest
from collections.abc import Container
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "hack/lib"))

import words

# Invented phrases, so that this file passes the lint itself.
STYLE = """# Style

### Retired words

| retired | use instead | the lint rejects |
|---|---|---|
| frob | fix | `frob`, `frobs` |
| the old quux | the previous version | `the old quux` |
| switch | reorg | |

## Other

| a | b | `other` |
"""


def lines_found(file: str, text: str, new: Container[int] = range(1000)) -> list[int]:
    found = words.findings(file, text, words.retired_phrases(STYLE), lambda _, line: line in new)
    return sorted(int(finding.split(":")[1]) for finding in found)


class Table(unittest.TestCase):
    def test_only_the_third_column_of_its_section_is_checked(self) -> None:
        self.assertEqual(words.retired_phrases(STYLE), {"frob": "fix", "frobs": "fix", "the old quux": "the previous version"})

    def test_a_missing_table_is_an_error(self) -> None:
        self.assertRaises(ValueError, words.retired_phrases, STYLE.replace("Retired", "Old"))

    def test_the_real_table_rejects_the_dialect_and_allows_ordinary_english(self) -> None:
        phrases = words.retired_phrases((words.ROOT / words.STYLE).read_text())

        def rejected(text: str) -> bool:
            return any(words.findings("a.md", text, phrases, lambda *_: True))

        for text in "Mend that.", "as the program before did", "after a chain switch":  # retired-words: allow
            self.assertTrue(rejected(text), text)
        for text in (
            "a switch statement, a system call, a user's program and the page cache",
            "the file is cut short after a power cut, so the driver is told that there is no room",
            "the kernel's neighbour table, a sealed memfd, orphan dependents, load balancing and troubleshooting",
            "we recommend the first release that supports it",
        ):
            self.assertFalse(rejected(text), text)


class Prose(unittest.TestCase):
    def test_a_finding_names_the_place_and_the_replacement(self) -> None:
        found = words.findings("a.md", "\nFrob it.", words.retired_phrases(STYLE), lambda *_: True)
        self.assertEqual(list(found), ['a.md:2: "frob" is retired; use instead: fix'])

    def test_markdown_outside_of_code_and_link_targets(self) -> None:
        self.assertEqual(lines_found("a.md", "`frob`\n```\nfrob\n```\n[a](#frob)\n[frob](a.md)\n## It frobs"), [6, 7])

    def test_comments_and_literals_of_c(self) -> None:
        text = 'int frob = \'"\';\n/* frob */\nf(frob, "frob");\nf("cannot frob %s");\n// it frobs\n/* `frob` */'
        self.assertEqual(lines_found("a.c", text), [2, 4, 5])

    def test_comments_and_literals_of_scripts(self) -> None:
        self.assertEqual(lines_found("run", "frob $# frob\nx # frob\necho 'it frobs'\n"), [2, 3])
        self.assertEqual(lines_found("a.py", 'frob = 1\n"""First.\n\nIt frobs."""'), [4])

    def test_identifiers_options_and_paths_are_not_prose(self) -> None:
        self.assertEqual(lines_found("a.c", "/* frob_all, to_frob, --frob, frob(), frob.c, pkg/frob, x.frob, frobnicate */"), [])

    def test_a_phrase_may_continue_on_the_next_line(self) -> None:
        self.assertEqual(lines_found("a.c", '/* the old\n * quux */\nf("the old "\n  "quux is");\nf("the old",\n"quux is");'), [1, 3])
        self.assertEqual(lines_found("a.sh", "# the\n# old quux"), [1])

    def test_only_new_lines_count(self) -> None:
        self.assertEqual(lines_found("a.md", "frob\nfrob\nthe old\nquux", new={2, 4}), [2, 3])

    def test_a_waiver_covers_its_line(self) -> None:
        self.assertEqual(lines_found("a.sh", "grep 'it frobs' # retired-words: allow\ngrep 'it frobs'"), [2])

    def test_only_the_section_that_explains_the_words_is_exempt(self) -> None:
        self.assertEqual(lines_found(words.STYLE, STYLE + "frob"), [14])


if __name__ == "__main__":
    unittest.main()
