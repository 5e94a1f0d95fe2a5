"""The function runner that `conclave dev` starts beside its cluster."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from support.dev import TOOLS, Dev, is_running
from support.marks import LONG
from support.node import REPOSITORY, START_SECONDS, executable, plain_environment
from support.sandbox import require_sandbox
from support.waiting import wait_for

pytestmark = [pytest.mark.about("dev"), pytest.mark.usefixtures("dev_ports")]


INVOKE = """
import boto3, json
trust = {"Statement": [{"Effect": "Allow", "Principal": {"Service": "lambda.amazonaws.com"}, "Action": "sts:AssumeRole"}]}
iam, functions = boto3.client("iam"), boto3.client("lambda")
role = iam.create_role(RoleName="rotation", AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
functions.create_function(FunctionName="new", Role=role, Runtime="provided.al2023", Handler="conclave.generated", Code={})
print(json.load(functions.invoke(FunctionName="new")["Payload"])["errorType"])
print(len(iam.list_access_keys(UserName="conclave-runner")["AccessKeyMetadata"]))
"""


@LONG
def test_runner_starts_and_stops_with_the_cluster(dev: Callable[..., Dev], tmp_path: Path) -> None:
    first = dev("--directory", tmp_path / "kept")
    assert first.end() == 0 and not is_running(first.runner)
    (first.environment_file.parent / "runner" / "credentials").unlink()

    second = dev("--directory", tmp_path / "kept")
    shown = second.shell("export AWS_ENDPOINT_URL_LAMBDA=nowhere", second.lines[0], f"python -c {shlex.quote(INVOKE)}")
    assert shown.split() == ["Function.InvalidEvent", "1"]
    crashed = second.runner
    os.kill(crashed, signal.SIGKILL)
    wait_for(lambda: second.runner != crashed, START_SECONDS, "the runner to be started again")


@LONG
def test_the_cluster_serves_without_its_runner(dev: Callable[..., Dev]) -> None:
    running = dev("--python", "/no/python")
    wait_for(lambda: "the runner has ended" in running.text, START_SECONDS, "the news")
    assert running.end() == 0
    assert not (dev("--no-runner").environment_file.parent / "runner").exists()


def blocked_sandbox_path(folder: Path) -> str:
    """A PATH whose bubblewrap fails as Ubuntu's does for an ordinary user."""
    (folder / "bwrap").write_text("#!/bin/sh\necho 'bwrap: setting up uid map: Permission denied' >&2; exit 1\n")
    (folder / "bwrap").chmod(0o755)
    return f"{folder}:{os.environ['PATH']}"


def test_dev_says_why_rotation_cannot_work_without_a_sandbox(dev: Callable[..., Dev], tmp_path: Path) -> None:
    running = dev(PATH=blocked_sandbox_path(tmp_path))
    assert re.search("Warning: built-in rotation .* cannot work.*uid map: Permission denied", running.text)
    assert is_running(running.runner)


@LONG
def test_up_warns_until_its_runner_has_a_sandbox(tmp_path: Path) -> None:
    def up(**variables: str) -> tuple[bool, int]:
        output = script(tmp_path / "state", "up", "--nodes", "1", **variables)
        return "cannot work" in output, int((tmp_path / "state/us-east-1/runner/pid").read_text())

    require_sandbox()
    blocked = blocked_sandbox_path(tmp_path)
    try:
        warnings, runners = zip(up(PATH=blocked), up(PATH=blocked), up(), up(PATH=blocked))
    finally:
        script(tmp_path / "state", "down")
    # The remedy reaches only a new runner, and a runner that has it is kept.
    assert warnings == (True, True, False, False) and runners[1] != runners[2] == runners[3]


@LONG
def test_tests_of_rotation_are_skipped_with_the_remedy_without_a_sandbox(tmp_path: Path) -> None:
    test = "rotation/test_database_rotation.py::test_new_password_works_and_old_ones_stop_working"
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-rs", f"--basetemp={tmp_path / 'run'}", test, "-k", "postgres-ready-made"],
        cwd=REPOSITORY / "Tests/Clients",
        env=plain_environment(PATH=blocked_sandbox_path(tmp_path), CONCLAVE_BINARY=executable(), CI=""),
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0 and re.search("SKIPPED.*uid map.*aa-exec", done.stdout), done.stdout


def script(state: Path, name: str, *arguments: str, **variables: str) -> str:
    """Runs a script of Cluster/, and returns its output."""
    environment = plain_environment(
        CONCLAVE_STATE_DIR=str(state), CONCLAVE_VENV=str(TOOLS.parent), CONCLAVE_BINARY=executable(), **variables
    )
    return subprocess.check_output(
        [REPOSITORY / "Cluster" / name, *arguments],
        env=environment,
        stdin=subprocess.DEVNULL,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=170,
    )


@LONG
def test_follower_region_runner_uses_the_home_regions_key(tmp_path: Path) -> None:
    folders = [tmp_path / region / "runner" for region in ("us-east-1", "eu-west-1")]
    try:
        script(tmp_path, "up", "--nodes", "1", "--region", "us-east-1", "--region", "eu-west-1")
        runners = [int((folder / "pid").read_text()) for folder in folders]
        wait_for(
            lambda: all("running functions" in (folder / "log").read_text() for folder in folders),
            START_SECONDS,
            "both runners",
        )
        keys = len({(folder / "credentials").read_text() for folder in folders})
        assert keys == 1
    finally:
        script(tmp_path, "down")
    assert not any(map(is_running, runners))
