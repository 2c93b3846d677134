"""The commands of ./hack/test. That script has their description, and prepares the environment."""

import argparse
import os
import signal
import sys
from fnmatch import fnmatchcase

import process
from catalog import Test, all_tests
from checks import findings, show_costs
from costs import Costs
from mutations import run_mutations
from preparation import configure_release
from project import RunError, areas, recent_base, step
from results import CURRENT, RECORDED_TIERS, UNAFFECTED, Results
from session import run_session
from tiers import ci_selection, in_tier, rotation


def known_areas(names: list[str]) -> set[str]:
    if unknown := set(names) - areas().keys():
        raise RunError(f"unknown area {', '.join(sorted(unknown))}; there are: {', '.join(areas())}")
    return set(names)


def named(tests: list[Test], patterns: list[str]) -> list[Test]:
    for pattern in patterns:
        if not any(fnmatchcase(test.name, pattern) for test in tests):
            raise RunError(f"no test has the name {pattern}; see ./hack/test --help")
    return [test for test in tests if any(fnmatchcase(test.name, pattern) for pattern in patterns)]


def select_for_ci(tests: list[Test], costs: Costs) -> list[Test]:
    selection = ci_selection(tests, costs)
    step(f"rotation {rotation()}: " + ", ".join(f"{len(group)} {reason}" for reason, group in selection.items()))
    os.environ["LINT_SINCE"] = recent_base()
    return [test for group in selection.values() for test in group]


def select(tests: list[Test], words: list[str], costs: Costs) -> list[Test]:
    if not words:
        return select_for_ci(tests, costs)
    if words[0] == "e2e":
        end_to_end = [test for test in tests if test.kind == "e2e"]
        return named(end_to_end, words[1:]) if words[1:] else in_tier(end_to_end, "full")
    if words[0] in ("full", *RECORDED_TIERS):
        wanted = known_areas(words[1:])
        return [test for test in in_tier(tests, words[0]) if not wanted or wanted.intersection(test.areas)]
    return named(tests, words)


def show_tests(tests: list[Test], costs: Costs) -> None:
    results = Results(tests)
    for test in sorted(tests, key=lambda test: test.name):
        commit, since = results.last_pass(test) if test.tier in RECORDED_TIERS else ("", "")
        line = f"{test.name:44} {test.tier:7} {costs.cpu(test.name, test.tier):6.1f} s  {','.join(test.areas):32} {commit:9} {since}"
        print(line.rstrip())


def pending(tests: list[Test], exact: bool) -> list[Test]:
    results = Results(tests)
    done = (CURRENT,) if exact else (CURRENT, UNAFFECTED)
    left = [test for test in tests if results.last_pass(test)[1] not in done]
    step(f"{len(tests) - len(left)} of {len(tests)} tests have passed already; see --list")
    return left


def run_command(arguments: argparse.Namespace) -> bool:
    words: list[str] = arguments.words
    command = words[0] if words else ""
    if command != "budgets":  # the lint runs that beside other tests, when nothing may touch the build
        configure_release()
    costs = Costs()
    by_name = all_tests(costs)
    tests = list(by_name.values())
    if command == "mutations":
        return run_mutations(tests, costs, known_areas(words[1:]), arguments.list)
    if command == "costs":
        costs.record_measured(by_name)
        return run_command(argparse.Namespace(words=["budgets"]))
    if command == "budgets":
        show_costs(tests, costs)
        found = list(findings(tests, costs))
        print(*found, sep="\n", end="\n" if found else "")
        return not found

    selected = select(tests, words, costs)
    if arguments.list:
        show_tests(selected, costs)
        return True
    if command in RECORDED_TIERS:
        selected = pending(selected, arguments.all)
    # After `./hack/test e2e NAME`, e2e/run can run any test of `full`.
    further_tools = {tool for test in select(tests, ["e2e"], costs) for tool in test.tools} if command == "e2e" else set()
    return run_session(selected, costs, further_tools)


def main() -> int:
    parser = argparse.ArgumentParser(prog="./hack/test", usage="see ./hack/test --help", add_help=False)
    parser.add_argument("words", nargs="*")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--all", action="store_true")
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    try:
        return 0 if run_command(parser.parse_intermixed_args()) else 1
    except RunError as error:
        print(f"error: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        return 130
    finally:
        process.stop_all()


sys.exit(main())
