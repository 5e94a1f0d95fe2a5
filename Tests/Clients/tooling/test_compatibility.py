"""Tests/Checks/compatibility.py runs the last release's walks, and accepts exactly the listed failures."""

from __future__ import annotations

import runpy
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support import tally
from support.marks import LONG
from support.node import REPOSITORY, plain_environment
from support.programs import system_program

pytestmark = pytest.mark.about("kernel")

SCRIPT = "Tests/Checks/compatibility.py"
COMPATIBILITY = runpy.run_path(str(REPOSITORY / SCRIPT))
WALKS = """
import os, pytest
@pytest.fixture
def broken(): assert False
def test_same(): assert os.environ["CONCLAVE_LONG"] and "CONCLAVE_TESTS" not in os.environ
@pytest.mark.parametrize("case", ["a # b"])
def test_differs(case): assert False
def test_setup(broken): pass
"""
CHANGELOG = """# Changelog

## 3.0.0

### Breaking changes

- **A break.** Do this.

### New

- **A feature.** It is new.

## 2.0.0

### Breaking changes

- **An earlier break.** Do that.
"""
FAILING = "manual/test_a.py::test_differs[a # b]\nmanual/test_a.py::test_setup\n"
LISTED = f"# A header.\n\n# A break.\n{FAILING}"


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    files = {
        "CHANGELOG.md": CHANGELOG,
        SCRIPT: (REPOSITORY / SCRIPT).read_text(),
        "Tests/Clients/pytest.ini": "",
        "Tests/Clients/requirements.txt": "",
        "Tests/Clients/manual/test_a.py": WALKS,
        "Tests/Clients/kms/test_b.py": "def test_no_walk(): assert False\n",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    return tmp_path


def release(checkout: Path) -> None:
    """Commits the checkout under the last release's name, and leaves its walks only in the history."""
    git = [system_program("git", "git"), "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for command in ("init -q", "add .", "commit -qm release", f"tag {COMPATIBILITY['LAST_RELEASE']}"):
        subprocess.run([*git, *command.split()], cwd=checkout, env={}, check=True)
    shutil.rmtree(checkout / "Tests/Clients/manual")


def run(checkout: Path, *arguments: str) -> subprocess.CompletedProcess:
    environment = plain_environment(
        PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", CONCLAVE_BINARY=sys.executable, CONCLAVE_LONG="", CONCLAVE_TESTS="a"
    )
    command = [sys.executable, checkout / SCRIPT, f"--junitxml={checkout}/report", *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120)


# The list, the arguments, the exit status, the numbers of passed, failed and skipped tests, and a part of the output.
CASES = {
    "listed": (LISTED, [], 0, (3, 0, 0), "3 passed"),
    "not selected": (LISTED, ["manual/test_a.py::test_same"], 0, (1, 0, 0), "1 passed"),
    "wrong list": ("# A break.\nmanual/test_a.py::test_same", [], 1, (0, 3, 0), "this test passes"),
    "no such test": (LISTED + "manual/test_a.py::test_gone", [], 2, (0, 1, 0), "does not exist"),
    "no walk": (LISTED + "kms/test_b.py::test_no_walk", [], 4, (0, 0, 0), "does not exist"),
    "no change": (FAILING, [], 4, (0, 0, 0), "no breaking change"),
    "no break": (f"# A feature.\n{FAILING}", [], 4, (0, 0, 0), "no breaking change"),
    "earlier break": (f"# An earlier break.\n{FAILING}", [], 4, (0, 0, 0), "no breaking change"),
    "newer capability": (LISTED, ["--about=new"], 5, (0, 0, 0), "no tests about new"),
}


@LONG
@pytest.mark.parametrize("case", CASES)
def test_exactly_the_listed_tests_must_fail(checkout: Path, case: str) -> None:
    listed, arguments, status, counts, message = CASES[case]
    release(checkout)
    (checkout / COMPATIBILITY["LIST"]).write_text(listed)
    done = run(checkout, *arguments)
    assert done.returncode == status and message in done.stdout + done.stderr
    assert tally.main("pytest", checkout / "report", checkout) == counts


@LONG
def test_missing_history_is_reported_in_one_line(checkout: Path) -> None:
    done = run(checkout)
    assert done.returncode == 1 and "full clone" in done.stderr and done.stderr.count("\n") == 1


def test_each_listed_test_has_its_entry_in_the_changelog() -> None:
    """`read_differences` refuses a test without one."""
    assert all(test.startswith("manual/") for test in COMPATIBILITY["read_differences"](REPOSITORY))
