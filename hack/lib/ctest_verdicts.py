"""ctest_verdicts.py JUNIT_FILE LOG_FILE: judges a run of ctest, for hack/lib/flaky.sh.

Prints a line for each test that did not simply pass, with tabs between the fields:

    final    TEST  SEED     it violated an invariant, crashed, or has a sanitizer's report; a retry proves nothing
    again    TEST  SEED     it failed in another way, or timed out
    skipped  TEST  REASON   all of it, or one case, did not run

SEED is the one that the test drew and printed as a line "seed N", or "-".
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

# Also in a test that passed: the report may be of a child process, or come before the text that the test expects.
SANITIZER_REPORT = re.compile(r"^SUMMARY: \w+Sanitizer|^\S+:\d+:\d+: runtime error: ", re.MULTILINE)
# cmocka catches a fault and goes on with the next case. The others are the last words of a child process.
VIOLATION_OR_CRASH = re.compile(r"violated: |Test failed with exception|Assertion `.*' failed|katena: fatal signal|\*\*\* .* \*\*\*: terminated")
# Only ctest's log tells a signal from an exit status.
SIGNALLED = re.compile(r"^ *\d+/\d+ Test +#\d+: (\S+) \.*(?:\*\*\*Exception|Subprocess \w+\*\*\*Exception)", re.MULTILINE)
SKIPPED_CASE = re.compile(r"^\[  SKIPPED \] (\w+)$|^SKIPPED: (.*)", re.MULTILINE)


def verdicts(test: ElementTree.Element, signalled: bool) -> Iterator[tuple[str, str]]:
    output = test.findtext("system-out", "")
    drawn = re.search(r"^seed (\d+)$", output, re.MULTILINE)
    seed = drawn[1] if drawn else "-"
    failure, skip = test.find("failure"), test.find("skipped")
    if SANITIZER_REPORT.search(output):
        yield "final", seed
    elif failure is not None:
        yield "final" if signalled or VIOLATION_OR_CRASH.search(output) else "again", seed
    elif skip is not None and not skip.get("message", "").startswith("SKIP_"):
        yield "final", seed  # its program is missing
    elif skip is not None:
        yield "skipped", output.strip().rpartition("\n")[2] or "it gave no reason"
    else:
        for reason in dict.fromkeys(case or text for case, text in SKIPPED_CASE.findall(output)):
            yield "skipped", reason


def main() -> None:
    signalled = SIGNALLED.findall(Path(sys.argv[2]).read_text(errors="replace"))
    for test in ElementTree.parse(sys.argv[1]).iter("testcase"):
        for verdict, detail in verdicts(test, test.get("name") in signalled):
            print(verdict, test.get("name"), detail, sep="\t")


if __name__ == "__main__":
    main()
