"""A cluster restarts from three intact disks, after an outage of any length and at different addresses."""

from __future__ import annotations

import ssl
import time
from datetime import timedelta

import pytest

from harness.clock import LIBRARY
from support.cluster import Cluster
from support.marks import LONG
from support.node import START_SECONDS, Node, new_name, new_value
from support.waiting import wait_for
from test_membership import move, wait_until_known

pytestmark = pytest.mark.about("kernel")

NEEDS_FAKETIME = pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
RENEWED = "the node certificate is renewed"


def start_on_day(day: int, *nodes: Node, wait: bool = True) -> None:
    skew = timedelta(days=day)
    environment = {"LD_PRELOAD": LIBRARY, "FAKETIME": f"+{int(skew.total_seconds())}", "DONT_FAKE_MONOTONIC": "1"}
    for node in nodes:
        if node.is_running:
            node.kill()
    for node in nodes:
        # Start through `env`: libfaketime relocates the environment of the first program that loads it, and Swift's
        # runtime expects to find the arguments next to the environment.
        node.start(same_port=True, environment=environment, skew=skew, through=["env"], wait=wait)


def wait_for_log(text: str, *nodes: Node) -> None:
    wait_for(
        lambda: all(text in node.log.read_text() for node in nodes), START_SECONDS, f"'{text}' in the logs", every=0.2
    )


def wait_until_all_read(nodes: list[Node], name: str, value: str) -> None:
    def reads(node: Node) -> bool:
        answer = node.call("GetSecretValue", {"SecretId": name})
        return answer.status == 200 and answer.json["SecretString"] == value

    wait_for(lambda: all(map(reads, nodes)), START_SECONDS, "every node to read the secret")


def store_secret(cluster: Cluster) -> tuple[str, str]:
    name = new_name()
    value = new_value()
    cluster.client().create_secret(Name=name, SecretString=value)
    return name, value


def api_certificate_expiry(node: Node) -> float:
    with node.connect() as connection:
        return ssl.cert_time_to_seconds(connection.socket.getpeercert()["notAfter"])


@NEEDS_FAKETIME
def test_a_cluster_starts_after_400_days_without_power(own_cluster):
    secret = store_secret(own_cluster)
    start_on_day(400, *own_cluster.nodes)
    wait_until_all_read(own_cluster.nodes, *secret)
    wait_for_log(RENEWED, *own_cluster.nodes)
    assert all(api_certificate_expiry(node) > time.time() + 400 * 86_400 for node in own_cluster.nodes)


@NEEDS_FAKETIME
@LONG
def test_node_rejoins_after_the_other_nodes_old_certificates_expired(own_cluster):
    secret = store_secret(own_cluster)
    *others, away = own_cluster.nodes
    away.kill()
    start_on_day(26, *others)
    wait_for_log("this node's new certificate is ready", *others)
    start_on_day(70, *others)
    wait_until_all_read(others, *secret)
    assert not any(RENEWED in node.log.read_text() for node in others)
    start_on_day(70, away)
    wait_until_all_read(own_cluster.nodes, *secret)
    wait_for_log(RENEWED, *own_cluster.nodes)


@NEEDS_FAKETIME
@LONG
def test_node_removed_while_down_cannot_rejoin(own_cluster):
    """A fourth node stays down, so that the others keep the keys that the removed node knows."""
    *others, removed = own_cluster.nodes
    away = own_cluster.join()
    number = own_cluster.number(removed)
    own_cluster.wait_until_healthy()
    removed.kill()
    own_cluster.run_on_any_node(lambda data: own_cluster.program.remove(data, number))
    away.kill()
    start_on_day(400, *others)
    start_on_day(400, removed, wait=False)
    wait_for_log(f"node {number} was removed from the cluster", removed)


def test_join_finds_the_peers_after_all_addresses_have_changed(own_cluster):
    secret = store_secret(own_cluster)
    for node in own_cluster.nodes:
        node.kill()
        move(node)
    for node in own_cluster.nodes:
        node.start(same_port=True, options=["--join", ",".join(peer.peer_address for peer in own_cluster.nodes)])
    wait_until_known(own_cluster)
    wait_until_all_read(own_cluster.nodes, *secret)


@LONG
def test_nodes_with_swapped_addresses_reconnect_through_one_join_address(own_cluster):
    addresses = [node.peer_address for node in own_cluster.nodes]
    for node, address in zip(own_cluster.nodes, addresses[1:] + addresses[:1]):
        node.kill()
        node.peer_address = address
    for node in own_cluster.nodes:
        node.start(same_port=True, options=["--join", addresses[0]])
    own_cluster.wait_until_healthy()
    wait_until_all_read(own_cluster.nodes, *store_secret(own_cluster))
