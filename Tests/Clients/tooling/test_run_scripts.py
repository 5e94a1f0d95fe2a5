"""What ./Tests/run prints, how it chooses a slice, and what .ci/run runs."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.marks import LONG, SLICES
from support.node import REPOSITORY, plain_environment

pytestmark = pytest.mark.about("kernel")

NOISY_PYTEST = """
for word; do case $word in --junitxml=*) report=${word#*=} ;; esac; done
echo "arguments: $*"
echo "$CONCLAVE_BINARY $*" | sed 's/--junitxml=[^.]*\\.[^.]*//' >>"$CALLS"
[ -n "$report" ] || exit
seq 5000
echo "=== FAILURES ==="
seq -f "traceback %g" 5000
{
    echo "<testsuite tests='500' failures='$FAILURES'>"
    seq -f "<testcase classname='a' name='b%g'><failure message='wrong'/></testcase>" "$FAILURES"
    echo "</testsuite>"
} >"$report"
"""
NOISY_BUILDS = """
need_swift() { :; }
ensure_packages() { :; }
install_tools() { :; }
build_executables() { seq 5000; echo "build $build_kind" >>"$CALLS"; }
swift_build() { seq 5000; }
swift_quick() { seq 5000; echo "${SIMULATED-Simulated 30 region seeds}"; echo "Test run with 7 tests passed after 1 seconds."; }
"""


def script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The real scripts, with stand-ins for the builds and the test programs."""
    root = tmp_path / "a checkout"
    for pattern in (".ci/run", "Tests/run", "Tests/slice", "*/*.sh", "Tests/*/pytest.ini", "Tests/*/support/tally.py"):
        for file in REPOSITORY.glob(pattern):
            copy = root / file.relative_to(REPOSITORY)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)
    script(root / "Tests/tools.sh", NOISY_BUILDS)
    script(root / ".venv/bin/python", NOISY_PYTEST)
    script(root / ".build/quick/release/conclave-sim", "seq 5000")
    script(root / "Tests/lint", 'echo lint >>"$CALLS"')
    return root


def run(*command: object, failures: int = 0, **variables: str) -> subprocess.CompletedProcess:
    defaults = {"FAILURES": str(failures), "CI": "", "GITHUB_REF_TYPE": "", "CALLS": os.devnull}
    environment = plain_environment(**{**defaults, **variables})
    return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def calls(checkout: Path, name: str, *options: str, **variables: str) -> list[str]:
    """Runs that script, and returns its builds of the executable, and its calls of lint and pytest."""
    file = checkout / "calls"
    file.write_text("")
    done = run(checkout / name, *options, CALLS=str(file), **variables)
    assert done.returncode == 0, done.stdout
    return file.read_text().splitlines()


@pytest.mark.parametrize("failures", [0, 400])
def test_default_run_prints_under_200_lines_and_logs_the_rest(checkout: Path, failures: int) -> None:
    done = run(checkout / "Tests/run", failures=failures)
    lines = done.stdout.splitlines()
    assert len(lines) < 200 and lines[-1] == f"{1508 - 3 * failures} passed, {3 * failures} failed"
    assert done.returncode == bool(failures) == ("traceback 1" in done.stdout) == ("a::b1: failure" in done.stdout)
    assert "traceback 5000" in (checkout / lines[0].split()[-1] / "client-tests.log").read_text()


def test_region_simulation_fails_unless_its_seeds_ran(checkout: Path) -> None:
    assert "region simulation: 0 passed, 1 failed" in run(checkout / "Tests/run", "--simulation", SIMULATED="").stdout


