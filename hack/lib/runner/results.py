"""Where each test of `long` and `release` last passed: the committed table test/passed.tsv.

A row has the test, the commit, and digests of the whole product, of each of the test's areas, and of the test's own file.
Digests and not the history decide what has changed since, so uncommitted changes and shallow clones need no special case.
"""

import hashlib
from collections.abc import Iterable

from catalog import Test
from project import (
    PRODUCT,
    ROOT,
    areas,
    git,
    head,
    product_files,
    read_table,
    write_table,
)

TABLE = ROOT / "test/passed.tsv"
RECORDED_TIERS = ("long", "release")
CURRENT = "passed on this code"
UNAFFECTED = "its areas are unchanged"


def digest(parts: Iterable[bytes]) -> str:
    return hashlib.sha256(b"".join(parts)).hexdigest()[:8]


def product_digests() -> dict[str, str]:
    files = {file: hashlib.sha256(file.encode() + (ROOT / file).read_bytes()).digest() for file in product_files()}
    groups = {**areas(), "product": PRODUCT}
    return {name: digest(value for file, value in files.items() if file.startswith(prefixes)) for name, prefixes in groups.items()}


def read_rows() -> dict[str, list[str]]:
    """By the names of the tests. A merge can leave two rows for one; then a failure counts."""
    return {row[0]: row for row in sorted(read_table(TABLE, 3), key=lambda row: row[2] == "failed")}


class Results:
    """Compares with, and records for, the code as it was when this was created."""

    def __init__(self, tests: Iterable[Test]) -> None:
        self.commit = head() + ("+" if git("status", "--porcelain", "--", *PRODUCT) else "")
        self.digests = product_digests()
        self.sources = {test.source: self.source_digest(test) for test in tests}
        self.rows = read_rows()

    @staticmethod
    def source_digest(test: Test) -> str:
        return digest([(ROOT / test.source).read_bytes()] if test.source else [])

    def fingerprint(self, test: Test) -> list[str]:
        return [*(f"{name}={self.digests[name]}" for name in ("product", *test.areas)), f"test={self.sources[test.source]}"]

    def last_pass(self, test: Test) -> tuple[str, str]:
        """The commit, and what has happened since."""
        if test.name not in self.rows:
            return "-", "no pass recorded"
        _, commit, recorded = self.rows[test.name]
        if recorded == "failed":
            return commit, "has failed since"
        changed = [item.partition("=")[0] for item in self.fingerprint(test) if item not in recorded.split()]
        if own := [name for name in changed if name != "product"]:
            return commit, f"changed: {', '.join(own)}"
        return commit, UNAFFECTED if changed else CURRENT

    def record(self, test: Test, passed: bool) -> None:
        """Writes the table at once, so that an interrupted run loses only the tests that were running."""
        if test.tier not in RECORDED_TIERS:
            return
        self.rows = read_rows()  # another run may have added to it
        if passed and self.source_digest(test) == self.sources[test.source]:
            self.rows[test.name] = [test.name, self.commit, " ".join(self.fingerprint(test))]
        elif not passed and test.name in self.rows:
            self.rows[test.name][2] = "failed"
        write_table(TABLE, list(self.rows.values()))
