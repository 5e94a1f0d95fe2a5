"""A pytest plugin for all suites, which selects the tests of a run: see docs/develop/testing.md."""

from __future__ import annotations

import os
import re
import zlib
from collections.abc import Generator
from pathlib import Path

import pytest

from support.marks import IS_LONG

SOURCES = Path(__file__).resolve().parents[3] / "Sources"
PROMISES = SOURCES.with_name("docs") / "develop/testing.md"
# The file and the function of each live test in the table of promises.
PROMISED = set(re.findall(r"`\w+/(\w+\.py)::(\w+)`", PROMISES.read_text().partition("\n## Promises\n")[2]))
# Valid arguments of the mark `about`: a capability, a program, or "kernel" for behaviour that all capabilities share.
SUBJECTS = {"kernel"} | {
    module.name.lower()
    for module in (*SOURCES.glob("Capabilities/[A-Z]*"), *SOURCES.glob("Programs/[A-Z]*"))
    if any(module.rglob("*.swift"))
}
# The tests of these modules are about "replicas".
SUBJECTS -= {"regionlinks", "regions", "standby"}


def shard(text: str) -> tuple[int, int]:
    number, count = map(int, text.split("/"))
    if not 1 <= number <= count:
        raise ValueError(text)
    return number, count


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--real", action="store_true", help="only the tests that are marked `real`; without this they are left out"
    )
    parser.addoption(
        "--about", action="append", choices=sorted(SUBJECTS), help="only the tests about this; can be repeated"
    )
    parser.addoption(
        "--shard", type=shard, default=(1, 1), metavar="K/N", help="only the K-th of N shards of the files"
    )
    parser.addoption("--promises", action="store_true", help="only the tests in the table of promises")
    parser.addoption(
        "--also", action="append", default=[], help="add a subject or a SUITE/FILE to --promises; can be repeated"
    )
    parser.addini("about", "what every test of this suite is about", type="args")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "about(*names): the capabilities or programs that a file tests; ./Tests/run NAME runs it"
    )
    config.addinivalue_line("markers", "long: too slow for CI; ./Tests/run NAME, --long and --all run it")
    config.addinivalue_line(
        "markers", "real: needs programs from conda-forge, or minutes beside a real one; ./Tests/run --real runs it"
    )


def subjects(test: pytest.Item) -> set[str]:
    return {*test.config.getini("about"), *(subject for mark in test.iter_markers("about") for subject in mark.args)}


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Refuses a test without a subject, since `./Tests/run NAME` would miss it."""
    found = subjects(metafunc.definition)
    if not found or not found <= SUBJECTS:
        file = metafunc.definition.path.name
        pytest.fail(
            f"{file} needs `pytestmark = pytest.mark.about(...)` with some of: {', '.join(sorted(SUBJECTS))}",
            pytrace=False,
        )


def is_promised(test: pytest.Function) -> bool:
    return (test.path.name, test.originalname) in PROMISED


def has_chosen_list(config: pytest.Config) -> bool:
    """A file or a `-k` on the command line takes the place of the table of promises."""
    return config.option.promises and not (config.option.file_or_dir or config.option.keyword)


def suite_path(file: Path) -> str:
    return f"{file.parent.name}/{file.name}"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Saves each process the seconds that it takes to import the files without a chosen test."""
    also = config.option.also
    if not has_chosen_list(config) or collection_path.is_dir() or SUBJECTS.intersection(also):
        return None
    return None if suite_path(collection_path) in also or collection_path.name in dict(PROMISED) else True


def is_selected(test: pytest.Item) -> bool:
    options = test.config.option
    number, count = options.shard
    # A test requested as FILE::TEST runs even if it is marked long.
    is_named = any(word.endswith((f"::{test.originalname}", f"::{test.name}")) for word in test.config.args)
    is_listed = is_promised(test) or not {suite_path(test.path), *subjects(test)}.isdisjoint(options.also)
    return (
        (is_listed or not has_chosen_list(test.config))
        and (IS_LONG or options.real or is_named or not test.get_closest_marker("long"))
        and bool(test.get_closest_marker("real")) == options.real
        and (not options.about or not subjects(test).isdisjoint(options.about))
        and zlib.crc32(test.path.name.encode()) % count == number - 1
    )


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
    items[:] = filter(is_selected, items)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Function) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Turns a skip into a failure in CI if the test is a promise's default test, since skips in a green job go
    unnoticed.
    """
    report = yield
    is_required = os.environ.get("CI") and not item.get_closest_marker("long")
    if report.skipped and is_required and is_promised(item):
        report.outcome = "failed"
        report.longrepr = f"CI must test this promise. {report.longrepr[2]}"
    return report


def pytest_report_header() -> str:
    return (
        "slow tests: included" if IS_LONG else "slow tests: left out; ./Tests/run NAME, --long and --all include them"
    )
