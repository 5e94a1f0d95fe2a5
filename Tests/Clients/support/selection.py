"""A pytest plugin for all suites, which selects the tests of a run: see docs/develop/testing.md."""

from __future__ import annotations

import os
import zlib
from collections.abc import Generator
from pathlib import Path

import pytest

from support.marks import IS_LONG

SOURCES = Path(__file__).resolve().parents[3] / "Sources"
PROMISES = SOURCES.with_name("docs") / "develop/testing.md"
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
    parser.addini("about", "what every test of this suite is about", type="args")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "about(*names): the capabilities or programs that a file tests; ./Tests/run NAME runs it"
    )
    config.addinivalue_line("markers", "long: too slow for the default run; ./Tests/run NAME, --long and --all run it")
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


def is_selected(test: pytest.Item) -> bool:
    options = test.config.option
    number, count = options.shard
    # A test requested as FILE::TEST runs even if it is marked long.
    is_named = any(word.endswith((f"::{test.originalname}", f"::{test.name}")) for word in test.config.args)
    return (
        (IS_LONG or options.real or is_named or not test.get_closest_marker("long"))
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
    if report.skipped and is_required and f"/{item.path.name}::{item.originalname}`" in PROMISES.read_text():
        report.outcome = "failed"
        report.longrepr = f"CI must test this promise. {report.longrepr[2]}"
    return report


def pytest_report_header() -> str:
    return (
        "slow tests: included" if IS_LONG else "slow tests: left out; ./Tests/run NAME, --long and --all include them"
    )
