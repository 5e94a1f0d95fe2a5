"""Clusters that change while clients work on them: nobody who retries meets a failure, and nothing acknowledged is missing."""
from __future__ import annotations

import pytest

from support.cluster import Cluster
from support.load import Load
from support.marks import LONG

pytestmark = pytest.mark.about("kernel")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"))
    try:
        yield made.start()
    finally:
        made.end()


@pytest.fixture
def load(cluster):
    made = Load(cluster)
    made.goes_on()
    yield made
    made.end()


@LONG
def test_a_rolling_restart(cluster, load):
    for node in cluster.nodes:
        assert node.stop() == 0
        load.goes_on()
        node.start(same_port=True)
        cluster.wait_until_healthy()


def test_all_nodes_killed_at_once_come_back_by_themselves(cluster, load):
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.start(same_port=True, wait=False)
    cluster.wait_until_healthy()
    load.goes_on()


def test_a_node_is_added_and_another_removed(cluster, load):
    cluster.join()
    cluster.wait_until_healthy()
    load.goes_on()
    cluster.remove(cluster.leader())
    cluster.wait_until_healthy()
    load.goes_on()


@LONG
def test_a_dead_node_is_replaced(cluster, load):
    dead = cluster.leader()
    dead.kill()
    load.goes_on()
    cluster.replace(dead, cluster.join())
    cluster.wait_until_healthy()
    load.goes_on()
