"""./Tests/run selects the right tests and reports every skipped test."""

from __future__ import annotations

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

from support import tally
from support.marks import LONG, SLICES, sample, shard_of_name
from support.node import REPOSITORY, plain_environment
from support.selection import SUBJECTS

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
        f"[pytest]\npythonpath = '{Path(__file__).parents[1]}'\naddopts = -p support.selection\nabout = kernel\n"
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


@LONG
def test_slow_tests_run_only_when_asked_for(suite: Path) -> None:
    assert run(suite) == (1, 0, 2)
    assert run(suite, "--about=kms", CONCLAVE_LONG="1") == run(suite, "test_a.py::test_slow") == (1, 0, 0)
    assert sorted(run(suite, f"--shard={number}/2", CONCLAVE_LONG="1") for number in (1, 2)) == [(0, 0, 0), (2, 0, 2)]


@LONG
@pytest.mark.parametrize("shard_by_test", [False, True])
def test_each_slow_test_runs_in_exactly_the_slice_that_the_list_names(suite: Path, shard_by_test: bool) -> None:
    def collected(*options: str) -> set[str]:
        command = [sys.executable, "-m", "pytest", "--collect-only", "-q", f"-oshard_by_test={shard_by_test}", *options]
        environment = plain_environment(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1")
        output = subprocess.run(command, cwd=suite, env=environment, capture_output=True, text=True).stdout
        return {line for line in output.splitlines() if "::" in line}

    (suite / "kms").mkdir()
    for number in range(20):
        (suite / f"kms/test_{number}.py").write_text(SUITE)
    quick = collected()
    expected = [f"--full\tSuite/{test}" for test in quick]
    for number in range(1, SLICES + 1):
        part = f"{number}/{SLICES}"
        in_ci = collected(f"--slice={part}")
        assert in_ci == quick | collected(f"--slice={part}", f"--shard={part}")
        expected += [f"--slice {part}\tSuite/{test}" for test in in_ci - quick]
    assert sorted(collected("--list")) == sorted(expected) and len(expected) == 21 * 4


@LONG
def test_the_list_has_every_test_function_of_the_repository() -> None:
    output = subprocess.check_output(
        [REPOSITORY / "Tests/run", "--list"], env=plain_environment(CONCLAVE_VENV=sys.prefix), text=True
    )
    listed = set(re.findall(r"^.+\t([\w/]+\.py)::(?:\w+::)?(\w+)", output, re.MULTILINE))
    lint = (REPOSITORY / "Tests/lint").read_text()
    assert listed >= {
        (str(file.relative_to(REPOSITORY / "Tests")), node.name)
        for file in REPOSITORY.glob("Tests/**/test_*.py")
        if str(file.relative_to(REPOSITORY)) not in lint
        for node in ast.walk(ast.parse(file.read_text()))
        if isinstance(node, ast.FunctionDef) and node.name.startswith("test_")
    }


def test_only_files_of_the_first_release_lie_outside_the_folders() -> None:
    exempt = (REPOSITORY / "Tests/Checks/lint-exempt.txt").read_text().splitlines()
    files = [file.relative_to(REPOSITORY) for file in REPOSITORY.glob("Tests/Clients/**/test_*.py")]
    folders = {*SUBJECTS, "manual", "releases", "tooling"}
    assert [file for file in files if file.parent.name not in folders and str(file) not in exempt] == []
    assert len({file.name for file in files}) == len(files)


def test_a_file_is_found_without_its_folder(suite: Path) -> None:
    (suite / "kms").mkdir()
    (suite / "test_a.py").rename(suite / "kms/test_a.py")
    assert run(suite, "-p", "xdist.plugin", "-n1", "test_a.py::test_slow", "test_a.py::test_tool") == (1, 0, 1)
    assert "    kms/test_a.py\n" in (suite / "skips").read_text()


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
    monkeypatch.syspath_prepend(REPOSITORY / "Tests/Checks")
    import promises

    rows = "".join(f"| {name} | `Suite/test_a.py::test_{name}` |\n" for name in ("quick", "slow", "gone"))
    full = "| full | | `Suite/test_a.py::test_tool`, `Suite/test_a.py::test_quick[gone]` |\n"
    files = {
        promises.PAGE: f"\n## Promises\n| promise | test |\n| --- | --- |\n{rows}| empty | |\n{full}",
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
        "--full has no Suite/test_a.py::test_quick[gone]",
    ]
    monkeypatch.setattr(promises, "LIVE_TESTS_MAX", 1)
    monkeypatch.setattr(promises, "LIVE_CASES_MAX", 2)
    two_cases = "@pytest.mark.parametrize('case', [1, 2])\ndef test_gone(case): pass\n"
    (suite / "test_a.py").write_text(SUITE + two_cases)
    assert [problem.partition(",")[0] for problem in promises.problems(tmp_path) if "limit" in problem] == [
        "the default run has 2 live tests",
        "the default run has 3 live cases",
    ]


@LONG
def test_a_new_test_does_not_join_the_default_run(suite: Path) -> None:
    (suite / "test_readme.py").write_text(SUITE + "def test_the_tutorial_works_as_printed(): pass")
    assert run(suite, "--promises") == (1, 0, 0)
    assert run(suite, "--promises", "test_a.py") == (1, 0, 2)


@LONG
def test_ci_repeats_no_default_test(suite: Path) -> None:
    (suite / "test_a.py").unlink()
    (suite / "test_readme.py").write_text("def test_the_tutorial_works_as_printed(): pass\ndef test_quick(): pass")
    own = shard_of_name("test_readme.py", SLICES)
    counts = [run(suite, "--after-default", f"--slice={number}/{SLICES}")[0] for number in (own, own % SLICES + 1)]
    assert counts == [1, 1]


@LONG
def test_after_default_keeps_slow_cases(suite: Path) -> None:
    (suite / "test_readme.py").write_text(SUITE.replace("test_slow", "test_the_tutorial_works_as_printed"))
    assert run(suite, "--after-default", "test_readme.py", CONCLAVE_LONG="1") == (2, 0, 2)
