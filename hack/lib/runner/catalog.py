"""All tests, with what their headers say (docs/internals/testing.md#headers)."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path

from costs import Costs
from ctests import CTest, ctests
from project import ROOT, RunError, areas, areas_of, read_table

TIERS = ("ci", "full", "long", "release", "manual")
FAILED_SEEDS = ROOT / "test/failed-seeds.tsv"
HEADER_LINE = re.compile(r"^(?:#| \*) (Tier|Areas|Tools|Variants|Alone): (.*)", re.MULTILINE)
# In CI, a ctest that takes more CPU time than this under the sanitizers runs in the release build.
SANITIZED_SECONDS_MAX = 2.0

Header = dict[str, list[str]]


@dataclass(frozen=True)
class Test:
    name: str  # [VARIANT/]PROGRAM[@SEED]
    program: str  # the name of a ctest, of an end-to-end test, or of a script in test/scripts
    kind: str  # "ctest", "e2e" or "script"
    tier: str
    areas: tuple[str, ...] = ()
    tools: tuple[str, ...] = ()  # of hack/lib/tool
    source: str = ""  # its own file, if it has one
    preset: str = "release"
    agent: bool = False  # an agent is its node
    alone: bool = False  # no other test runs beside it
    seed: str = ""

    def variant(self, name: str, tier: str) -> "Test":
        """The same test with an agent, or in the build of another preset. It is in that tier or a later one."""
        test = replace(self, name=f"{name}/{self.name}", tier=max(self.tier, tier, key=TIERS.index))
        return replace(test, agent=True) if name == "agent" else replace(test, preset=name)


def read_header(source: str) -> Header:
    return {key: values.split(", ") for key, values in HEADER_LINE.findall((ROOT / source).read_text()[:4000])}


def from_header(program: str, kind: str, source: str, header: Header) -> Test:
    tier = ", ".join(header.get("Tier", []))
    if tier not in TIERS:
        raise RunError(f"{source or program}: its header needs a line `Tier:` with one of {', '.join(TIERS)}")
    if unknown := set(header.get("Areas", [])) - areas().keys():
        raise RunError(f"{source or program}: test/areas.toml has no area {', '.join(sorted(unknown))}")
    test_areas, tools = (tuple(dict.fromkeys(header.get(key, []))) for key in ("Areas", "Tools"))
    return Test(program, program, kind, tier, test_areas, tools, source, alone=header.get("Alone") == ["yes"])


def end_to_end_tests() -> Iterator[Test]:
    for path in sorted((ROOT / "e2e/tests").rglob("*.sh")):
        source = str(path.relative_to(ROOT))
        area, _, name = source.removeprefix("e2e/tests/").removesuffix(".sh").partition("/")
        header = read_header(source)
        if header.get("Areas", [])[:1] != [area]:
            raise RunError(f"{source}: its header needs a line `Areas:` that begins with its folder")
        header["Tools"] = ["e2e", *header.get("Tools", [])]
        test = from_header(name, "e2e", source, header)
        yield test
        for variant in header.get("Variants", []):
            if variant not in ("agent", "tsan"):
                raise RunError(f"{source}: the variants are agent and tsan, not {variant}")
            yield test.variant(variant, "long")


def scripts() -> Iterator[Test]:
    for path in sorted((ROOT / "test/scripts").rglob("*.sh")):
        source = str(path.relative_to(ROOT))
        test = from_header(source.removeprefix("test/scripts/").removesuffix(".sh"), "script", source, read_header(source))
        if test.tier in ("long", "release") and not test.areas:
            raise RunError(f"{source}: its header needs a line `Areas:`")
        yield test


def component_areas(source: str) -> list[str]:
    """The areas of the component that a unit test or a fuzz target belongs to."""
    if source.startswith("test/unit/"):
        return list(areas_of(source.replace("test/unit/", "pkg/")))
    fuzzed = re.match(r"test/fuzz/fuzz_([a-z]+)_", source)
    folders = (ROOT / "pkg").glob(f"*/{fuzzed[1]}") if fuzzed else ()
    return [area for folder in folders for area in areas_of(f"{folder.relative_to(ROOT)}/")]


def ctest_variants(name: str, ctest: CTest, costs: Costs) -> Iterator[Test]:
    """A program in C may have a header. Labels such as `long`, `area=api` and `tool=spin` say the same for the others."""
    labels = ctest.values("LABELS")
    source = "".join(str(Path(file).relative_to(ROOT)) for file in ctest.values("REQUIRED_FILES"))
    header = read_header(source) if source else {}
    header.setdefault("Tier", [max({"ci", *labels} & set(TIERS), key=TIERS.index)])
    for key, prefix in (("Areas", "area="), ("Tools", "tool=")):
        header.setdefault(key, []).extend(label.removeprefix(prefix) for label in labels if label.startswith(prefix))
    header["Areas"] += component_areas(source)
    test = from_header(name, "ctest", source, header)

    if "bls" in labels:
        yield replace(test.variant("bls", "full"), tools=(*test.tools, "blst"))
    if "DISABLED" in ctest.properties:
        return
    if "fuzz" in labels:
        yield replace(test.variant("fuzz", "long"), tools=(*test.tools, "libfuzzer"))
    if "threads" in labels:
        yield test.variant("tsan", "long" if "slow-threads" in labels else "full")
    if test.tier not in ("ci", "full") or "unsanitized" in labels or not ctest.programs("release"):
        yield test
    elif costs.cpu(f"asan/{name}", test.tier) <= SANITIZED_SECONDS_MAX:
        yield from (test.variant("asan", "ci"), replace(test, tier="full"))
    else:
        yield from (test.variant("asan", "full"), test)


def all_tests(costs: Costs) -> dict[str, Test]:
    """By their names. The release build has to be configured."""
    tests: dict[str, Test] = {}
    compiled = (test for name, ctest in ctests("release").items() for test in ctest_variants(name, ctest, costs))
    for test in (*compiled, *end_to_end_tests(), *scripts()):
        if tests.setdefault(test.name, test) is not test:
            raise RunError(f"two tests have the name {test.name}")
    for name, seed in read_table(FAILED_SEEDS, 2):
        if name not in tests:
            raise RunError(f"{FAILED_SEEDS.relative_to(ROOT)} names {name}, which is no test")
        tests[f"{name}@{seed}"] = replace(tests[name], name=f"{name}@{seed}", seed=seed)
    return tests


def keep_seed(test: Test, seed: str) -> None:
    """From now on, the test also runs with this seed."""
    row = [test.name.partition("@")[0], seed]
    if row not in read_table(FAILED_SEEDS, 2):
        with FAILED_SEEDS.open("a") as file:
            print(*row, sep="\t", file=file)
