"""The README and the tutorial work as printed, and the docs agree with the executable."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.__main__ import arguments as chaos_arguments
from support.databases import Database, PostgreSQL, running_database
from support.manual import Terminal, blocks, page_blocks
from support.node import REPOSITORY, executable
from support.sandbox import require_sandbox
from support.transcripts import Step, check, checks_transcripts, steps, unchecked_steps
from support.waiting import wait_for

pytestmark = pytest.mark.about("dev", "kernel")

SECONDS = 90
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
        server.set_password(server.administrator.with_changes(password="k33per"))
        yield server


def follow_rotation(checkout: Terminal, database: Database, start: str, rotate: str) -> None:
    """Runs the README's two blocks on rotation, with an `./app` that logs in once and prints its user."""
    app, log = checkout.directory / "app", checkout.directory / "app.log"
    app.write_text('#!/bin/sh\npsql "$DATABASE_URL" -Atc "SELECT session_user"\nexec sleep 600\n')
    app.chmod(0o755)

    def logins() -> list[str]:
        return [line for line in log.read_text().splitlines() if not line.startswith("conclave run: ")]

    # The only deviation from the README: the test's PostgreSQL server listens on another port.
    assert start.count(":5432") == 2
    start = start.replace(":5432", f":{database.port}")
    pid = checkout.run(f"{{\n{start}}} >{log.name} 2>&1\necho $!").strip()
    try:
        wait_for(lambda: "app" in logins(), SECONDS, "the first login")
        assert "Rotated dev/shop/DATABASE_URL" in checkout.run(rotate)
        wait_for(lambda: logins()[-1] != "app", SECONDS, "the login after the restart")
        assert logins()[-2:] == ["app", "app_clone"]
        first_login = database.login("app").with_changes(password="s3cret")
        assert database.accepts(first_login)
        checkout.run(rotate)
        assert not database.accepts(first_login)
    finally:
        checkout.run(f"kill {pid}")


@pytest.mark.timeout(600)
def test_the_readme_works_from_top_to_bottom(checkout: Terminal, database: Database) -> None:
    require_sandbox()
    printed = page_blocks("README.md")
    # The package and chart blocks are skipped here: Tests/Deploy and Tests/Kubernetes run them.
    start, _package, _chart, first_use, aws_clients, audit_search, *rotation, crash, regions, stop, _chaos = printed

    up, tests = start.splitlines()
    assert tests.startswith("./Tests/run ")
    next_steps = checkout.run(up, seconds=170).partition("\nNext, ")[2].partition("\n")[2]
    assert next_steps.endswith("conclave status\n")
    # Run these in a subshell, so that the README's later commands must set the variables themselves.
    assert re.search("Hello from Conclave.*something to hide", checkout.run(f"({next_steps})"), flags=re.S)
    assert checkout.run(first_use).endswith("\n2 created.\nk-4711\n")
    assert not (checkout.directory / "shop.env").exists()
    cli, python = aws_clients.splitlines()
    assert json.loads(checkout.run(cli))["SecretString"] == "k-4711"
    assert checkout.run(python) == "k-4711\n"
    audit = checkout.run(audit_search)
    assert re.search(r":user/shop .* BatchGetSecretValue +ok", audit) and re.search(
        r":root .* GetSecretValue +ok", audit
    )

    follow_rotation(checkout, database, *rotation)

    assert "k-4711" in checkout.run(crash)

    # A replica may arrive a moment after its primary is created.
    *replicate, read = regions.splitlines()
    checkout.run("\n".join(replicate), seconds=170)
    replica = json.loads(wait_for(lambda: checkout.attempt(read).stdout, SECONDS, "the replica"))
    assert replica["SecretString"] == "s3cret" and ":eu-west-1:" in replica["ARN"]

    checkout.run(stop)
    assert not (checkout.directory / ".conclave").exists()


def test_the_readmes_chaos_command_has_valid_options(monkeypatch: pytest.MonkeyPatch) -> None:
    """The run itself takes minutes, and Tests/Chaos makes it."""
    (command,) = blocks("README.md", "How it is tested")
    monkeypatch.setattr(sys, "argv", shlex.split(command))
    options = chaos_arguments()
    assert sys.argv[0] == "./Cluster/chaos" and (options.seconds, options.regions) == (120, 1)


@pytest.mark.timeout(600)
@checks_transcripts("docs/tutorial.md")
def test_the_tutorial_works_as_printed(checkout: Terminal) -> None:
    for step in steps("docs/tutorial.md"):
        status = 1 if ": degraded." in step.printed else None
        if step.command.startswith(REPORTS):
            check(checkout, step.with_extra_lines(), status, retry_seconds=SECONDS)
        else:
            check(checkout, step, status)
    assert not (checkout.directory / ".conclave").exists()


def test_every_transcript_is_checked_by_a_test() -> None:
    assert [f"{step.section}: {step.command}" for step in unchecked_steps()] == []


def test_an_undeclared_transcript_is_found(tmp_path: Path) -> None:
    files = {
        "README.md": "# A\n\n    $ one\n\n## B\n\n1. Run:\n\n       $ two\n\n```console\n$ three\n# x\n$ four\n```\n",
        "Tests/test_a.py": '@checks_transcripts("README.md#a")\ndef test_a(): ...\n',
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert [step.command for step in unchecked_steps(tmp_path)] == ["two", "three", "four"]


def test_a_test_that_skips_a_declared_step_fails() -> None:
    with pytest.raises(AssertionError, match="has not compared"):
        checks_transcripts("docs/tutorial.md")(lambda: None)()


def test_only_marked_and_variable_output_may_differ() -> None:
    step = Step("page.md#a", 0, "command", "Saved ... at 2026-01-31T12:00:00Z.\n...\n2 secrets\n")
    assert step.matches("Saved  a file at 2027-02-01T09:30:00.123Z.\none\ntwo\n2 secrets\n")
    assert not step.matches("Saved a file at 2027-02-01T09:30:00Z.\n3 secrets\n")
    assert not step.matches("Saved a file at 2027-02-01T09:30:00Z.\n2 secrets\nWarning\n")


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
