"""Tests/Checks/compatibility.py runs the tests of a commit, and accepts exactly the listed failures."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from support import tally
from support.marks import LONG, long_cases
from support.node import REPOSITORY, plain_environment
from support.programs import system_program

pytestmark = [pytest.mark.about("kernel"), LONG]

SUITE = """
import os, pytest
@pytest.fixture
def broken(): assert False
def test_same(): assert not {"CONCLAVE_LONG", "CONCLAVE_TESTS"} & set(os.environ)
@pytest.mark.parametrize("case", ["a # b"])
def test_differs(case): assert False
def test_setup(broken): pass
"""
LISTED = "# A reason.\ntest_a.py::test_differs[a # b]\ntest_a.py::test_setup\n"


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    (tmp_path / "Tests/Clients").mkdir(parents=True)
    (tmp_path / "Tests/Checks").mkdir()
    shutil.copy(REPOSITORY / "Tests/Checks/compatibility.py", tmp_path / "Tests/Checks")
    for name, text in {"pytest.ini": "", "requirements.txt": "", "test_a.py": SUITE}.items():
        (tmp_path / "Tests/Clients" / name).write_text(text)
    return tmp_path


def commit_all(checkout: Path) -> str:
    git = [system_program("git", "git"), "-c", "user.name=test", "-c", "user.email=test@example.org"]
    for command in ("init -q", "add .", "commit -qm release", "rev-parse --short=7 HEAD"):
        output = subprocess.check_output([*git, *command.split()], cwd=checkout, env={}, text=True)
    return output.strip()


def run(checkout: Path, *arguments: str) -> subprocess.CompletedProcess:
    environment = plain_environment(
        PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", CONCLAVE_BINARY=sys.executable, CONCLAVE_LONG="1", CONCLAVE_TESTS="a"
    )
    command = [sys.executable, checkout / "Tests/Checks/compatibility.py", f"--junitxml={checkout}/report", *arguments]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120)


# The list, the arguments, the exit status, the numbers of passed, failed and skipped tests, and a part of the output.
CASES = {
    "listed": (LISTED, [], 0, (3, 0, 0), "3 passed"),
    "not selected": (LISTED, ["test_a.py::test_same"], 0, (1, 0, 0), "1 passed"),
    "wrong list": ("# A reason.\ntest_a.py::test_same", [], 1, (0, 3, 0), "this test passes"),
    "no such test": (LISTED + "test_a.py::test_gone", [], 2, (0, 1, 0), "does not exist"),
    "no such file": (LISTED + "test_b.py::test_gone", [], 4, (0, 0, 0), "does not exist"),
    "no reason": ("test_a.py::test_setup", [], 4, (0, 0, 0), "no reason"),
    "newer capability": (LISTED, ["--about=new"], 5, (0, 0, 0), "no tests about new"),
}
QUICK = ["listed", "wrong list"]


@pytest.mark.parametrize("case", [*QUICK, *long_cases(*(case for case in CASES if case not in QUICK))])
def test_exactly_the_listed_tests_must_fail(checkout: Path, case: str) -> None:
    listed, arguments, status, counts, message = CASES[case]
    commit = commit_all(checkout)
    (checkout / "Tests/Clients/test_a.py").unlink()
    (checkout / f"Tests/Checks/compatibility-{commit}.txt").write_text(listed)
    done = run(checkout, "--release", commit, *arguments)
    assert done.returncode == status and message in done.stdout + done.stderr
    assert tally.main("pytest", checkout / "report", checkout) == counts


@pytest.mark.parametrize("gone", ["", *long_cases("test_a.py::test_gone", "test_b.py::test_gone")])
def test_listed_tests_may_be_in_a_subfolder(checkout: Path, gone: str) -> None:
    (checkout / "Tests/Clients/kms").mkdir()
    shutil.move(checkout / "Tests/Clients/test_a.py", checkout / "Tests/Clients/kms")
    commit = commit_all(checkout)
    (checkout / f"Tests/Checks/compatibility-{commit}.txt").write_text(
        (LISTED + gone).replace("\ntest_", "\nkms/test_")
    )
    done = run(checkout, "--release", commit)
    assert (done.returncode != 0) == bool(gone)
    assert ("does not exist" if gone else "3 passed") in done.stdout + done.stderr


def test_missing_history_is_reported_in_one_line(checkout: Path) -> None:
    done = run(checkout)
    assert done.returncode == 1 and "full clone" in done.stderr and done.stderr.count("\n") == 1
