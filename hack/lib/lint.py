"""Lints what changed since a release or a later commit, after a build of katena; see docs/internals/testing.md.

Of C under pkg/ and cmd/, all of a file whose code has changed has to be clean. Elsewhere findings count on the
lines that are new: what is older was written without these checks. clang-tidy does not read a file again whose text,
headers, flags and rules it has found clean.
"""

import argparse
import hashlib
import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import cache
from pathlib import Path

from links import lint_links
from members import lint_members
from words import lint_words

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build"
TOOLS = BUILD / "tools/lint/bin"
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "katena/lint"
CACHE_MAX = 20000  # results; a file each
NO_SHELL_CODE = re.compile(r'\s*(#(?! shellcheck).*|\. "\$ROOT/[\w/.-]+")?')
NO_CODE = re.compile(r"\s*(#include .*|/?\*( (?!.*NOLINT)(?!.*\*/.).*|/)?)?")
API_COMPONENTS = ["admission", "aggregator", "audit", "cluster", "context", "fairness", "http", "merge", "request", "server", "watch"]
FOR_ALL_KINDS = [*(f"{component}/**/*" for component in API_COMPONENTS), "replay/*", "controller/core/garbage*", "controller/core/namespace*"]
# Among those, the files whose whole subject are the kinds that they name.
FOR_THEIR_KINDS = [
    "admission/kubelets_scope.c",  # what a pod refers to
    "admission/limits.c",  # what a LimitRange says of pods and claims
    "http/paths/http_usage.c",  # serves metrics.k8s.io
    "merge/merge_plan.c",  # the kinds that decide about a merge's order
    "merge/replayer_account.c",  # what a token is revoked by
    "merge/replayer_conflict.c",  # writes Conflicts
    "merge/replayer_owner.c",  # the built-in owners that select their dependents
    "merge/release/release_drop.c",  # what holds a Helm release's data
    "merge/release/release_units.c",  # Helm's records
    "merge/release/release_verdict.c",  # the Events that claim a Helm release
    "merge/report/report_steps.c",  # keeps the MergeReports of an abandoned branch
    "merge/report/report_twice.c",  # pods, Jobs and Leases that ran twice
    "request/verbs_lock.c",  # the kinds that cannot be locked
]


def run(*command: str | Path) -> str:
    """What a command prints, whatever it ends with: linters that find something fail."""
    return subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, errors="replace", check=False).stdout


run_once = cache(run)


def is_code(file: str, line: str) -> bool:
    """Whether a line is more than a comment, an include, or the sourcing of a script."""
    return not (NO_SHELL_CODE if file.endswith(".sh") else NO_CODE).fullmatch(line)


class Changes:
    """The lines that are new since a commit."""

    def __init__(self, release: str) -> None:
        look = ["git", "cat-file", "-e", release + "^{commit}"]
        self.known = subprocess.run(look, cwd=ROOT, stderr=subprocess.DEVNULL, check=False).returncode == 0
        self.lines: dict[str, list[tuple[int, int]]] = {}
        self.code: set[str] = set()  # the files in which more than comments and includes has changed
        if not self.known:
            return
        file = ""
        for line in run("git", "diff", "-U0", "--find-renames", "-l0", "--no-color", "--no-ext-diff", release).splitlines():
            if line.startswith("+++ "):
                file = line[6:]
                self.lines.setdefault(file, [])
            elif match := re.match(r"@@ -\S+ \+(\d+)(?:,(\d+))? @@", line):
                first, count = int(match[1]), int(match[2] or 1)
                if count:
                    self.lines[file].append((first, first + count - 1))
            elif line.startswith(("+", "-")) and not line.startswith("--- ") and is_code(file, line[1:]):
                self.code.add(file)
        for file in run("git", "ls-files", "--others", "--exclude-standard").splitlines():
            self.lines[file] = [(1, 1 << 30)]
            self.code.add(file)

    def has(self, file: str, line: int) -> bool:
        return any(first <= line <= last for first, last in self.lines.get(file, []))

    def files(self, *patterns: str) -> list[str]:
        """Those that have new lines and match one of git's patterns."""
        listed = run("git", "ls-files", "--cached", "--others", "--exclude-standard", "--", *patterns).splitlines()
        return [file for file in listed if self.lines.get(file) and (ROOT / file).is_file()]


@cache
def digest(path: Path) -> bytes:
    return hashlib.sha256(path.read_bytes()).digest()


