"""What node, agent and runner report to systemd's socket. Tests/Deploy runs their units."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.agent import Agent, put, wait_for_log
from support.cluster import Cluster
from support.marks import LONG
from support.node import new_name
from support.notify_socket import NotifySocket
from support.operator import conclave
from support.runner import running_runner
from support.seals import operator, stdout_of

pytestmark = pytest.mark.about("kernel", "agent", "runner")


@pytest.fixture
def systemd() -> Iterator[NotifySocket]:
    with NotifySocket(new_name("@conclave-")) as made:
        yield made


def test_node_answers_when_ready_also_after_it_restarts_itself_sealed(make_node, systemd) -> None:
    node = make_node().start(environment=systemd.environment, wait=False)
    systemd.wait_until_ready()
    assert (node.data / "address").exists()
    stdout_of(conclave("cluster", "token", "create", "--data-dir", node.data))

    stdout_of(operator(node, "close"))
    assert systemd.wait_until_ready().startswith("sealed")
    stdout_of(operator(node, "open"))
    systemd.wait_for_status("serving")


def test_damaged_node_is_ready_while_it_waits_for_a_repair(make_node, systemd) -> None:
    node = make_node().start()
    node.stop()
    state = node.data / "state/data.mdb"
    os.truncate(state, state.stat().st_size // 2)
    node.start(environment=systemd.environment, wait=False)
    assert systemd.wait_until_ready().startswith("damaged")


@LONG
def test_node_without_a_majority_is_ready(tmp_path: Path, systemd, request) -> None:
    pair = Cluster(tmp_path)
    request.addfinalizer(pair.end)
    first, second = pair.start(2).nodes
    first.kill()
    second.kill()
    first.start(environment=systemd.environment, same_port=True, wait=False)
    assert systemd.wait_until_ready().startswith("unavailable")
    second.start(same_port=True)
    systemd.wait_for_status("serving")


def test_agent_is_ready_when_all_files_exist(fake_cluster, pod, start_agent, systemd, tmp_path: Path) -> None:
    late = tmp_path / "y\nz"
    put(fake_cluster, "x", "pl41n-x")
    start_agent(pod | systemd.environment, f"--secret=x={tmp_path}/x", f"--secret=y={late}")
    assert systemd.receive() == {"STATUS": f"cannot write {tmp_path}/y z yet; see the log"}
    put(fake_cluster, "y", "pl41n-y")
    assert systemd.wait_until_ready() == "running"
    assert late.read_text() == "pl41n-y"


def test_agent_is_ready_with_old_files_during_an_outage(fake_cluster, pod, systemd, tmp_path: Path, request) -> None:
    (tmp_path / "x").write_text("old")
    fake_cluster.refusal = 503
    request.addfinalizer(Agent(tmp_path, pod | systemd.environment, f"--secret=x={tmp_path}/x").stop)
    assert systemd.wait_until_ready().startswith("has no credentials")


def test_reload_command_neither_delays_readiness_nor_gets_the_socket(
    fake_cluster, pod, start_agent, systemd, tmp_path
) -> None:
    (tmp_path / "x").write_text("old")
    put(fake_cluster, "x", "pl41n-x")
    os.mkfifo(tmp_path / "pipe")
    command = f"echo ${{NOTIFY_SOCKET-unset}} >{tmp_path}/pipe"
    start_agent(pod | systemd.environment, f"--secret=x={tmp_path}/x", "--reload-command", command)
    systemd.wait_until_ready()
    assert (tmp_path / "x").read_text() == "pl41n-x"
    assert (tmp_path / "pipe").read_text() == "unset\n"


@pytest.mark.parametrize(
    "name", ["{folder}/missing", "relative", "{folder}/" + "x" * 200], ids=["gone", "form", "long"]
)
def test_unusable_socket_is_only_a_warning(pod, start_agent, tmp_path: Path, name: str) -> None:
    agent = start_agent(pod | {"NOTIFY_SOCKET": name.format(folder=tmp_path)})
    wait_for_log(agent, "systemd was not told")
    assert agent.stop() == 0


@LONG
def test_runner_is_ready_before_the_cluster_answers(make_node, systemd, tmp_path: Path) -> None:
    node = make_node().start()
    with running_runner(node, tmp_path, uses_test_python=False, **systemd.environment):
        assert systemd.wait_until_ready() == "connecting to the cluster"
        systemd.wait_for_status("running functions")
        node.kill()
        systemd.wait_for_status("cannot fetch invocations")


def test_run_passes_the_socket_to_its_program(node, systemd) -> None:
    name = node.client().create_secret(Name=new_name(), SecretString="value")["Name"]
    environment = node.client_environment() | systemd.environment
    done = conclave("run", "--env", f"VALUE={name}", "--", "printenv", "NOTIFY_SOCKET", **environment)
    assert stdout_of(done).strip() == environment["NOTIFY_SOCKET"]
