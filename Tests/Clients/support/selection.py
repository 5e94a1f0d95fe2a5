"""A pytest plugin for all suites, which selects the tests of a run: see docs/develop/testing.md."""

from __future__ import annotations

import os
import re
from collections.abc import Generator
from pathlib import Path

import pytest

from support.marks import DEALT_FILES, IS_LONG, SLICES, shard_of_name

SOURCES = Path(__file__).resolve().parents[3] / "Sources"
PROMISES = (SOURCES.with_name("docs") / "develop/testing.md").read_text().partition("\n## Promises\n")[2]
LIVE_TEST = re.compile(r"`[\w/]+/(\w+\.py)::([^`]+)`")
# The file and the function or case of each live test in the table of promises, and in its column for the default run.
REQUIRED = set(LIVE_TEST.findall(PROMISES))
PROMISED = set(LIVE_TEST.findall(" ".join(re.findall(r"^\|.*?\|(.*?)\|", PROMISES, re.MULTILINE))))
# A test's index in its suite, with the slow tests first.
POSITION = pytest.StashKey[int]()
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
    parser.addoption("--slice", type=shard, metavar="K/N", help="add the slow tests of the K-th of N shards")
    parser.addoption("--after-default", action="store_true", help="omit the default run's tests")
    parser.addoption("--list", action="store_true", help="run nothing; print each test and the run that has it")
    parser.addoption("--promises", action="store_true", help="only the tests in the table of promises")
    parser.addini("about", "what every test of this suite is about", type="args")
    parser.addini("part", "the option of ./Tests/run for a suite that CI leaves out")
    parser.addini("shard_by_test", "deal the tests out to the shards in turn, instead of by file", type="bool")


def with_folder(argument: str, suite: Path) -> str:
    """Completes FILE or FILE::TEST if the file is in one of the suite's folders."""
    file = argument.partition("::")[0]
    if Path(file).exists() or not re.fullmatch(r"\w+\.py", file):
        return argument
    return next((f"{path.parent}/{argument}" for path in suite.glob(f"*/{file}")), argument)


def pytest_configure(config: pytest.Config) -> None:
    config.args[:] = [with_folder(argument, config.rootpath) for argument in config.args]
    config.addinivalue_line(
        "markers", "about(*names): the capabilities or programs that a file tests; ./Tests/run NAME runs it"
    )
    config.addinivalue_line("markers", "long: only its slice, ./Tests/run NAME, --long and --all run it")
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


def is_promised(test: pytest.Function, tests: set[tuple[str, str]] = PROMISED) -> bool:
    return any((test.path.name, name) in tests for name in (test.originalname, test.name))


def has_chosen_list(config: pytest.Config) -> bool:
    """A file or a `-k` on the command line takes the place of the table of promises."""
    return config.option.promises and not (config.option.file_or_dir or config.option.keyword)


def shard_of_test(test: pytest.Item, count: int) -> int:
    if test.config.getini("shard_by_test"):
        return test.stash[POSITION] % count + 1
    if (mark := test.get_closest_marker("long")) and "turn" in mark.kwargs:
        assert test.path.name in DEALT_FILES, f"add {test.path.name} to DEALT_FILES"
        return int(mark.kwargs["turn"]) % count + 1
    return shard_of_name(test.path.name, count)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Saves each process the seconds that it takes to import the files without a chosen test."""
    number, count = config.option.shard
    if collection_path.is_dir() or collection_path.name in DEALT_FILES:
        return None
    if not config.getini("shard_by_test") and shard_of_name(collection_path.name, count) != number:
        return True
    return True if has_chosen_list(config) and collection_path.name not in dict(PROMISED) else None


def is_selected(test: pytest.Item) -> bool:
    options = test.config.option
    number, count = options.shard
    # A test requested as FILE::TEST runs even if it is marked long.
    is_named = any(word.endswith((f"::{test.originalname}", f"::{test.name}")) for word in test.config.args)
    is_in_slice = options.slice and shard_of_test(test, options.slice[1]) == options.slice[0]
    may_be_long = IS_LONG or options.real or is_named or is_in_slice
    # The default run has no part with three nodes.
    follows_default = options.after_default and not getattr(options, "cluster", False)
    is_repeated = follows_default and shortest_run(test) == "default" and not is_named
    return (
        (is_promised(test) or not has_chosen_list(test.config))
        and (may_be_long or not test.get_closest_marker("long"))
        and not is_repeated
        and bool(test.get_closest_marker("real")) == options.real
        and (not options.about or not subjects(test).isdisjoint(options.about))
        and shard_of_test(test, count) == number
    )


def shortest_run(test: pytest.Item) -> str:
    """The options of ./Tests/run that run this test, or "default"."""
    is_long = test.get_closest_marker("long")
    if part := "--real" if test.get_closest_marker("real") else test.config.getini("part"):
        return f"{part} --long" if is_long else part
    if is_long:
        return f"--slice {shard_of_test(test, SLICES)}/{SLICES}"
    return "default" if is_promised(test) else "--full"


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    for position, item in enumerate(sorted(items, key=lambda item: not item.get_closest_marker("long"))):
        item.stash[POSITION] = position
    if config.option.list:
        for item in items:
            print(f"{shortest_run(item)}\t{config.rootpath.name}/{item.nodeid}")
        items.clear()
    config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
    items[:] = filter(is_selected, items)
    if config.option.slice and not config.getini("shard_by_test"):
        # A file with slow tests can take minutes. If it began last, the other processes would be idle for that time.
        slow_files = {item.path for item in items if item.get_closest_marker("long")}
        items.sort(key=lambda item: (item.path.name not in DEALT_FILES, item.path not in slow_files))


def pytest_sessionfinish(session: pytest.Session) -> None:
    if session.config.option.list and session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
        session.exitstatus = pytest.ExitCode.OK


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Function) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Turns a skip into a failure in CI if the test is a promise's quick test, since skips in a green job go
    unnoticed.
    """
    report = yield
    is_required = os.environ.get("CI") and not item.get_closest_marker("long")
    if report.skipped and is_required and is_promised(item, REQUIRED):
        report.outcome = "failed"
        report.longrepr = f"CI must test this promise. {report.longrepr[2]}"
    return report


def pytest_report_header(config: pytest.Config) -> str:
    if config.option.slice:
        return f"slow tests: slice {config.option.slice[0]} of {config.option.slice[1]}"
    return (
        "slow tests: included" if IS_LONG else "slow tests: left out; ./Tests/run NAME, --long and --all include them"
    )
