"""Scaling the Helm chart down, against a mock Kubernetes API server. Tests/Kubernetes covers real pods."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness.network import free_ports
from harness.program import Program, read_status
from support.hosts import can_change_hosts, with_hosts
from support.kubernetes_api import api_server
from support.marks import LONG
from support.node import START_SECONDS, Node, executable, new_token, plain_environment
from support.waiting import wait_for

pytestmark = [
    pytest.mark.about("kubernetes"),
    pytest.mark.skipif(not can_change_hosts(), reason="giving pods names needs root"),
    LONG,
]

DRAIN_TIMEOUT_WARNING = "have not drained in time"


def stateful_set(replicas: int, generation: int) -> dict:
    return {
        "metadata": {"generation": generation, "annotations": {"conclave/nodes": str(replicas)}},
        "spec": {"replicas": replicas, "template": {"metadata": {}}},
    }


@dataclass
class Release:
    remaining: Node
    surplus: Node
    objects: dict[str, dict]
    variables: dict[str, str]

    def scale_down(self) -> None:
        self.objects["conclave"] = stateful_set(1, generation=4)

    def start_pre_stop_hook(self) -> subprocess.Popen:
        pod = {"POD_NAME": "conclave-1", "CONCLAVE_DATA_DIR": str(self.surplus.data)}
        return subprocess.Popen([executable(), "kubernetes", "leave"], env=plain_environment(**self.variables, **pod))

    def wait_for_removal(self) -> str:
        """Returns the logs of both nodes, since either may lead."""
        wait_for(lambda: not self.surplus.is_running, 120, "the surplus node to be removed")
        assert self.surplus.exit_status == 0, self.surplus.log_tail()
        return self.remaining.log.read_text() + self.surplus.log.read_text()


@pytest.fixture
def release(tmp_path: Path) -> Iterator[Release]:
    """Two pods. The second has reported itself drained in an earlier scale-down."""
    (tmp_path / "token").touch(0o600)
    (tmp_path / "token").write_text("token")
    hosts = tmp_path / "hosts"
    hosts.write_text("127.0.0.1 conclave-0.conclave-nodes conclave-1.conclave-nodes\n")
    record = {"metadata": {"resourceVersion": "1", "annotations": {"conclave/drained-1": "2"}}}
    objects = {"conclave": stateful_set(2, generation=3), "conclave-authority": record}
    first, second = (
        Node(
            tmp_path / f"pod-{ordinal}",
            peer_address=f"127.0.0.1:{port}",
            options=["--peer-advertise", f"conclave-{ordinal}.conclave-nodes:{port}"],
            log_level="info",
        )
        for ordinal, port in enumerate(free_ports(2))
    )
    second.secret_access_key = first.secret_access_key
    with api_server(tmp_path, objects) as url, ExitStack() as stack:
        stack.callback(first.end)
        stack.callback(second.end)
        plan = {"server": url, "credentials": str(tmp_path), "namespace": "conclave", "name": "conclave", "steps": []}
        variables = {"CONCLAVE_KUBERNETES": json.dumps(plan)}
        first.init("--peer-listen", first.peer_address)
        first.start(environment=variables | {"CONCLAVE_DATA_DIR": str(first.data)}, through=with_hosts(hosts))
        token = Program(Path(executable())).token(first.data)
        second.start(
            options=["--join", first.peer_address],
            environment=variables | {"CONCLAVE_DATA_DIR": str(second.data), "CONCLAVE_JOIN_TOKEN": token},
            through=with_hosts(hosts),
        )
        wait_for(
            lambda: [row["voter"] for row in read_status(first.data)["nodes"]] == [True, True],
            START_SECONDS,
            "two voters",
            every=0.2,
        )
        yield Release(first, second, objects, variables)


def test_surplus_node_finishes_open_requests_before_it_is_removed(release: Release) -> None:
    node = release.surplus
    write = node.sign("CreateSecret", {"Name": "db", "SecretString": "v", "ClientRequestToken": new_token()}).render()
    with ExitStack() as stack:
        with node.connect() as idle, node.connect() as busy:
            assert idle.exchange(node.sign("GetRandomPassword", {}).render()).status == 200
            busy.send(write[:-1])
            release.scale_down()
            hook = stack.enter_context(release.start_pre_stop_hook())
            stack.callback(hook.kill)
            # The end of the idle connection shows that the node has begun to end its connections.
            assert idle.is_closed_within(START_SECONDS)
            answer = busy.exchange(write[-1:])
        assert (answer.status, answer.headers.get("connection")) == (200, "close"), answer
        assert DRAIN_TIMEOUT_WARNING not in release.wait_for_removal()
    assert release.remaining.client().get_secret_value(SecretId="db")["SecretString"] == "v"


def test_surplus_node_that_never_reports_is_removed_after_a_timeout(release: Release) -> None:
    release.scale_down()
    assert DRAIN_TIMEOUT_WARNING in release.wait_for_removal()
