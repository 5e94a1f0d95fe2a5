"""The function runner that `conclave dev` starts beside its cluster."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import os
import shlex
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from support.dev import TOOLS, Dev, dev, is_running  # noqa: F401
from support.marks import LONG
from support.node import REPOSITORY, START_SECONDS, executable, plain_environment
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


@LONG
def test_follower_region_runner_uses_the_home_regions_key(tmp_path: Path) -> None:
    def script(name: str, *arguments: str) -> None:
        environment = plain_environment(
            CONCLAVE_STATE_DIR=str(tmp_path), CONCLAVE_VENV=str(TOOLS.parent), CONCLAVE_BINARY=executable()
        )
        subprocess.run(
            [REPOSITORY / "Cluster" / name, *arguments],
            env=environment,
            stdin=subprocess.DEVNULL,
            check=True,
            timeout=170,
        )

    folders = [tmp_path / region / "runner" for region in ("us-east-1", "eu-west-1")]
    try:
        script("up", "--nodes", "1", "--region", "us-east-1", "--region", "eu-west-1")
        runners = [int((folder / "pid").read_text()) for folder in folders]
        wait_for(
            lambda: all("running functions" in (folder / "log").read_text() for folder in folders),
            START_SECONDS,
            "both runners",
        )
        keys = len({(folder / "credentials").read_text() for folder in folders})
        assert keys == 1
    finally:
        script("down")
    assert not any(map(is_running, runners))
