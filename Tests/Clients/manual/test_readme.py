"""The README and the tutorial work as printed, and the docs agree with the executable."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.system import NotInTime
from support.databases import Database, PostgreSQL, running_database
from support.manual import Terminal, page_blocks, transcript
from support.node import REPOSITORY, executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("dev", "kernel")

SECONDS = 90
# The parts of the tutorial's output that differ between runs.
VARIABLE_OUTPUT = [
    r"\d{4}-\d\d-\d\dT[\d:]+Z( \d+/\d+)?",  # A time, and the node and number of an audit record.
    r"\b[0-9a-f]{8}[0-9a-f-]{4,}\b",  # The ID of an account, cluster, policy or version.
    r"(?<=127\.0\.0\.1:)\d+",
    r"(?<=process )\d+",
    r"(?<=after )[\d.]+(?= s)",
    r"\b(leader|follower) \d.*",  # Any node may lead.
    r"(?<=Leader: node )\d",
    r"(?<![\d.])\d+\.\d+\.\d+(?!\.?\d)",  # The release.
]
# These commands report a state that may lag, and an election or a retried call can add lines to their output.
REPORTS = ("conclave cluster status", "conclave audit search")


@pytest.fixture
def checkout(tmp_path: Path, dev_ports: None) -> Iterator[Terminal]:
    """A directory that looks like a built checkout. It has no sources and no ./Tests/run, so the commands cannot start
    a build or test run.
    """
    venv = Path(sys.executable).parent.parent
    links = {
        "Cluster": REPOSITORY / "Cluster",
        "Tests/Clients": REPOSITORY / "Tests/Clients",
        ".venv": venv,
        ".build/release/conclave": executable(),
    }
    for name, target in links.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).symlink_to(target)
    terminal = Terminal(
        tmp_path, CONCLAVE_BINARY=executable(), CONCLAVE_VENV=str(venv), CONCLAVE_STATE_DIR=str(tmp_path / ".conclave")
    )
    # The README's own commands must put `conclave` on the PATH.
    (terminal.programs / "conclave").unlink()
    try:
        yield terminal
    finally:
        terminal.run("./Cluster/down")


@pytest.fixture
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as server:
        server.add(server.login("app").with_changes(password="s3cret"))
        yield server


@pytest.mark.timeout(600)
def test_the_readme_works_from_top_to_bottom(checkout: Terminal, database: Database) -> None:
    printed = page_blocks("README.md")
    # The package and chart blocks are skipped here: Tests/Deploy and Tests/Kubernetes run them.
    start, _package, _chart, first_use, aws_clients, audit_search, rotate, application, crash, regions, stop = printed

    up, tests = start.splitlines()
    assert tests.startswith("./Tests/run ")
    next_steps = checkout.run(up, seconds=170).partition("\nNext, ")[2].partition("\n")[2]
    assert next_steps.endswith("conclave status\n")
    # Run these in a subshell, so that the README's later commands must set the variables themselves.
    assert re.search("Hello from Conclave.*something to hide", checkout.run(f"({next_steps})"), flags=re.S)
    assert checkout.run(first_use).endswith("\ns3crets3cret\n")
    read = checkout.run(aws_clients)
    assert '"SecretString": "s3cret"' in read and read.endswith("\ns3cret\n")
    assert "GetSecretValue" in checkout.run(audit_search)

    # The only deviation from the README: the test's PostgreSQL server listens on another port.
    assert rotate.count('"port":5432') == 1
    checkout.run(rotate.replace('"port":5432', f'"port":{database.port}'))
    assert not database.accepts(database.login("app").with_changes(password="s3cret"))
    assert "'app'" in checkout.run("python3 -", typed=application)

    assert "s3cret" in checkout.run(crash)

    # A replica may arrive a moment after its primary is created.
    *replicate, read = regions.splitlines()
    checkout.run("\n".join(replicate), seconds=170)
    replica = json.loads(wait_for(lambda: checkout.attempt(read).stdout, SECONDS, "the replica"))
    assert replica["SecretString"] == "s3cret" and ":eu-west-1:" in replica["ARN"]

    checkout.run(stop)
    assert not (checkout.directory / ".conclave").exists()


def stable_lines(output: str) -> list[str]:
    """Returns the non-empty lines, with single spaces and without the parts that differ between runs."""
    lines = [" ".join(line.split()) for line in output.splitlines() if line.strip()]
    return [re.sub("|".join(VARIABLE_OUTPUT), "_", line) for line in lines]


def matches(printed: str, output: str, allow_extra_lines: bool) -> bool:
    """Compares a command's output with the tutorial's, in which `...` stands for any lines, or any part of a line."""
    any_lines = r"(?:.*\n)*"
    patterns = [
        any_lines if line == "..." else ".*".join(map(re.escape, line.split("..."))) + r"\n"
        for line in stable_lines(printed)
    ]
    pattern = (any_lines if allow_extra_lines else "").join(["", *patterns, ""])
    return re.fullmatch(pattern, "".join(f"{line}\n" for line in stable_lines(output))) is not None


def check_tutorial_step(checkout: Terminal, command: str, printed: str) -> None:
    """Repeats a report until it shows what the tutorial does. Any other command runs once."""
    is_report = command.startswith(REPORTS)
    attempts = []

    def is_as_printed() -> bool:
        attempts.append(checkout.attempt(f"exec 2>&1\n{command}", seconds=170))
        return matches(printed, attempts[-1].stdout, allow_extra_lines=is_report)

    try:
        wait_for(is_as_printed, SECONDS if is_report else 0, "the printed output", every=0.5)
    except NotInTime:
        pytest.fail(f"$ {command}\n{attempts[-1].stdout}\nThe tutorial shows:\n{printed}")
    should_fail = printed.startswith("Error: ") or ": degraded." in printed
    assert (attempts[-1].returncode != 0) == should_fail, f"exit status {attempts[-1].returncode} of {command}"


@pytest.mark.timeout(600)
def test_the_tutorial_works_as_printed(checkout: Terminal) -> None:
    for command, printed in [step for block in page_blocks("docs/tutorial.md") for step in transcript(block)]:
        check_tutorial_step(checkout, command, printed)
    assert not (checkout.directory / ".conclave").exists()


def test_docs_and_help_mention_only_existing_commands_and_flags() -> None:
    done = subprocess.run(
        [sys.executable, "-B", REPOSITORY / "Tests/Checks/commands.py", executable()],
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.returncode == 0, done.stderr


def test_the_generated_reference_pages_are_current() -> None:
    done = subprocess.run(
        [sys.executable, "-B", REPOSITORY / "Tests/Checks/reference.py", "--check"], capture_output=True, text=True
    )
    assert done.returncode == 0, done.stderr
