"""A pytest plugin for all suites. Reports the test files that used the most CPU time, including their nodes and
commands.
"""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Generator
from pathlib import Path

import pytest

FILES_SHOWN = 10
COUNTED = pytest.StashKey[float]()
seconds_by_file: Counter[str] = Counter()


def tree_seconds(pid: int | str) -> float:
    """The processor time of a process and its descendants, running or ended (proc(5): utime, stime, cutime
    and cstime).
    """
    try:
        ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:15]
        children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
    except OSError:
        return 0
    return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(tree_seconds, children))


def pytest_collection_finish(session: pytest.Session) -> None:
    session.stash[COUNTED] = tree_seconds(os.getpid())


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.when == "teardown":
        total = tree_seconds(os.getpid())
        # The total drops when an orphan leaves the tree.
        report.processor_seconds = max(0, total - item.session.stash[COUNTED])
        item.session.stash[COUNTED] = total
    return report


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    seconds_by_file[report.fspath] += getattr(report, "processor_seconds", 0)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if seconds_by_file:
        terminalreporter.section(f"{sum(seconds_by_file.values()):.0f} s of processor time")
    for file, seconds in seconds_by_file.most_common(FILES_SHOWN):
        terminalreporter.line(f"{seconds:6.1f} s  {file}")
