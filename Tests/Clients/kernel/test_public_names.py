"""A joining node inherits the cluster's public names, and a node that lacks one has a finding."""

from __future__ import annotations

import signal

import pytest

from support.cluster import Cluster
from support.findings import SECONDS, findings_with_code, warnings
from support.marks import LONG
from support.node import Node
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel"), pytest.mark.timeout(240)]
NAME = "secrets.example.org"
CODE = "public-name-missing"


@pytest.fixture
def make_cluster(tmp_path):
    made = []

    def make():
        """One node with the public name."""
        cluster = NamedCluster(tmp_path)
        made.append(cluster)
        return cluster.start(1)

    yield make
    for cluster in made:
        cluster.end()


class NamedCluster(Cluster):
    # The `tls-names` of the next node.
    names = NAME

    def _place(self):
        node = super()._place()
        node.options = ["--short-schedules", "true", *(["--tls-names", self.names] if self.names else [])]
        self.names = ""
        return node


def served_certificate(node: Node) -> dict:
    with node.connect() as connection:
        return connection.socket.getpeercert()


def public_names(node: Node) -> set[str]:
    return {name for _, name in served_certificate(node)["subjectAltName"] if name.endswith(".org")}


def restart(node: Node) -> None:
    node.stop()
    node.start(same_port=True)


@LONG
def test_a_joining_node_inherits_the_names_and_keeps_them(make_cluster):
    cluster = make_cluster()
    first, second = cluster.nodes[0], cluster.join()
    assert public_names(second) == {NAME}

    serial = served_certificate(second)["serialNumber"]

    def is_renewed():
        second.process.send_signal(signal.SIGHUP)
        return served_certificate(second)["serialNumber"] != serial

    wait_for(is_renewed, SECONDS, "a new certificate", every=0.2)
    assert public_names(second) == {NAME}
    first.kill()
    second.kill()
    assert public_names(second.start(same_port=True)) == {NAME}


@LONG
def test_a_node_with_other_names_is_reported_until_its_fix_is_followed(make_cluster):
    cluster = make_cluster()
    cluster.join()
    cluster.wait_until_healthy()
    cluster.names = "node-3.example.org"
    third = cluster.join()
    assert public_names(third) == {"node-3.example.org"}

    first = cluster.nodes[0]
    [finding] = wait_for(lambda: findings_with_code(first, CODE), SECONDS, "the finding", every=0.5)
    assert (finding["severity"], finding["subject"]) == ("warning", "node 3")
    assert finding["advice"] == f"Add {NAME} to tls-names of node 3, and restart it."

    third.options += ["--tls-names", NAME]
    restart(third)
    wait_for(lambda: not warnings(first), SECONDS, "all to be well", every=0.5)
    assert not findings_with_code(third, CODE)
    assert public_names(cluster.join()) == {NAME}
