"""A cluster serves only from `OLDEST_SERVED_LEVEL` on. Below it, its nodes say what they wait for.

`cases/killed-under-load.tar.xz` has three nodes of release 0.10.0 that were killed together while six clients created
secrets, and the names whose creation was confirmed.
"""

from __future__ import annotations

import json
import urllib.error
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness.network import free_ports
from harness.program import Refused, read_status
from support.admin import admin_output, run_admin
from support.files import read_files
from support.marks import LONG
from support.node import START_SECONDS, Node
from support.operator import conclave, refusal
from support.release import FIXTURES, LEVEL, unpack
from support.samples.nodes import SECRET_ACCESS_KEY
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

WAITING = "serves no clients until its upgrade from release 0.10.0 is finished"


@pytest.fixture
def nodes(tmp_path: Path) -> Iterator[list[Node]]:
    unpack(FIXTURES / "cases" / "killed-under-load.tar.xz", tmp_path)
    addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
    options = ["--join", ",".join(addresses), "--ops-listen", "127.0.0.1:0"]
    made = [
        Node(tmp_path / f"node-{number}", peer_address=address, options=options, log_level="info")
        for number, address in enumerate(addresses, 1)
    ]
    for node in made:
        node.secret_access_key = SECRET_ACCESS_KEY
    yield made
    for node in made:
        node.end()


def start_without_serving(*nodes: Node) -> None:
    """Returns once these nodes answer each other, and have a leader if they are a majority."""

    def are_linked() -> bool:
        try:
            statuses = [read_status(node.data) for node in nodes]
        except Refused:
            return False
        return all(
            sum(row["role"] != "unreachable" for row in status["nodes"]) == len(nodes)
            and (len(nodes) == 1 or status["health"] != "no quorum")
            for status in statuses
        )

    for node in nodes:
        node.start(wait=False)
    wait_for(are_linked, START_SECONDS, "the nodes to find each other", every=0.2)


def check_confirmed_writes(*nodes: Node) -> None:
    confirmed = json.loads((nodes[0].directory.parent / "told.json").read_text())["confirmed"]
    assert len(confirmed) > 100
    for node in nodes:
        node.wait_until_serving()
        wait_for(lambda node=node: node.call("ListSecrets", {}).status == 200, START_SECONDS, "a read")
        for name in confirmed:
            assert node.call("GetSecretValue", {"SecretId": name}).json["SecretString"] == f"value of {name}"
    wait_for(lambda: read_status(nodes[0].data)["level"] == LEVEL, START_SECONDS, "the upgrade", every=0.2)


def findings(node: Node) -> list[dict]:
    done = run_admin(node, "status")
    assert done.returncode == 1, done
    return json.loads(done.stdout)["findings"]


def test_nodes_that_were_killed_under_load_keep_every_confirmed_write(nodes: list[Node]) -> None:
    for node in nodes:
        node.start(wait=False)
    check_confirmed_writes(*nodes)
    admin_output(nodes[0], "cluster", "verify")


def test_cluster_waits_for_a_lost_node_until_it_is_removed(nodes: list[Node], tmp_path: Path) -> None:
    first, second, _ = nodes
    start_without_serving(first, second)

    [finding] = findings(first)
    assert (finding["code"], finding["severity"]) == ("upgrade-unfinished", "critical")
    assert WAITING in finding["text"] and "node 3" in finding["text"]
    assert "conclave cluster remove --node 3" in finding["advice"]
    assert not (first.data / "address").exists()
    with pytest.raises(urllib.error.HTTPError) as health:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f"http://{(first.data / 'ops-address').read_text().strip()}/health")
    assert (health.value.code, json.load(health.value)["upgrade"]) == (503, "unfinished")
    for command, exit_status in (("cluster status", 1), ("cluster upgrade --activate", 1), ("cluster upgrade", 0)):
        done = conclave(*command.split(), "--data-dir", first.data)
        assert done.returncode == exit_status and WAITING in done.stdout, done
    for command in ("cluster token create", "operator account list", "operator rotate-keys", "region list"):
        assert WAITING in refusal(conclave(*command.split(), "--data-dir", first.data))
    assert "cannot be held" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", first.data))
    assert "it answers" in refusal(conclave("cluster", "remove", "--node", 2, "--data-dir", first.data))
    admin_output(first, "operator", "snapshot", "save", tmp_path / "snapshot")

    # A node that only waits stops as any other.
    assert second.stop() == 0
    second.start(wait=False)
    wait_for(lambda: run_admin(first, "cluster", "remove", "--node", 3).returncode == 0, START_SECONDS, "the removal")
    check_confirmed_writes(first, second)


@LONG
def test_lone_survivor_is_recovered_into_a_serving_cluster(nodes: list[Node]) -> None:
    def position(node: Node) -> tuple[int, int]:
        plan = json.loads(run_admin(node, "cluster", "recover", "--dry-run").stdout)
        return plan["last_entry"]["term"], plan["last_entry"]["index"]

    survivor = max(nodes, key=position)
    start_without_serving(survivor)
    assert "conclave cluster recover" in findings(survivor)[0]["advice"]
    assert survivor.stop() == 0
    admin_output(survivor, "cluster", "recover", "--accept-data-loss")
    check_confirmed_writes(survivor.start())


def test_held_upgrade_is_refused_and_changes_nothing(nodes: list[Node]) -> None:
    held = nodes[0]
    # As an earlier release stores `cluster upgrade --hold`.
    (held.data / "upgrade-hold").write_text('{"isHeld":true,"saidAt":1}')
    (held.data / "upgrade-hold").chmod(0o600)
    before = dict(read_files(held.data))
    for command in ("serve", "operator check", "cluster recover --accept-data-loss"):
        message = refusal(conclave(*command.split(), "--data-dir", held.data))
        assert "held at release 0.10.0" in message and "conclave cluster upgrade --activate" in message
    assert [path for path, content in read_files(held.data) if before.pop(path, None) != content] == [] and not before

    admin_output(held, "cluster", "upgrade", "--activate")
    assert "cannot be held" in refusal(conclave("cluster", "upgrade", "--hold", "--data-dir", held.data))
    admin_output(held, "operator", "check")
    start_without_serving(held)