class Source:
    """A C file, and the command that compiles it."""

    def __init__(self, file: str, command: str, lines: list[tuple[int, int]]) -> None:
        self.file = file
        self.command = command
        self.lines = lines  # findings count there; none: everywhere

    def headers(self) -> list[Path]:
        """The preprocessor names them, since the file need not have been compiled."""
        rule = subprocess.run(re.sub(r" -o \S+ -c ", " -M ", self.command), shell=True, cwd=BUILD, stdout=subprocess.PIPE, text=True, check=True)
        return sorted(BUILD / word for word in rule.stdout.split()[1:] if word != "\\")

    def key(self, version: str) -> str:
        """Names all that a finding can come from."""
        text = json.dumps([version, self.file, self.command.replace(str(ROOT), "."), self.lines])
        sum = hashlib.sha256(text.encode())
        for path in [ROOT / ".clang-tidy", *self.headers()]:
            sum.update(digest(path))
        return sum.hexdigest()

    def tidy(self) -> str:
        """The findings; nothing when there are none."""
        command = ["clang-tidy", "--quiet", "-p", str(BUILD), self.file]
        if self.lines:
            command.append("--line-filter=" + json.dumps([{"name": self.file, "lines": self.lines}]))
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
        return "" if done.returncode == 0 else done.stdout or done.stderr


def sources(changes: Changes, everything: bool) -> Iterator[Source]:
    """The C files to look at."""
    tracked = set(run("git", "ls-files", "--cached", "--others", "--exclude-standard", "--", "*.c").splitlines())
    for entry in json.loads((BUILD / "compile_commands.json").read_text()):
        file = os.path.relpath(entry["file"], ROOT)
        if file not in tracked:
            continue  # made by the build, or seen already
        tracked.remove(file)
        if file.startswith(("pkg/", "cmd/")):
            if everything or file in changes.code:
                yield Source(file, entry["command"], [])
        elif changes.lines.get(file) and file in changes.code:
            yield Source(file, entry["command"], changes.lines[file])


def forget_oldest() -> None:
    """Another run may do the same at this moment."""
    results = []
    for entry in os.scandir(CACHE):
        try:
            results.append((entry.stat().st_mtime, entry.path))
        except FileNotFoundError:
            continue
    for _, path in sorted(results)[:-CACHE_MAX]:
        Path(path).unlink(missing_ok=True)


def judge(source: Source, result: Path) -> bool:
    """Whether a file is clean; what is found is shown at once."""
    found = source.tidy()
    if found:
        print(found, end="", flush=True)
    else:
        result.touch()
    return not found


def lint_c(changes: Changes, everything: bool) -> bool:
    version = run("clang-tidy", "--version")
    due = []
    for source in sources(changes, everything):
        result = CACHE / source.key(version)
        if result.exists():
            result.touch()
        else:
            due.append((source, result))
    print(f"clang-tidy reads {len(due)} files", file=sys.stderr)
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        clean = all(list(pool.map(lambda item: judge(*item), due)))
    forget_oldest()
    return clean


def on_new_lines(changes: Changes, output: str) -> str:
    """Those findings, as FILE:LINE:..., that stand on new lines."""
    kept = []
    for line in output.splitlines():
        match = re.match(r"([^:]+):(\d+):", line)
        if match and changes.has(os.path.relpath(ROOT / match[1], ROOT), int(match[2])):
            kept.append(line + "\n")
    return "".join(kept)


def interpreter(file: str) -> str:
    """The first line of a script; nothing for what is sourced or imported."""
    with (ROOT / file).open("rb") as opened:
        first = opened.readline(200)
    return first.decode(errors="replace").rstrip() if first.startswith(b"#!") else ""


def sourced_by(file: str, found: set[str]) -> set[str]:
    """Adds the script, and all that it may source. They are found by their base names."""
    found.add(file)
    names = set(re.findall(r"[\w-]+\.sh\b", (ROOT / file).read_text(errors="replace")))
    for other in run_once("git", "ls-files", "--cached", "--others", "--exclude-standard", "*.sh").split():
        if other.rpartition("/")[2] in names and other not in found and (ROOT / other).is_file():
            sourced_by(other, found)
    return found


def shellcheck(file: str) -> str:
    """Its findings, from the cache if nothing that it reads has changed."""
    inputs = [(name, digest(ROOT / name).hex()) for name in sorted(sourced_by(file, {".shellcheckrc"}))]
    result = CACHE / hashlib.sha256(json.dumps([run_once("shellcheck", "--version"), file, inputs]).encode()).hexdigest()
    if not result.exists():
        command = ["shellcheck", "-f", "gcc", *([] if interpreter(file) else ["-s", "bash"]), file]
        done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=False)
        if done.returncode != 1:  # that stands for findings
            done.check_returncode()
        partial = result.with_suffix(f".{os.getpid()}")
        partial.write_bytes(done.stdout)
        partial.replace(result)
    result.touch()
    return result.read_text(errors="replace")


def lint_scripts(changes: Changes) -> bool:
    files = {file: interpreter(file) for file in changes.files() if file in changes.code}
    scripts = [file for file, first in files.items() if first.endswith("sh") or (file.endswith(".sh") and not first)]
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        found = "".join(pool.map(shellcheck, scripts))
    python = [file for file, first in files.items() if file.endswith(".py") or "python" in first]
    if python:
        found += run(TOOLS / "ruff", "check", "--quiet", "--output-format", "concise", *python)
        for file in python:
            if not file.startswith(("test/", "e2e/")):
                found += run(TOOLS / "mypy", "--cache-dir", BUILD / "mypy", "--no-error-summary", "--show-column-numbers", file)
    found = on_new_lines(changes, found)
    print(found, end="", flush=True)
    return not found


