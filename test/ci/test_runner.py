"""The runner of ./hack/test, run in a small project whose tests are shell commands."""

import fcntl
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# once NAME COMMAND: fails in that way at its first run, and passes afterwards.
ONCE = """echo "seed ${SEED:-42}"
[ ! -e "$1.ran" ] || exit 0
touch "$1.ran"
eval "$2"
"""
TOOL = """[ "$1" != --list ] || exec echo e2e browser rare broken
echo "$1" >>installed
case $1 in rare) echo "it could not be had" && exit 77 ;; broken) exit 1 ;; esac
"""
E2E_RUN = """echo "$1" >>ran
. e2e/tests/*/"${1#agent/}.sh"
"""


class Project(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(ROOT / "hack/lib/runner", self.root / "hack/lib/runner")
        self.write("test/areas.toml", 'pods = ["pkg/kubelet/"]\nbackup = ["pkg/backup/"]\n')
        self.write("test/mutations.toml", "subject = []\n")
        self.write(".gitignore", "/build\n/ran\n/installed\n/built\n")
        for file in ("pkg/kubelet/pod.c", "pkg/backup/backup.c", "build/CTestTestfile.cmake"):
            self.write(file, "")
        for file, text in (("hack/lib/tool", TOOL), ("hack/build", 'echo "$*" >>built'), ("e2e/run", E2E_RUN), ("build/once", ONCE)):
            self.script(file, text)
        self.git("init", "-q")
        self.commit()

    def write(self, file, text):
        (self.root / file).parent.mkdir(parents=True, exist_ok=True)
        (self.root / file).write_text(text)

    def script(self, file, text):
        self.write(file, f"#!/bin/bash\n{text}\n")
        (self.root / file).chmod(0o755)

    def e2e(self, name, tier, text="true", area="pods", header=""):
        self.write(f"e2e/tests/{area}/{name}.sh", f"# A test.\n# Tier: {tier}\n# Areas: {area}\n{header}\n{text}\n")

    def git(self, *arguments):
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", *arguments]
        return subprocess.check_output(command, cwd=self.root, text=True).strip()

    def commit(self):
        self.git("add", "-A")
        self.git("commit", "-q", "--allow-empty", "-m", "change")
        return self.git("rev-parse", "--short=8", "HEAD")

    def runner(self, *arguments, status=0, **variables):
        environment = {name: value for name, value in os.environ.items() if name not in ("SEED", "ROTATION")} | variables
        command = [sys.executable, "-B", self.root / "hack/lib/runner", *arguments]
        done = subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def take(self, file):
        """The lines that the project's scripts have added to a file since the last call."""
        path = self.root / file
        lines = path.read_text().splitlines() if path.exists() else []
        path.unlink(missing_ok=True)
        return lines


def listed(output, title):
    """The names in one list of the summary."""
    section = re.search(rf"^==> {title}.*\n((?:    .*\n)+)", output, re.MULTILINE)
    return set(re.findall(r"^    ([\w/@-]+)", section[1], re.MULTILINE)) if section else set()


class Failures(Project):
    def ctests(self, commands, properties=""):
        lines = (f"add_test([=[{name}]=] {command})\n" for name, command in commands.items())
        self.write("build/CTestTestfile.cmake", "".join(lines) + properties)

    def test_only_a_plain_failure_is_retried(self):
        leak = "void *malloc(unsigned long); int main(void) { return !malloc(9); }"
        subprocess.run(["cc", "-fsanitize=address", "-o", self.root / "build/leak", "-x", "c", "-"], input=leak, text=True, check=True)
        first_runs = {
            "shaky": "exit 1",
            "slow": "exec sleep 600",
            "violation": "echo 'seed 7, 3 nodes: violated: two blocks are final' && exit 1",
            "ignored": "echo 'violated: a row is lost'",
            "crash": "kill -SEGV $$",
            "caught": "echo '[  ERROR   ] --- Test failed with exception: Segmentation fault(11)' && exit 1",
            "fuzzed": "echo 'Test unit written to found/crash-1' && exit 1",
            "undefined": "echo 'a.c:1:2: runtime error: signed integer overflow'",
            "child": "./leak 2>/dev/null || true",
        }
        commands = {name: f'"./once" "{name}" "{command}"' for name, command in first_runs.items()}
        commands |= {"good": '"true"', "bad": '"false"', "missing": '"./missing"', "unnoticed": '"true"'}
        commands |= {"noticed": '"sh" "-c" "echo violated: on purpose; exit 1"', "in_part": '"echo" "[  SKIPPED ] test_mounts"'}
        commands |= {"left_out": '"sh" "-c" "echo needs root; exit 77"'}
        self.ctests(
            commands,
            'set_tests_properties([=[slow]=] PROPERTIES TIMEOUT "5")\n'
            'set_tests_properties([=[left_out]=] PROPERTIES SKIP_RETURN_CODE "77")\n'
            'set_tests_properties([=[noticed]=] PROPERTIES PASS_REGULAR_EXPRESSION "violated: on purpose")\n'
            'set_tests_properties([=[unnoticed]=] PROPERTIES PASS_REGULAR_EXPRESSION "violated: on purpose")\n',
        )
        self.e2e("broke", "ci", "[ -e broke.ran ] || { touch broke.ran; echo 'VIOLATED: a row is lost'; exit 1; }")
        output = self.runner(status=1)
        self.assertEqual(listed(output, "flaky"), {"shaky", "slow"})
        failed = {"bad", "missing", "unnoticed", "violation", "ignored", "crash", "caught", "fuzzed", "undefined", "child", "broke"}
        self.assertEqual(listed(output, "failed"), failed)
        self.assertIn("    in_part: test_mounts\n", output)
        self.assertIn("    left_out: needs root\n", output)
        self.assertRegex(output, r"the sanitizer's report on child\n(?s:.*)LeakSanitizer: detected memory leaks")
        self.assertTrue(output.endswith("4 passed, 11 failed, 2 skipped\n"), output)
        self.assertIn("a row is lost", (self.root / "build/test-run/broke/output").read_text())
        self.assertFalse((self.root / "build/test-run/good").exists())

    def test_a_seed_that_has_failed_is_repeated_in_later_runs(self):
        self.e2e("seeded", "ci", 'echo >>runs; seed=${SEED:-$(wc -l <runs)}; echo "seed $seed"; [ "$seed" != 1 ] || [ -e fixed ]')
        self.assertIn("seeded (seed 1)", self.runner(status=1))
        self.assertEqual(listed(self.runner(status=1), "failed"), {"seeded@1"})
        self.write("fixed", "")
        self.assertIn("2 passed", self.runner())
        self.assertEqual(self.take("test/failed-seeds.tsv"), ["seeded\t1"])

    def test_mistakes_are_refused(self):
        self.e2e("good", "ci")
        self.assertIn("no test has the name other", self.runner("good", "other", status=1))
        self.assertIn("unknown area other", self.runner("long", "other", status=1))
        self.ctests({"a": '"true"'}, 'set_tests_properties([=[a]=] PROPERTIES WILL_FAIL "ON")\n')
        self.assertIn("does not know the property WILL_FAIL", self.runner(status=1))
        self.ctests({})
        self.e2e("good", "nightly")
        self.assertIn("good.sh: its header needs a line `Tier:`", self.runner(status=1))
        self.assertEqual(self.take("ran"), [])


class Preparation(Project):
    def test_only_the_tools_and_programs_of_the_selected_tests_are_made(self):
        self.e2e("plain", "ci")
        self.e2e("page", "full", header="# Tools: browser")
        self.runner("plain")
        self.assertEqual(self.take("installed"), ["packages", "e2e"])
        self.assertEqual(self.take("built")[-1], "release --target katena")
        self.runner("e2e", "plain")
        self.assertEqual(self.take("installed"), ["packages", "browser", "e2e"])

    def test_a_test_does_not_run_without_its_tool(self):
        for tool in ("rare", "broken", "browser"):
            self.e2e(tool, "full", header=f"# Tools: {tool}")
        output = self.runner("full", status=1)
        self.assertIn("    rare: it could not be had\n", output)
        self.assertEqual(listed(output, "failed"), {"broken"})
        self.assertEqual(self.take("ran"), ["browser"])

    def test_a_failed_build_lets_a_tool_finish(self):
        self.e2e("plain", "ci")
        os.mkfifo(self.root / "begun")
        self.script("hack/build", '[ "$3" != katena ] || { echo $$ >build.pid; cat begun; exit 1; }')
        wait_for_build = 'echo >begun; tail --pid "$(<build.pid)" -s 0.05 -f /dev/null; seq 1000000 >/dev/null'
        self.script("hack/lib/tool", f'[ "$1" != e2e ] || {{ {wait_for_build}; echo "$1" >installed; }}')
        self.assertIn("build/release has failed", self.runner("plain", status=1))
        self.assertEqual(self.take("installed"), ["e2e"])

    def test_a_test_that_runs_alone_comes_after_the_others(self):
        self.e2e("first", "full", "echo first ended >>ran")
        self.e2e("alone", "full", header="# Alone: yes")
        self.write("test/costs.tsv", "alone\t1\t100\nfirst\t0.1\t1\n")
        self.runner("full")
        self.assertEqual(self.take("ran"), ["first", "first ended", "alone"])


class Leftovers(Project):
    HOLDS_LOCK = "exec 9>lock; flock 9"

    def await_end_of_holders(self):
        with (self.root / "lock").open() as lock:
            signal.alarm(60)
            fcntl.flock(lock, fcntl.LOCK_EX)
            signal.alarm(0)

    def end_with(self, number, *arguments):
        """Sends the signal once something has written to the pipe `begun`."""
        os.mkfifo(self.root / "begun")
        runner = subprocess.Popen([sys.executable, "-B", self.root / "hack/lib/runner", *arguments], stdout=subprocess.DEVNULL)
        self.addCleanup(runner.kill)
        (self.root / "begun").read_text()
        runner.send_signal(number)
        return runner.wait(60)

    def test_a_signal_during_a_build_ends_the_run(self):
        self.e2e("plain", "ci")
        self.script("hack/build", f"{self.HOLDS_LOCK}; echo >begun; sleep 100")
        self.assertEqual(self.end_with(signal.SIGTERM, "plain"), 130)
        self.await_end_of_holders()

    def test_a_test_ends_with_a_runner_that_is_killed(self):
        self.e2e("plain", "ci", f"{self.HOLDS_LOCK}; echo >begun; exec sleep 100")
        self.end_with(signal.SIGKILL, "plain")
        self.await_end_of_holders()

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_a_daemon_ends_with_its_script(self):
        self.script("test/scripts/daemon.sh", f"# Tier: ci\n{self.HOLDS_LOCK}; setsid --wait setsid --fork sleep 100")
        self.runner("daemon")
        self.await_end_of_holders()


class Tiers(Project):
    def selected(self, rotation):
        return set(re.findall(r"^(\S+) +(?:ci|full) ", self.runner("--list", ROTATION=rotation), re.MULTILINE))

    def test_ci_has_the_fixed_tests_the_changed_ones_and_a_rotating_share(self):
        others = {f"other{number}" for number in range(8)}
        for name in others:
            self.e2e(name, "full")
        self.e2e("fixed", "ci", header="# Variants: agent")
        self.e2e("long/walk", "long")
        self.e2e("page", "full", header="# Tools: browser")
        self.write("test/costs.tsv", "".join(f"{name}\t50\t60\n" for name in others) + "page\t1\t1\ntool/browser\t500\t500\n")
        self.git("add", "-A")
        self.git("commit", "-q", "--amend", "-m", "first")
        rotations = [self.selected(str(rotation)) for rotation in range(4)]
        for chosen in rotations:
            self.assertEqual((chosen - others, len(chosen & others)), ({"fixed"}, 2))
        self.assertGreater(len(set.union(*rotations) & others), 2)

        changed = min(others - rotations[0])
        self.e2e(changed, "full", "true # edited")
        self.assertEqual(self.selected("0"), rotations[0] | {changed})
        self.commit()
        self.assertEqual(self.selected("0"), rotations[0] | {changed})
        for name in others:
            self.e2e(name, "full", "true # edited again")
        self.assertEqual(len(self.selected("0") & others), 3 + 2)

    def test_recorded_costs_are_held_against_the_budgets(self):
        self.e2e("fixed", "ci")
        self.write("test/costs.tsv", "fixed\t100000\t100000\ngone\t1\t1\n")
        self.assertIn("the tier ci takes 100000 s", self.runner("budgets", status=1))
        self.runner("fixed")
        self.runner("costs")
        self.assertNotIn("gone", (self.root / "test/costs.tsv").read_text())
        self.runner("budgets")

    def test_unknown_tools_and_files_without_an_area_are_found(self):
        self.e2e("fixed", "ci", header="# Tools: other")
        self.write("pkg/new/new.c", "")
        output = self.runner("budgets", status=1)
        self.assertIn("fixed: hack/lib/tool has no tool other", output)
        self.assertIn("pkg/new/new.c is in no area", output)


class Resuming(Project):
    def setUp(self):
        super().setUp()
        self.e2e("long/pod", "long")
        self.e2e("long/restore", "long", "[ ! -e broken ]", area="backup")
        self.first = self.commit()
        self.runner("long")
        self.assertEqual(sorted(self.take("ran")), ["long/pod", "long/restore"])

    def check_list(self, pod, restore):
        lines = [" ".join(line.split()[5:]) for line in self.runner("long", "--list").splitlines()]
        self.assertEqual(lines, [pod, restore])

    def test_an_edit_repeats_only_the_tests_of_its_area(self):
        self.write("README.md", "text")
        self.check_list(f"{self.first} passed on this code", f"{self.first} passed on this code")
        self.write("pkg/backup/backup.c", "edited")
        second = self.commit()
        self.check_list(f"{self.first} its areas are unchanged", f"{self.first} changed: backup")
        self.runner("long")
        self.assertEqual(self.take("ran"), ["long/restore"])
        self.runner("long", "--all")
        self.assertEqual(self.take("ran"), ["long/pod"])
        self.e2e("long/pod", "long", "true # edited")
        self.check_list(f"{second} changed: test", f"{second} passed on this code")

    def test_a_merge_of_the_table_hides_no_failure(self):
        table = (self.root / "test/passed.tsv").read_text()
        self.write("test/passed.tsv", f"<<<<<<< HEAD\n{table}")
        self.assertIn("passed.tsv: this line does not have 3 fields", self.runner("long", status=1))
        self.write("test/passed.tsv", f"long/restore\t{self.first}\tfailed\n{table}")
        self.check_list(f"{self.first} passed on this code", f"{self.first} has failed since")

    def test_a_long_script_needs_an_area(self):
        self.script("test/scripts/stray.sh", "# Tier: long\n# Area: pods\ntrue")
        self.assertIn("stray.sh: its header needs a line `Areas:`", self.runner("long", "pods", status=1))

    def test_a_failure_a_skip_and_a_retry_are_no_pass(self):
        self.write("broken", "")
        self.runner("long/restore", status=1)
        self.check_list(f"{self.first} passed on this code", f"{self.first} has failed since")
        self.e2e("long/skips", "long", "exit 77")
        self.e2e("long/shaky", "long", "[ -e shaky.ran ] || { touch shaky.ran; exit 1; }")
        self.runner("long/skips", status=1)
        self.runner("long/shaky", status=1)
        self.take("ran")
        self.runner("long", "pods", status=1)
        self.assertEqual(sorted(self.take("ran")), ["long/shaky", "long/skips"])

    def test_a_pass_belongs_to_the_code_that_was_built(self):
        self.e2e("long/pod", "long", "echo >>pkg/kubelet/pod.c")
        self.runner("long")
        self.check_list(f"{self.first} changed: pods", f"{self.first} its areas are unchanged")
        self.script("hack/build", "echo >>pkg/kubelet/pod.c")
        self.assertIn("the code has changed during the build", self.runner("long", status=1))


if __name__ == "__main__":
    unittest.main()
