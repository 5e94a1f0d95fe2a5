"""What ./Tests/run prints, how it chooses a slice, and what .ci/run adds up."""

from __future__ import annotations

import re
import shutil
import subprocess
from pathlib import Path

import pytest

from support.marks import SLICES
from support.node import REPOSITORY, plain_environment

pytestmark = pytest.mark.about("kernel")

NOISY_PYTEST = """
for word; do case $word in --junitxml=*) report=${word#*=} ;; esac; done
echo "arguments: $*"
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
build_executables() { seq 5000; }
swift_build() { seq 5000; }
swift_quick() { seq 5000; echo "Test run with 7 tests passed after 1 seconds."; }
"""


def script(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """The real scripts, with stand-ins for the builds and the test programs."""
    root = tmp_path / "a checkout"
    for pattern in (".ci/run", "Tests/run", "*/*.sh", "Tests/*/pytest.ini", "Tests/Clients/support/tally.py"):
        for file in REPOSITORY.glob(pattern):
            copy = root / file.relative_to(REPOSITORY)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)
    script(root / "Tests/tools.sh", NOISY_BUILDS)
    script(root / ".venv/bin/python", NOISY_PYTEST)
    script(root / ".build/quick/release/conclave-sim", "seq 5000")
    return root


def run(*command: object, failures: int = 0) -> subprocess.CompletedProcess:
    environment = plain_environment(FAILURES=str(failures), CI="")
    return subprocess.run(command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


@pytest.mark.parametrize("failures", [0, 400])
def test_default_run_prints_under_200_lines_and_logs_the_rest(checkout: Path, failures: int) -> None:
    done = run(checkout / "Tests/run", failures=failures)
    lines = done.stdout.splitlines()
    assert len(lines) < 200 and lines[-1] == f"{1508 - 3 * failures} passed, {3 * failures} failed"
    assert done.returncode == bool(failures) == ("traceback 1" in done.stdout) == ("a::b1: failure" in done.stdout)
    assert "traceback 5000" in (checkout / lines[0].split()[-1] / "client-tests.log").read_text()


def test_region_simulation_fails_unless_its_seeds_ran(checkout: Path) -> None:
    assert "region simulation: 0 passed, 1 failed" in run(checkout / "Tests/run", "--simulation").stdout


def test_successive_commits_take_every_slice_and_say_how_to_repeat_it(checkout: Path) -> None:
    git = ["git", "-C", checkout, "-c", "user.name=test", "-c", "user.email=test@example.org"]
    run(*git, "init")
    numbers = []
    for _ in range(SLICES):
        run(*git, "commit", "--allow-empty", "--message=test")
        output = run(checkout / "Tests/run", "--clients", "--slice", "--", "-q").stdout
        (number,) = re.findall(r"\./Tests/run --slice (\d)", output)
        assert f"--slice={number} --shard={number}/{SLICES} " in output
        numbers.append(int(number))
    assert sorted(numbers) == list(range(1, SLICES + 1))


@pytest.mark.parametrize(
    "options", ["--slice 0", "--slice=9", "--slice 1 --slice 2", "--slice 1 --long", "--slice 1 --changed"]
)
def test_invalid_slice_is_refused(checkout: Path, options: str) -> None:
    done = run(checkout / "Tests/run", *options.split())
    assert done.returncode == 1 and re.fullmatch("run: .*slice.*\n", done.stdout)


@pytest.mark.parametrize(
    "first_run, total",
    [
        ("echo 1 passed, 0 failed", "11 passed, 0 failed"),
        ("echo 1 passed, 2 failed; exit 1", "11 passed, 2 failed"),
        ("echo 0 passed, 0 failed; exit 1", "10 passed, 1 failed"),
        ("echo no summary", "10 passed, 1 failed"),
    ],
)
def test_ci_counts_both_runs(checkout: Path, first_run: str, total: str) -> None:
    script(checkout / "Cluster/previous", "")
    script(
        checkout / "Tests/run",
        f'if [ "$1 $2" = "--full --slice" ]; then echo 10 passed, 0 failed; else {first_run}; fi',
    )
    done = run(checkout / ".ci/run")
    assert (done.stdout.splitlines()[-1], done.returncode == 0) == (total, total.endswith(" 0 failed"))


@pytest.mark.parametrize("ref_type, options", [("branch", "--full --slice --after-default"), ("tag", "--full --slice")])
def test_ci_repeats_the_default_tests_for_a_release(checkout: Path, ref_type: str, options: str) -> None:
    script(checkout / "Cluster/previous", "")
    script(checkout / "Tests/run", 'echo "$*"')
    assert options in run("env", f"GITHUB_REF_TYPE={ref_type}", checkout / ".ci/run").stdout.splitlines()


@pytest.mark.parametrize("status", [0, 1])
def test_ci_builds_the_last_release_in_a_plain_clone(checkout: Path, status: int) -> None:
    script(
        checkout / "Cluster/previous", f'[ "$*$CONCLAVE_RELEASES" = "--last --build" ] && touch built && exit {status}'
    )
    script(checkout / "Tests/run", "echo 1 passed, 0 failed")
    assert run(checkout / ".ci/run").stdout.endswith(f"\n2 passed, {status} failed\n")
    assert (checkout / "built").exists()