def lint_format(changes: Changes, everything: bool) -> bool:
    files = [file for file in (run("git", "ls-files").splitlines() if everything else changes.lines) if file.endswith((".c", ".cc", ".h"))]
    return not files or subprocess.run(["clang-format", "--dry-run", "-Werror", *files], cwd=ROOT, check=False).returncode == 0


def lint_kinds() -> bool:
    """What the API does with one kind stands among the kind's rules (pkg/kube/kind): no code of the API asks which it has."""
    its_name = r"(?:[\w.>\[\]()-]+(?:\.|->)(?:kind|plural|singular|resource|group)|resource|plural)"
    constant = r'(?:"[A-Za-z][^"]*"|[A-Z][A-Z_]+|(?:kube_\w+|\w+_resource)\.\w+)'
    asks = re.compile(rf"\bkind_is\b|cmp\(\s*(?:{its_name},\s*{constant}|{constant},\s*{its_name})[,)]")
    files = {file for pattern in FOR_ALL_KINDS for file in ROOT.glob(f"pkg/*/{pattern}.[ch]")}
    found = ""
    for file in sorted(files - {ROOT / "pkg/apiserver" / name for name in FOR_THEIR_KINDS}):
        text = file.read_text()
        for match in asks.finditer(text):
            line = text.count("\n", 0, match.start()) + 1
            found += f"{file.relative_to(ROOT)}:{line}: {match[0]}\n"
    if found:
        print(f"{found}these ask for a kind by its name; see docs/internals/adding-a-kind.md#rules", flush=True)
    return not found


def lint_threads() -> bool:
    """Only pkg/lib/base/thread.c starts threads by itself."""
    found = run("git", "grep", "--untracked", "-nwE", "pthread_create|thrd_create", "--", "pkg", "cmd", ":!pkg/lib/base/thread.c")
    if found:
        print(f"{found}use thread_start; see docs/internals/threads.md#the-thread-module", flush=True)
    return not found


def lint_absence_checks() -> bool:
    """The exit status of a command substitution is lost in an argument, so a check for absence would pass when it fails."""
    pattern = r'check_lacks "\$\(|check_equal "\$\(.*\)" ""|check_equal "\$\(.*(wc -l|grep -c).*\)" 0$'
    found = run("git", "grep", "--untracked", "-nE", pattern, "--", "e2e")
    if found:
        print(f"{found}use check_output_lacks, check_no_output or check_no_match of e2e/lib/common.sh", flush=True)
    return not found


def built_in_roles(file: str, text: str) -> dict[str, object]:
    """The roles and bindings of a file in api/bootstrap, by a name for messages."""
    data = json.loads(text)
    if isinstance(data, list):
        return {file: data}
    return {f"{file}: {kind} {entry['name']}": entry for kind, items in data.items() if isinstance(items, list) for entry in items}


def lint_roles(release: str) -> bool:
    """A node creates the roles that are missing and changes none, so an upgraded cluster would keep the old rules."""
    found = ""
    paths = ("api/bootstrap/rbac.json", "api/bootstrap/controllers")
    for file in run("git", "diff", "--name-only", "--diff-filter=M", release, "--", *paths).split():
        now = built_in_roles(file, (ROOT / file).read_text())
        for name, before in built_in_roles(file, run("git", "show", f"{release}:{file}")).items():
            found += f"{name}\n" if now.get(name, before) != before else ""
    if found:
        print(f"{found}these were released; put new rules into a new role", flush=True)
    return not found


def main() -> None:
    parser = argparse.ArgumentParser(description="Lints what changed since a release.")
    parser.add_argument("--all", action="store_true", help="all C files under pkg/ and cmd/")
    parser.add_argument("--since", help="only what changed after this commit, if that is later than the release")
    parser.add_argument("release", help="a commit")
    arguments = parser.parse_args()
    is_later = arguments.since and run("git", "rev-list", "--max-count=1", f"{arguments.release}..{arguments.since}")
    changes = Changes(arguments.since if is_later else arguments.release)
    if not changes.known:
        print(f"{arguments.release} is not in this clone's history: all of pkg/ and cmd/ is read", file=sys.stderr)
    CACHE.mkdir(parents=True, exist_ok=True)
    everything = arguments.all or not changes.known
    clean = lint_format(changes, everything or not arguments.since)
    clean &= lint_kinds()
    clean &= lint_threads()
    clean &= lint_absence_checks()
    clean &= not changes.known or lint_roles(arguments.release)
    clean &= lint_links()
    clean &= lint_members()
    clean &= lint_words(changes.files(), changes.has)
    clean &= lint_scripts(changes)
    clean &= lint_c(changes, everything)
    sys.exit(not clean)


if __name__ == "__main__":
    main()
