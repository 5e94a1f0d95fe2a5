"""The README's commands work as printed, and the docs mention only commands and flags that exist."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.databases import Database, PostgreSQL, running_database
from support.manual import Terminal, blocks
from support.node import REPOSITORY, executable
from support.waiting import wait_for

pytestmark = pytest.mark.about("dev", "kernel")

SECONDS = 90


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
    headings = re.findall(r"^#+ (.+)", (REPOSITORY / "README.md").read_text(), re.MULTILINE)
    printed = [block for heading in headings for block in blocks("README.md", heading)]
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
    assert r"\"password\":\"s3cret\"" in read and '"password":"s3cret"' in read
    assert "GetSecretValue" in checkout.run(audit_search)

    # The only deviation from the README: the test's PostgreSQL server listens on another port.
    assert rotate.count('"port":5432') == 1
    checkout.run(rotate.replace('"port":5432', f'"port":{database.port}'))
    wait_for(
        lambda: json.loads(checkout.run("conclave rotation show shop/app --format json"))["state"] == "idle",
        SECONDS,
        "the rotation",
        every=0.5,
    )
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


def test_docs_and_help_mention_only_existing_commands_and_flags() -> None:
    done = subprocess.run(
        [sys.executable, "-B", REPOSITORY / "Tests/commands.py", executable()],
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.returncode == 0, done.stderr