@pytest.mark.parametrize(
    "text, option, chosen",
    [
        ("# A comment.\n1\n", [], f"1/{SLICES}"),
        (f"{SLICES}\r\n", [], f"{SLICES}/{SLICES}"),
        ("1", [f"9/{SLICES}"], f"9/{SLICES}"),
        ("1", ["8"], f"8/{SLICES}"),
    ],
)
def test_slice_comes_from_its_file_or_the_option_and_can_be_repeated(
    checkout: Path, text: str, option: list, chosen: str
) -> None:
    (checkout / "Tests/slice").write_text(text)
    output = run(checkout / "Tests/run", "--clients", "--slice", *option, "--", "-q").stdout
    assert f"--slice={chosen} --shard={chosen} " in output and f"./Tests/run --slice {chosen}\n" in output


@pytest.mark.parametrize(
    "options", ["--slice 0", "--slice=13", "--slice 1/8", "--slice 1 --slice 2", "--slice 1 --long", "--slice"]
)
def test_invalid_slice_is_refused(checkout: Path, options: str) -> None:
    (checkout / "Tests/slice").write_text(f"{SLICES + 1}\n")
    done = run(checkout / "Tests/run", *options.split())
    assert done.returncode == 1 and re.fullmatch("run: .*slice.*\n", done.stdout)


@LONG
def test_ci_makes_the_calls_of_the_default_run_and_then_the_rest(checkout: Path) -> None:
    script(checkout / "Cluster/previous", "")
    default = calls(checkout, "Tests/run")
    in_ci = calls(checkout, ".ci/run")
    # Lint runs in the background.
    in_ci.remove("lint")
    rest = in_ci[len(default) :]
    assert sorted(in_ci[: len(default)]) == sorted(default)
    assert not any(call.startswith(("build", "lint")) for call in rest)
    assert len([call for call in rest if re.search(rf"--after-default --slice=\d+/{SLICES} ", call)]) == 4


@LONG
@pytest.mark.parametrize("failures", [0, 2])
def test_ci_counts_both_runs(checkout: Path, failures: int) -> None:
    script(checkout / "Cluster/previous", "")
    done = run(checkout / ".ci/run", failures=failures)
    # Seven calls of pytest, seven Swift tests, three simulations and lint.
    assert done.stdout.endswith(f"\n{7 * (500 - failures) + 11} passed, {7 * failures} failed\n")
    assert done.returncode == bool(failures)


@LONG
@pytest.mark.parametrize(
    "choice, ref_type, options, build",
    [
        ("quick", "branch", "--full --slice", "quick"),
        ("quick", "branch", "--slice 1", "quick"),
        ("quick", "branch", "--long", "quick"),
        ("quick", "branch", "rotation", "quick"),
        ("optimized", "branch", "--full", "optimized"),
        ("quick", "tag", "--full --slice", "optimized"),
        ("quick", "branch", "kernel --clients", "optimized"),
        ("quick", "branch", "--deploy", "optimized"),
        ("quick", "branch", "--kubernetes", "optimized"),
        ("quick", "branch", "--compatibility", "quick"),
    ],
)
def test_a_run_builds_and_tests_one_executable(
    checkout: Path, choice: str, ref_type: str, options: str, build: str
) -> None:
    script(checkout / "Cluster/previous", "")
    script(checkout / "Sources/Capabilities/Rotation/A.swift", "")
    (checkout / ".build/choice").write_text(f"{choice}\n")
    made = "\n".join(calls(checkout, "Tests/run", *options.split(), GITHUB_REF_TYPE=ref_type))
    assert set(re.findall(r"^build (\w+)", made, re.M)) == set(re.findall(r"/(\w+)/release/conclave ", made)) == {build}


@pytest.mark.parametrize("status", [0, 1])
def test_ci_builds_the_last_release_in_a_plain_clone(checkout: Path, status: int) -> None:
    script(checkout / "Cluster/previous", f'[ "$*$CONCLAVE_RELEASES" = "--build" ] && touch built && exit {status}')
    script(checkout / "Tests/run", "echo 1 passed, 0 failed")
    done = run(checkout / ".ci/run")
    assert done.stdout.endswith(f"\n{1 - status} passed, {status} failed\n") and done.returncode == status
    assert (checkout / "built").exists()
