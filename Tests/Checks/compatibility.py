"""Runs the last release's walks through its manual, unchanged, against the executable in CONCLAVE_BINARY.

These are all tests in that release's Tests/Clients/manual, which take their commands from that release's pages. Other
arguments go to pytest, which runs in a temporary copy of the release. The exit status is pytest's.

compatibility.txt lists the tests that must fail, each under its breaking change in CHANGELOG.md. This file is also the
pytest plugin that reports those as passed, and fails a listed test that passes or does not exist.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Generator
from pathlib import Path

import pytest

REPOSITORY = Path(__file__).resolve().parents[2]
LAST_RELEASE = "fd378948"
LIST = "Tests/Checks/compatibility.txt"
# This compares the release's generated pages with the executable, so any new option or reworded help would fail it.
NOT_A_WALK = "manual/test_readme.py::test_the_generated_reference_pages_are_current"
DIFFERENCES = pytest.StashKey[dict[str, str]]()
HAS_FAILED = pytest.StashKey[bool]()


def breaking_changes(changelog: str) -> list[str]:
    """Returns the bold start of each entry under "Breaking changes" of the newest release."""
    newest = changelog.partition("\n## ")[2].partition("\n## ")[0]
    entries = newest.partition("\n### Breaking changes\n")[2].partition("\n### ")[0]
    return re.findall(r"^- \*\*(.+?)\*\*", entries, re.MULTILINE)


def read_differences(checkout: Path) -> dict[str, str]:
    """Returns the breaking change of each listed test."""
    changes = breaking_changes((checkout / "CHANGELOG.md").read_text())
    differences = {}
    for paragraph in (checkout / LIST).read_text().split("\n\n"):
        lines = paragraph.strip().splitlines()
        for test in (line for line in lines if not line.startswith("#")):
            change = lines[0].removeprefix("# ")
            if change not in changes:
                raise pytest.UsageError(
                    f"{LIST} names no breaking change for {test}. "
                    "Begin its paragraph with '# ' and the bold start of an entry in CHANGELOG.md."
                )
            differences[test] = change
    return differences


# ---------------------------------------------------------------- the plugin


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--checkout", type=Path, help="the checkout that has the changelog and the list")


def pytest_configure(config: pytest.Config) -> None:
    config.stash[DIFFERENCES] = read_differences(config.option.checkout)
    files = {str(file.relative_to(config.rootpath)) for file in config.rootpath.glob("manual/*.py")}
    for test in config.stash[DIFFERENCES]:
        file, _, name = test.partition("::")
        if not name or file not in files:
            raise pytest.UsageError(f"{LIST} lists {test}, which does not exist")


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Fails a file or class that lacks a listed test. Its report has all tests, also those that are deselected later."""
    report = yield
    children = tuple(f"{child.nodeid}::" for child in report.result)
    missing = [
        test
        for test in collector.config.stash[DIFFERENCES]
        if test.startswith(f"{collector.nodeid}::") and not f"{test}::".startswith(children)
    ]
    if report.passed and missing:
        report.outcome = "failed"
        report.longrepr = f"{LIST} lists {missing[0]}, which does not exist"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Inverts the result of a listed test. An xfail mark would not do, since JUnit reports count it as skipped.

    A failed teardown stays a failure, since fixtures check there that nodes survived and leaked no value.
    """
    report = yield
    reason = item.config.stash[DIFFERENCES].get(item.nodeid)
    if reason is None or report.when == "teardown" or report.skipped:
        return report
    if report.failed:
        item.stash[HAS_FAILED] = True
        item.user_properties.append(("difference", reason))
        report.outcome = "passed"
        report.longrepr = None
    elif report.when == "call" and HAS_FAILED not in item.stash:
        report.outcome = "failed"
        report.longrepr = f"this test passes; remove it from {LIST}"
    return report


# ---------------------------------------------------------------- the runner


def find_commit(release: str) -> str:
    command = ["git", "-C", str(REPOSITORY), "rev-parse", "--verify", "--quiet", f"{release}^{{commit}}"]
    try:
        return subprocess.check_output(command, stderr=subprocess.DEVNULL, text=True).strip()
    except (FileNotFoundError, subprocess.CalledProcessError):
        sys.exit(f"The tests of {release} come from git history, which is missing here: use git and a full clone.")


def prepare_tree(commit: str, tree: Path, binary: Path) -> None:
    """Extracts the commit, and adds what its tests expect in a built checkout."""
    archive = subprocess.check_output(["git", "-C", REPOSITORY, "archive", commit])
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
    # Some tests run programs as another user.
    tree.chmod(0o755)
    for name, target in {".venv": Path(sys.prefix), ".build/release/conclave": binary}.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).symlink_to(target.absolute())
    # The release's ./Cluster/up would otherwise install its older packages into this checkout's virtual environment.
    shutil.copy(REPOSITORY / "Tests/Clients/requirements.txt", tree / "Tests/Clients")
    shutil.copy(__file__, tree / "Tests/Clients/compatibility.py")


def run_pytest(folder: Path, binary: Path, arguments: list[str]) -> int:
    cleared = ("CONCLAVE_TESTS", "CONCLAVE_STATE_DIR", "PYTHONPATH")
    environment = {name: value for name, value in os.environ.items() if name not in cleared}
    environment |= {"CONCLAVE_LONG": "1", "CONCLAVE_BINARY": str(binary.absolute())}
    # Ctrl-C reaches pytest too, which needs the tree until it has stopped its nodes.
    signal.signal(signal.SIGINT, lambda *_: None)
    command = [sys.executable, "-m", "pytest", "-p", "compatibility", *arguments]
    process = subprocess.Popen(command, cwd=folder, env=environment)
    signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    return process.wait()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--about", action="append", default=[], metavar="NAME", help="only the tests about this")
    options, arguments = parser.parse_known_args()
    commit = find_commit(LAST_RELEASE)
    binary = Path(os.environ.get("CONCLAVE_BINARY", ""))
    if not binary.is_file():
        sys.exit("Set CONCLAVE_BINARY to the executable to test.")
    with tempfile.TemporaryDirectory(prefix="conclave-release-") as folder:
        tree = Path(folder)
        prepare_tree(commit, tree, binary)
        # The release's pytest would refuse the name of a newer capability.
        known = {"kernel"} | {module.name.lower() for module in tree.glob("Sources/*/*")}
        about = [f"--about={name}" for name in options.about if name in known]
        if options.about and not about:
            print(f"{LAST_RELEASE} has no tests about {', '.join(options.about)}.")
            return pytest.ExitCode.NO_TESTS_COLLECTED
        selection = ["--override-ini=testpaths=manual", f"--deselect={NOT_A_WALK}", *about]
        return run_pytest(tree / "Tests/Clients", binary, [f"--checkout={REPOSITORY}", *selection, *arguments])


if __name__ == "__main__":
    sys.exit(main())
