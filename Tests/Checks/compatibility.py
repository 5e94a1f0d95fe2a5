"""Runs the quick client tests of a release, unchanged, against the executable in CONCLAVE_BINARY.

Other arguments go to pytest, which runs in a temporary copy of the release's Tests/Clients. The exit status is pytest's.

Tests/Checks/compatibility-COMMIT.txt lists the tests that must fail, with the reasons. This file is also the pytest plugin
that reports those as passed, and fails a listed test that passes or does not exist.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
import tempfile
from collections.abc import Generator
from pathlib import Path

import pytest

REPOSITORY = Path(__file__).resolve().parents[2]
LAST_RELEASE = "5968c15"
DIFFERENCES = pytest.StashKey[dict[str, str]]()
HAS_FAILED = pytest.StashKey[bool]()


def read_differences(file: Path) -> dict[str, str]:
    """Returns the reason for each test ID. A paragraph has a reason in lines that start with #, and one ID per line."""
    differences = {}
    for paragraph in file.read_text().split("\n\n") if file.exists() else []:
        lines = [line for line in paragraph.splitlines() if line.strip()]
        reason = " ".join(line.lstrip("# ") for line in lines if line.startswith("#"))
        for test in (line for line in lines if not line.startswith("#")):
            if not reason:
                raise pytest.UsageError(f"{file.name} gives no reason for {test}")
            differences[test] = reason
    return differences


# ---------------------------------------------------------------- the plugin


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--differences", type=Path, help="the list of the tests that must fail")


def replace_unknown_curve() -> None:
    """The tests of 0.10.0 choose X25519 for its speed, which Debian 12's Python cannot select."""
    set_curve = ssl.SSLContext.set_ecdh_curve
    try:
        set_curve(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), "X25519")
    except ssl.SSLError:
        pytest.MonkeyPatch().setattr(
            ssl.SSLContext, "set_ecdh_curve", lambda self, name: set_curve(self, name.replace("X25519", "prime256v1"))
        )


def pytest_configure(config: pytest.Config) -> None:
    replace_unknown_curve()
    config.stash[DIFFERENCES] = read_differences(config.option.differences)
    files = {str(file.relative_to(config.rootpath)) for file in config.rootpath.rglob("*.py")}
    for test in config.stash[DIFFERENCES]:
        file, _, name = test.partition("::")
        if not name or file not in files:
            raise pytest.UsageError(f"{config.option.differences.name} lists {test}, which does not exist")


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
        report.longrepr = f"{collector.config.option.differences.name} lists {missing[0]}, which does not exist"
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
        report.longrepr = f"this test passes; remove it from {item.config.option.differences.name}"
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
    state = Path(os.environ.get("CONCLAVE_STATE_DIR") or REPOSITORY / ".conclave")
    links = {".venv": Path(sys.prefix), ".build/release/conclave": binary, ".conclave/previous": state / "previous"}
    for name, target in links.items():
        if target.exists():
            (tree / name).parent.mkdir(parents=True, exist_ok=True)
            (tree / name).symlink_to(target.absolute())
    # The release's ./Cluster/up would otherwise install its older packages into this checkout's virtual environment.
    shutil.copy(REPOSITORY / "Tests/Clients/requirements.txt", tree / "Tests/Clients")
    shutil.copy(__file__, tree / "Tests/Clients/compatibility.py")
    # The tests of old data and upgrades must expect this build's version and level.
    constants = "Tests/Clients/support/release.py"
    if (tree / constants).exists():
        with (tree / constants).open("a") as file:
            file.writelines(re.findall(r"^(?:VERSION|LEVEL) = .*\n", (REPOSITORY / constants).read_text(), re.M))


def run_pytest(folder: Path, arguments: list[str]) -> int:
    cleared = ("CONCLAVE_LONG", "CONCLAVE_TESTS", "CONCLAVE_STATE_DIR", "PYTHONPATH")
    environment = {name: value for name, value in os.environ.items() if name not in cleared}
    for name in ("CONCLAVE_BINARY", "CONCLAVE_RELEASES"):
        if environment.get(name):
            environment[name] = os.path.abspath(environment[name])
    # Ctrl-C reaches pytest too, which needs the tree until it has stopped its nodes.
    signal.signal(signal.SIGINT, lambda *_: None)
    command = [sys.executable, "-m", "pytest", "-p", "compatibility", *arguments]
    process = subprocess.Popen(command, cwd=folder, env=environment)
    signal.signal(signal.SIGTERM, lambda *_: process.send_signal(signal.SIGINT))
    return process.wait()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("--release", default=LAST_RELEASE, metavar="COMMIT", help="default: %(default)s")
    parser.add_argument("--about", action="append", default=[], metavar="NAME", help="only the tests about this")
    options, arguments = parser.parse_known_args()
    commit = find_commit(options.release)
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
            print(f"{options.release} has no tests about {', '.join(options.about)}.")
            return pytest.ExitCode.NO_TESTS_COLLECTED
        differences = REPOSITORY / f"Tests/Checks/compatibility-{commit[:7]}.txt"
        return run_pytest(tree / "Tests/Clients", [f"--differences={differences}", *about, *arguments])


if __name__ == "__main__":
    sys.exit(main())
