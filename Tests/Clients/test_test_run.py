"""./Tests/run selects the right tests and reports every skipped test."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from support import tally
from support.marks import sample
from support.node import REPOSITORY, plain_environment

pytestmark = pytest.mark.about("kernel")

SUITE = """
import pytest
def test_quick(): pass
@pytest.mark.long
@pytest.mark.about("kms")
def test_slow(): pass
def test_tool(): pytest.skip("swtpm is missing")
def test_input(): pytest.skip("on request: set CORPUS")
"""


@pytest.fixture
def suite(tmp_path: Path) -> Path:
    folder = tmp_path / "Tests/Suite"
    folder.mkdir(parents=True)
    (folder / "pytest.ini").write_text(
        f"[pytest]\npythonpath = '{Path(__file__).parent}'\naddopts = -p support.selection\nabout = kernel\n"
    )
    (folder / "test_a.py").write_text(SUITE)
    return folder


def run(suite: Path, *options: str, **variables: str) -> tuple:
    """Runs the suite, and returns the numbers of passed, failed and skipped tests."""
    environment = plain_environment(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", **variables)
    subprocess.run(
        [sys.executable, "-m", "pytest", "--junitxml=report", *options], cwd=suite, env=environment, timeout=60
    )
    return tally.main("pytest", suite / "report", suite)


def test_slow_tests_run_only_when_asked_for(suite: Path) -> None:
    assert run(suite) == (1, 0, 2)
    assert run(suite, "--about=kms", CONCLAVE_LONG="1") == run(suite, "test_a.py::test_slow") == (1, 0, 0)
    assert sorted(run(suite, f"--shard={number}/2", CONCLAVE_LONG="1") for number in (1, 2)) == [(0, 0, 0), (2, 0, 2)]


def test_a_missing_tool_is_reported_and_fails_a_strict_run(suite: Path) -> None:
    run(suite)
    assert "swtpm is missing\n    test_a.py\n" in (suite / "skips").read_text()
    assert tally.main("pytest", suite / "report", suite, "--strict") == (1, 1, 1)
    assert (suite / "failures").read_text() == "swtpm is missing\n    test_a.py\n"


def test_skipping_a_promised_test_fails_in_ci(suite: Path) -> None:
    (suite / "test_readme.py").write_text(SUITE.replace("test_tool", "test_the_readme_works_from_top_to_bottom"))
    assert [run(suite, "test_readme.py", CI=value) for value in ("", "true")] == [(1, 0, 2), (1, 1, 1)]


def test_sample_covers_every_row_and_column_but_not_every_pair() -> None:
    cases = sample([pytest.param(row, column) for row in "abcdef" for column in range(6)], lambda *traits: set(traits))
    kept = [case.values for case in cases if not case.marks]
    assert (
        len(cases) == 36 and len(kept) < 12 and {trait for values in kept for trait in values} == {*"abcdef", *range(6)}
    )


def test_lint_finds_promises_without_a_default_test(
    suite: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.syspath_prepend(REPOSITORY / "Tests")
    import promises

    rows = "".join(f"| {name} | `Suite/test_a.py::test_{name}` |\n" for name in ("quick", "slow", "gone"))
    files = {
        promises.PAGE: f"\n## Promises\n| promise | test |\n| --- | --- |\n{rows}| empty | |\n",
        "docs/run/emergencies.md": "# Emergencies\n## A fire\n",
        "Sources/Capabilities/Mail/Mail.swift": "",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True)
        (tmp_path / name).write_text(text)
    assert list(promises.problems(tmp_path)) == [
        "no row names emergencies.md#a-fire",
        "no row names `mail`",
        "the default run has no Suite/test_a.py::test_slow",
        "the default run has no Suite/test_a.py::test_gone",
        "'empty' names no test",
    ]
