"""`conclave dev`, as used by somebody who has just installed the program."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import signal
import socket
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from support.dev import Dev, is_running
from support.marks import LONG
from support.node import START_SECONDS, STOP_SECONDS, executable, plain_environment
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = [pytest.mark.about("dev"), pytest.mark.usefixtures("dev_ports")]


def test_printed_commands_create_and_read_a_first_secret(dev: Callable[..., Dev], tmp_path: Path) -> None:
    unused = str(tmp_path / "unused")
    running = dev(CONCLAVE_SNAPSHOT_DIRECTORY=unused, CONCLAVE_DATA_DIR=unused, CONCLAVE_LOG_LEVEL="info")
    assert re.findall(r"ignores (\w+)", running.text) == ["CONCLAVE_SNAPSHOT_DIRECTORY"]
    assert "Hello from Conclave" in running.shell(*running.lines)
    # An AWS CLI without support for AWS_ENDPOINT_URL would send the secret to AWS.
    assert all(line.startswith("conclave with aws ") for line in running.lines if "secretsmanager" in line)
    key = re.search(r"AWS_SECRET_ACCESS_KEY=(.*)", running.environment_file.read_text())
    assert key and key.group(1) not in running.text
    assert running.environment_file.stat().st_mode & 0o777 == 0o600
    boto3 = "import boto3; print(boto3.client('secretsmanager').get_secret_value(SecretId='my/first')['SecretString'])"
    assert running.shell(running.lines[0], f'python -c "{boto3}"') == "something to hide\n"
    services = ("SECRETS_MANAGER", "SSM", "KMS", "IAM", "STS", "LAMBDA", "CLOUDTRAIL", "SIGNIN")
    stale = (*(f"AWS_ENDPOINT_URL_{service}" for service in services), "AWS_DEFAULT_PROFILE")
    assert (
        running.shell(
            *(f"export {name}=old" for name in stale), running.lines[0], *(f'printf %s "${name}"' for name in stale)
        )
        == ""
    )
    # Conclave's own commands find the node, too.
    root = re.search(r"AWS_ACCESS_KEY_ID=(.*)", running.environment_file.read_text())
    assert root and root.group(1) in running.shell(
        running.lines[0], f"{shlex.quote(str(executable()))} operator account list"
    )

    node = running.pid()
    assert running.end() == 0
    assert not is_running(node)
    assert [path.name for path in running.scratch.iterdir() if path.name != ".aws"] == ["shown"]


@LONG
def test_concurrent_clusters_choose_different_ports(tmp_path: Path, request: pytest.FixtureRequest) -> None:
    def start(name: str) -> str:
        (tmp_path / name).mkdir()
        running = Dev(tmp_path / name, "--no-runner")
        request.addfinalizer(running.end)
        return (running.environment_file.parent / "node-1" / "listen").read_text()

    with ThreadPoolExecutor() as pool:
        assert len(set(pool.map(start, "abc"))) == 3


@LONG
def test_directory_can_be_reused_after_a_crash(dev: Callable[..., Dev], tmp_path: Path) -> None:
    directory = tmp_path / "it's mine"
    first = dev("--directory", directory, "--nodes", "3")
    first.shell(*first.lines)
    before = first.environment_file.read_text()
    nodes = [first.pid(number) for number in (1, 2, 3)] + [first.runner]
    assert "stop it first" in refusal(conclave("dev", "--directory", directory))

    # The nodes exit even if `conclave dev` crashes.
    assert first.end(signal.SIGKILL) == -signal.SIGKILL
    wait_for(lambda: not any(map(is_running, nodes)), STOP_SECONDS, "the end of the nodes")

    # Occupy the first node's API port and peer port.
    taken = [occupy_port(first, 1, "listen"), occupy_port(first, 1, "peer-listen")]
    second = dev("--directory", directory)
    for server in taken:
        server.close()
    after = second.environment_file.read_text()
    assert after != before and after.splitlines()[-2:] == before.splitlines()[-2:], (
        "the port is another, and the key the same"
    )
    assert after.count("https://") == before.count("https://") == 4
    assert "something to hide" in second.shell(
        second.lines[0], "aws secretsmanager get-secret-value --secret-id my/first"
    )
    assert second.end(signal.SIGHUP) == 0
    assert (directory / "us-east-1" / "node-3" / "data" / "keyring").exists()


@LONG
def test_git_takes_no_file_of_a_cluster_and_ignored_options_are_refused(
    dev: Callable[..., Dev], tmp_path: Path
) -> None:
    checkout = tmp_path / "checkout"
    subprocess.run(["git", "init", "--quiet", checkout], check=True)
    arguments = ("--directory", checkout / "cluster", "--no-runner")
    assert dev(*arguments, "--nodes", "2").end() == 0
    (checkout / "cluster" / "notes").write_text("the user's own")
    status = subprocess.check_output(["git", "-C", checkout, "status", "--porcelain", "-uall"], text=True)
    assert status == "?? cluster/notes\n"
    for option, reason in (
        ("--nodes=1", "none is removed"),
        ("--access-key-id=AKIAANOTHERKEY123456", "another root key"),
        ("--python=python3", "--no-runner does not start"),
    ):
        assert reason in refusal(conclave("dev", *arguments, option))


@LONG
def test_removed_node_is_reported_with_the_remedy(dev: Callable[..., Dev], tmp_path: Path) -> None:
    directory = tmp_path / "cluster"
    first = dev("--directory", directory, "--nodes", "3", "--no-runner")
    region = first.environment_file.parent
    remove = ("cluster", "remove", "--node", "3", "--data-dir", region / "node-1" / "data")
    wait_for(lambda: conclave(*remove).returncode == 0, START_SECONDS, "the removal")
    wait_for(lambda: list(region.glob("node-*/data/removed")), STOP_SECONDS, "the marker file")
    assert first.end() == 0
    assert "the cluster has removed node" in refusal(conclave("dev", "--directory", directory, "--no-runner"))


@LONG
def test_audit_trail_stays_on_until_it_is_turned_off(dev: Callable[..., Dev], tmp_path: Path) -> None:
    directory = tmp_path / "cluster"

    def audit_states(*arguments: object, then: str = "", **environment: str) -> list:
        running = dev("--directory", directory, "--no-runner", *arguments, **environment)
        data = running.environment_file.parent / "node-1" / "data"
        status = conclave("cluster", "status", "--data-dir", data, "--format", "json")
        assert not then or conclave("audit", then, "--data-dir", data).returncode == 0
        assert running.end() == 0
        return [node.get("audit") for node in json.loads(status.stdout)["nodes"]]

    assert audit_states() == ["on"]
    assert audit_states(CONCLAVE_AUDIT="false") == ["off"]
    assert audit_states("--nodes", 2, then="disable") == ["on", "on"]
    assert audit_states() == ["off", "off"]
    assert audit_states(CONCLAVE_AUDIT="true") == ["on", "on"]


def test_unwritable_audit_trail_is_reported_and_nodes_still_run(dev: Callable[..., Dev], tmp_path: Path) -> None:
    arguments = ("--directory", tmp_path / "cluster", "--no-runner")
    first = dev(*arguments)
    trail = first.environment_file.parent / "node-1" / "data" / "audit"
    assert first.end() == 0
    (trail / "next").mkdir()
    second = dev(*arguments)
    assert "node 1 cannot write its audit trail" in second.text
    assert second.end() == 0


@LONG
@pytest.mark.parametrize("lost_node", ["node-1", "node-2"])
def test_restart_needs_the_old_peer_ports_and_replaces_a_lost_node(
    dev: Callable[..., Dev], tmp_path: Path, lost_node: str
) -> None:
    directory = tmp_path / "kept"
    first = dev("--directory", directory, "--nodes", "3")
    addresses = [(first.environment_file.parent / f"node-{number}" / "peer-listen").read_text() for number in (1, 2, 3)]
    assert first.end() == 0
    taken = [occupy_port(first, number, "peer-listen") for number in (1, 2, 3)]
    assert "taken the ports" in refusal(conclave("dev", "--directory", directory))
    for server in taken:
        server.close()
    assert [
        (first.environment_file.parent / f"node-{number}" / "peer-listen").read_text() for number in (1, 2, 3)
    ] == addresses

    # A node that has lost its data joins as a new node, and the other nodes' data is still available.
    shutil.rmtree(first.environment_file.parent / lost_node / "data")
    second = dev("--directory", directory)
    assert "is lost; to forget it: conclave cluster remove" in second.text
    assert "Hello from Conclave" in second.shell(*second.lines[:2])


@LONG
def test_cluster_without_any_data_is_not_replaced(dev: Callable[..., Dev], tmp_path: Path) -> None:
    directory = tmp_path / "kept"
    first = dev("--directory", directory)
    assert first.end() == 0
    environment = first.environment_file.read_text()
    shutil.rmtree(first.environment_file.parent / "node-1" / "data")
    assert "put it back" in refusal(conclave("dev", "--directory", directory))
    assert first.environment_file.read_text() == environment


def occupy_port(running: Dev, node: int, name: str) -> socket.socket:
    host, _, port = (running.environment_file.parent / f"node-{node}" / name).read_text().strip().partition(":")
    return socket.create_server((host, int(port)))


@LONG
def test_crashed_node_is_restarted_but_a_stopped_one_is_not(dev: Callable[..., Dev]) -> None:
    running = dev()
    crashed = running.pid()
    os.kill(crashed, signal.SIGKILL)
    node = wait_for(lambda: running.pid() != crashed and running.pid(), START_SECONDS, "the node to be started again")
    wait_for(
        (running.environment_file.parent / "node-1" / "data" / "address").exists, START_SECONDS, "the node to serve"
    )
    assert "by signal 9" in running.text
    running.shell(*running.lines)
    os.kill(node, signal.SIGTERM)
    assert running.process.wait(STOP_SECONDS) == 1
    assert "no node is left" in running.text


def test_unrelated_or_unusable_directories_are_left_untouched(tmp_path: Path) -> None:
    (tmp_path / "env").write_text("mine")
    assert "holds other things" in refusal(conclave("dev", "--directory", tmp_path))
    assert "Not a directory" in refusal(conclave("dev", "--directory", tmp_path / "env"))
    assert "cannot create" in refusal(conclave("dev", "--directory", "/proc/conclave"))
    assert [path.name for path in tmp_path.iterdir()] == ["env"]


@pytest.mark.parametrize(
    "options",
    [["--nodes", "0"], ["--nodes", "10"], ["--region", "../x"], ["--account", "1"], ["--allow-url-host", "a/b"]],
)
def test_invalid_options_leave_no_files(tmp_path: Path, options: list) -> None:
    refusal(conclave("dev", *options, TMPDIR=str(tmp_path)))
    assert not list(tmp_path.iterdir())


def test_nothing_is_created_if_stdout_is_closed(tmp_path: Path) -> None:
    """With standard output closed, the next file opened would take its descriptor and receive the key."""

    def run_without_stdout(*arguments: Any) -> str:
        done = subprocess.run(
            ["bash", "-c", '"$@" >&-', "bash", executable(), *map(str, arguments)],
            env=plain_environment(TMPDIR=str(tmp_path)),
            stdin=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            timeout=60,
        )
        assert done.returncode == 1, done.stderr
        return done.stderr

    assert "nothing was made" in run_without_stdout(
        "operator", "init", "--data-dir", tmp_path / "node", "--region", "us-east-1"
    )
    assert "standard output" in run_without_stdout("dev")
    assert not list(tmp_path.iterdir())


def test_output_includes_the_console_url(dev: Callable[..., Dev]) -> None:
    running = dev("--no-runner")
    assert running.shell(running.lines[0], 'printf %s "$AWS_ENDPOINT_URL/console"') in running.text
