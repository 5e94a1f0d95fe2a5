"""Followers give up a leader at once when its process has ended, and keep one whose links only flap."""

from __future__ import annotations

from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.cluster import Cluster
from harness.network import LoopbackNetwork
from harness.program import Program, executable
from support.marks import LONG
from support.node import START_SECONDS
from support.waiting import wait_for

REPORT = "the leader is unreachable"


@pytest.fixture
def cluster(tmp_path):
    with ExitStack() as stack:
        network = LoopbackNetwork()
        stack.callback(network.remove)
        program = Program(Path(executable()))
        made = Cluster(tmp_path, "", program, network, stack, images=False, throttles=False, true_clocks=True)
        made.start(3, print)
        yield made


def leader_and_followers(cluster):
    leader = wait_for(cluster.current_leader, START_SECONDS, "a leader")
    return leader, [node for node in cluster.nodes.values() if node is not leader]


def reports(node) -> int:
    return node.log.read_text().count(REPORT)


def test_followers_notice_a_killed_leader_by_its_links(cluster):
    leader, followers = leader_and_followers(cluster)
    leader.kill()
    wait_for(lambda: cluster.current_leader() in followers, START_SECONDS, "another leader")
    assert any(map(reports, followers))


@LONG
def test_a_follower_whose_links_flap_causes_no_election(cluster):
    leader, (follower, other) = leader_and_followers(cluster)
    elections = leader.log.read_text().count("leader or role changed")
    for count in range(1, 6):
        cluster.network.refuse([(follower.slot, leader.slot), (leader.slot, follower.slot)])
        wait_for(lambda: reports(follower) >= count, START_SECONDS, "the follower to give up its leader")  # noqa: B023
        cluster.network.heal()
        cluster.wait_until_healthy()
    assert leader.log.read_text().count("leader or role changed") == elections
    assert not reports(other)


@LONG
def test_a_follower_that_cannot_call_its_leader_but_hears_it_keeps_it(cluster):
    leader, (follower, _) = leader_and_followers(cluster)
    failures = follower.log.read_text().count("link to peer failed")
    cluster.network.refuse([(follower.slot, leader.slot)])
    wait_for(lambda: follower.log.read_text().count("link to peer failed") > failures + 1, START_SECONDS, "retries")
    cluster.network.heal()
    cluster.wait_until_healthy()
    assert not reports(follower) and cluster.current_leader() is leader
