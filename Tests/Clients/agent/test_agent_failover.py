"""`conclave agent` fails over between the nodes of a cluster."""

from __future__ import annotations

import json
import socket
import subprocess

import pytest

from support.agent import Agent, FakeCluster, put, wait_for_content
from support.node import executable, plain_environment
from support.waiting import wait_for

pytestmark = [pytest.mark.about("agent"), pytest.mark.usefixtures("sample_secrets")]


def test_agent_fails_over_to_a_working_node(start_agent, pod, fake_cluster, tmp_path):
    second = FakeCluster(fake_cluster.authority.folder, like=fake_cluster)
    try:
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            urls = [
                f"https://127.0.0.1:{closed.getsockname()[1]}",
                pod.pop("AWS_ENDPOINT_URL"),
                second.environment["AWS_ENDPOINT_URL"],
            ]
            (tmp_path / "agent.yaml").write_text(f"endpoint-url: {json.dumps(urls)}\n")
            agent = start_agent(
                pod, "--config", str(tmp_path / "agent.yaml"), "--refresh-seconds", "1", "--secret", f"x={tmp_path}/x"
            )
            assert agent.lines["AWS_ENDPOINT_URL"] == urls[0]
            wait_for_content(tmp_path / "x", "pl41n-x")
            assert not second.reads

            second.sessions = fake_cluster.sessions
            fake_cluster.refusal = 503
            put(fake_cluster, "x", "pl41n-new")
            wait_for_content(tmp_path / "x", "pl41n-new")
            assert (
                second.reads
                and "changed to another node" in agent.log.read_text()
                and "cannot refresh" not in agent.log.read_text()
            )

            def once() -> subprocess.CompletedProcess:
                command = [executable(), "agent", "credentials", "--endpoint-url", ", ".join(urls)]
                return subprocess.run(
                    command,
                    env=plain_environment(**pod),
                    stdin=subprocess.DEVNULL,
                    capture_output=True,
                    text=True,
                    timeout=60,
                )

            agent.stop()
            assert json.loads(once().stdout)["AccessKeyId"] == "ASIA2"
            # A refusal is final: the agent does not try the next node.
            fake_cluster.refusal = 403
            assert "AccessDenied" in once().stderr and second.sessions == 2
    finally:
        second.end()


@pytest.mark.real
def test_agent_fails_over_from_hanging_nodes(pod, fake_cluster, tmp_path):
    """One node never finishes the TLS handshake, and another never responds."""
    hanging = FakeCluster(fake_cluster.authority.folder, like=fake_cluster)
    hanging.responsive.clear()
    with socket.create_server(("127.0.0.1", 0)) as silent:
        urls = [
            f"https://127.0.0.1:{silent.getsockname()[1]}",
            hanging.environment["AWS_ENDPOINT_URL"],
            pod["AWS_ENDPOINT_URL"],
        ]
        agent = Agent(tmp_path, pod, "--endpoint-url", ",".join(urls), "--secret", f"x={tmp_path}/x")
        try:
            wait_for((tmp_path / "x").exists, 60, "the file")
        finally:
            agent.process.kill()
            agent.process.wait()
            hanging.end()
