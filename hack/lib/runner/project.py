"""The project's paths, its history, and the files of each area (test/areas.toml)."""

import subprocess
import sys
import tomllib
from functools import cache
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
BUILD = ROOT / "build"
RUN = BUILD / "test-run"  # the logs of what has failed, and the measured costs
PRODUCT = ("api/", "cmake/", "cmd/", "crd/", "deploy/", "pkg/", "ui/", "CMakeLists.txt")

RECENT_COMMITS = 30
RECENT_SECONDS = 4 * 3600


class RunError(Exception):
    """The run cannot go on. The message is for the user."""


def step(text: str) -> None:
    print(f"\033[1m==> {text}\033[0m" if sys.stdout.isatty() else f"==> {text}", flush=True)


def git(*arguments: str) -> list[str]:
    """The lines that git prints. There are none outside a repository."""
    return subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False).stdout.splitlines()


def head() -> str:
    return "".join(git("rev-parse", "--short=8", "HEAD")) or "none"


def recent_base() -> str:
    """The newest commit that is not recent. Recent are the last 30 commits, and all within four hours of the last."""
    commits = [line.split() for line in git("log", "--first-parent", "--max-count=1000", "--format=%H %ct")]
    for index, (commit, time) in enumerate(commits):
        if index >= RECENT_COMMITS and int(commits[0][1]) - int(time) > RECENT_SECONDS:
            return commit
    return commits[-1][0] if commits else "HEAD"


def changed_since(base: str) -> list[list[str]]:
    """The files that are changed but not committed, and then those of each commit after `base`, the newest first."""
    changes = [git("diff", "--name-only", "HEAD") + git("ls-files", "--others", "--exclude-standard")]
    for line in git("log", "--name-only", "--format=tformat:/", f"{base}..HEAD"):
        if line == "/":
            changes.append([])
        elif line:
            changes[-1].append(line)
    return changes


def product_files() -> list[str]:
    found = (path for part in PRODUCT for path in [ROOT / part, *(ROOT / part).rglob("*")])
    return sorted(str(path.relative_to(ROOT)) for path in found if path.is_file() and "__pycache__" not in path.parts)


@cache
def areas() -> dict[str, tuple[str, ...]]:
    """For each area, what the paths of its files begin with."""
    return {area: tuple(paths) for area, paths in tomllib.loads((ROOT / "test/areas.toml").read_text()).items()}


def areas_of(path: str) -> tuple[str, ...]:
    return tuple(area for area, prefixes in areas().items() if path.startswith(prefixes))


def read_table(path: Path, fields: int) -> list[list[str]]:
    """The rows of a file with tabs between its fields, without the comments. A missing file has none."""
    lines = path.read_text().splitlines() if path.exists() else []
    rows = [line.split("\t") for line in lines if line and not line.startswith("#")]
    for row in rows:
        if len(row) != fields:
            raise RunError(f"{path}: this line does not have {fields} fields with tabs between them: {' '.join(row)}")
    return rows


def write_table(path: Path, rows: list[list[str]]) -> None:
    """Replaces the rows, sorted, and keeps the comments at the top. An interrupted write leaves the old file."""
    comments = [line for line in path.read_text().splitlines() if line.startswith("#")] if path.exists() else []
    new = path.with_suffix(".new")
    new.write_text("".join(f"{line}\n" for line in [*comments, *map("\t".join, sorted(rows))]))
    new.replace(path)
