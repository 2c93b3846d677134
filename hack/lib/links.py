"""Checks the links between Markdown pages, and the pages that code and scripts name: python3 hack/lib/links.py."""

import re
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LINK = re.compile(r"\]\(([^)\s]+)\)")
PAGE_PATTERN = r"(^|[^/[:alnum:]])docs/[a-z0-9/-]+\.md(#[a-z0-9-]+)?"


def git(*arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False).stdout.splitlines()


def prose(page: Path) -> Iterator[tuple[int, str]]:
    """The numbered lines outside of fenced code."""
    fenced = False
    for number, line in enumerate(page.read_text().splitlines(), 1):
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced:
            yield number, line


@cache
def anchors(page: Path) -> set[str]:
    """Those of the headings, as GitHub derives them."""
    seen: Counter[str] = Counter()
    found = set()
    for _, line in prose(page):
        if heading := re.match(r"#+ (.*)", line):
            anchor = re.sub(r"[^\w -]", "", heading[1].strip().lower()).replace(" ", "-")
            found.add(f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
            seen[anchor] += 1
    return found


def exists(target: Path, anchor: str) -> bool:
    return target.exists() and (not anchor or target.suffix != ".md" or anchor in anchors(target))


def broken_links() -> Iterator[str]:
    for name in git("ls-files", "--cached", "--others", "--exclude-standard", "--", "*.md"):
        page = ROOT / name
        for number, line in prose(page) if page.exists() else ():
            for link in LINK.findall(re.sub(r"`[^`]*`", "", line)):
                path, _, anchor = link.partition("#")
                if ":" not in path and not exists(page.parent / path if path else page, anchor):
                    yield f"{name}:{number}: broken link {link}"


def broken_mentions() -> Iterator[str]:
    for match in git("grep", "-I", "-n", "-o", "-E", PAGE_PATTERN, "--", ":!*.md"):
        place, _, link = match.rpartition("docs/")
        path, _, anchor = link.partition("#")
        if not exists(ROOT / "docs" / path, anchor):
            yield f"{':'.join(place.split(':')[:2])}: no such page docs/{link}"


def lint_links() -> bool:
    broken = [*broken_links(), *broken_mentions()]
    for finding in broken:
        print(finding, flush=True)
    return not broken


if __name__ == "__main__":
    sys.exit(not lint_links())
