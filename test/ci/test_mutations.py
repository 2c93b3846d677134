"""Which mutants ./hack/test mutations finds in C, and that each one changes the compiled program as it says."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "hack/lib/runner"))
from mutants import find_mutants, with_mutants

PROGRAM = r"""#include <stdio.h>
static int fsync_calls;
#define fsync(fd) (fsync_calls++)

static bool is_expired(int age, int limit)
{
    return limit > 0 && age > limit; /* if (a || b) in a comment */
}

static int erase(int age, int limit, int pinned)
{
    if (!is_expired(age, limit) || (pinned && puts("pinned; if (a && b)")))
        return 0;
    fsync(0);
    return 1;
}

static int unrelated(int a)
{
    if (a)
        return 1;
    return 0;
}

int main(void)
{
    printf("%d", erase(9, 5, 0));
    printf("%d", erase(1, 5, 0));
    printf("%d", erase(9, 0, 0));
    printf(" %d %d\n", fsync_calls + unrelated(0), __LINE__);
}
"""
GUARD = '!is_expired(age, limit) || (pinned && puts("pinned; if (a && b)"))'
UNMUTATED = "100 1 30"
OUTPUTS = {
    f"erase: {GUARD} -> true": "000 0 30",
    f"erase: {GUARD} -> false": "111 3 30",
    "erase: !is_expired(age, limit) -> false": "111 3 30",
    'erase: (pinned && puts("pinned; if (a && b)")) -> false': UNMUTATED,
    "erase: pinned -> true": "pinned; if (a && b)\n000 0 30",
    'erase: puts("pinned; if (a && b)") -> true': UNMUTATED,
    "erase: fsync(0) -> skipped": "100 0 30",
    "is_expired: limit > 0 -> true": "101 2 30",
    "is_expired: age > limit -> true": "110 2 30",
}
REPEATS = """static bool first(int a, int b)
{
    if (b)
        return a && b;
    if (a)
        return true;
}

static int second(int a)
{
    if (a)
        return 1;
}
"""


class Mutants(unittest.TestCase):
    def test_calls_select_their_functions_with_callers_and_predicates(self):
        self.assertEqual({mutant.key for mutant in find_mutants("a.c", PROGRAM, ["fsync"])}, OUTPUTS.keys())
        self.assertEqual(list(find_mutants("a.c", PROGRAM, ["unlink"])), [])
        self.assertIn("a.c:20: unrelated: a -> false", map(str, find_mutants("a.c", PROGRAM, [])))

    def test_equal_mutants_of_a_function_are_numbered_in_the_order_of_the_text(self):
        self.assertCountEqual(
            [(mutant.line, mutant.key) for mutant in find_mutants("a.c", REPEATS, [])],
            [
                (3, "first: b -> true #1"),
                (3, "first: b -> false"),
                (4, "first: a -> true #1"),
                (4, "first: b -> true #2"),
                (5, "first: a -> true #2"),
                (5, "first: a -> false"),
                (11, "second: a -> true"),
                (11, "second: a -> false"),
            ],
        )

    def test_each_mutant_changes_the_program_only_while_it_is_on(self):
        mutants = dict(enumerate(find_mutants("a.c", PROGRAM, ["fsync"])))
        with tempfile.TemporaryDirectory() as directory:
            program, reached = Path(directory, "program"), Path(directory, "reached")
            compiler = ["cc", "-include", ROOT / "test/lib/mutant.h", "-o", program, "-x", "c", "-"]
            subprocess.run(compiler, input=with_mutants(PROGRAM, mutants), text=True, check=True)

            def output(**variables):
                return subprocess.check_output([program], env=os.environ | variables, text=True).strip()

            reached.write_bytes(bytes(len(mutants)))
            self.assertEqual(output(MUTANTS_REACHED=str(reached)), UNMUTATED)
            self.assertEqual({mutant.key: output(MUTANT=str(number)) for number, mutant in mutants.items()}, OUTPUTS)
            self.assertEqual(list(reached.read_bytes()), [OUTPUTS[mutant.key] != UNMUTATED for mutant in mutants.values()])


if __name__ == "__main__":
    unittest.main()
