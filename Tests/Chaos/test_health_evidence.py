"""A node is healthy, and counts towards a majority, only while reads pass through it."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness.cluster import Cluster
from harness.network import LoopbackNetwork
from harness.partitions import between
from harness.program import Program, executable, read_status
from support.findings import warnings
from support.marks import LONG
from support.node import START_SECONDS
from support.operator import conclave, refusal
from support.waiting import wait_for

# Longer than a passed read barrier counts.
EVIDENCE_SECONDS = 7


@pytest.fixture
def start(tmp_path):
    with ExitStack() as stack:

        def start_cluster() -> Cluster:
            network = LoopbackNetwork()
            stack.callback(network.remove)
            program = Program(Path(executable()))
            cluster = Cluster(
                tmp_path,
                "",
                program,
                network,
                stack,
                images=False,
                throttles=False,
                true_clocks=True,
            )
            cluster.start(3, print)
            return cluster

        yield start_cluster


def block_dialing(cluster: Cluster, node) -> None:
    cluster.network.refuse(between([node], cluster.all_nodes()))


def problems(node) -> list[tuple[str, str]]:
    found = warnings(node)
    assert not any("remove" in finding["advice"] for finding in found), found
    return [(finding["code"], finding["subject"]) for finding in found]


def assert_removal_is_refused(asked, removed: int, broken: int) -> None:
    message = refusal(conclave("cluster", "remove", "--node", removed, "--data-dir", asked.data))
    assert message.rstrip(".").endswith(f"first repair node {broken} as 'conclave status' says")


def test_node_that_cannot_dial_out_is_unhealthy_and_does_not_count(start):
    cluster = start()
    first, second, third = cluster.all_nodes()
    block_dialing(cluster, second)
    wait_for(lambda: not second.is_healthy, 30, "503")
    assert first.is_healthy and third.is_healthy
    table = conclave("cluster", "status", "--data-dir", third.data)
    assert table.returncode == 1, table.stdout
    assert "No further node may be lost" in table.stdout and "Node 2 cannot connect to nodes 1, 3." in table.stdout
    cluster.network.heal()
    cluster.wait_until_healthy()


@LONG
def test_every_node_names_the_one_that_cannot_dial_out_and_no_other_is_removed(start):
    cluster = start()
    first, second, third = cluster.all_nodes()
    block_dialing(cluster, second)
    wait_for(lambda: "node-cannot-connect" in first.log.read_text(), START_SECONDS, "the finding")
    assert_removal_is_refused(first, removed=3, broken=2)
    for node in (first, second, third):
        assert problems(node) == [("node-cannot-connect", "node 2")]

    third.kill()
    wait_for(lambda: read_status(first.data)["health"] == "no quorum", 30, "no quorum")
    assert not first.is_healthy
    assert {"no-leader", "node-cannot-connect"} <= {finding["code"] for finding in warnings(first)}
    cluster.heal()
    cluster.wait_until_healthy()


@LONG
def test_node_that_nobody_can_dial_is_not_taken_for_lost(start):
    cluster = start()
    first, second, third = cluster.all_nodes()
    cluster.network.refuse(between([first, third], [second]))
    wait_for(lambda: "node-unreachable" in first.log.read_text(), START_SECONDS, "the finding")
    assert not second.is_healthy
    for node in (first, second, third):
        assert ("node-unreachable", "node 2") in problems(node)


@LONG
def test_followers_that_could_not_elect_a_leader_make_the_cluster_degraded(start):
    cluster = start()
    leader = wait_for(cluster.current_leader, START_SECONDS, "a leader")
    one, other = (node for node in cluster.all_nodes() if node is not leader)
    cluster.network.refuse(between([one], [other]))
    wait_for(lambda: read_status(leader.data)["health"] == "degraded", 30, "a degraded cluster")
    assert problems(leader) == [("node-cannot-connect", str(one))]
    assert all(node.is_healthy for node in cluster.all_nodes())


@LONG
def test_hand_overs_and_an_election_make_no_sound_node_unhealthy(start):
    cluster = start()
    first, second, third = cluster.all_nodes()

    def watch(nodes, is_over) -> None:
        while not is_over():
            assert all(node.is_healthy for node in nodes)
            time.sleep(0.005)

    with ThreadPoolExecutor() as pool:
        hand_overs = pool.submit(lambda: [cluster.program.transfer(first.data, target) for target in (2, 3, 1, 3)])
        watch([first, second, third], hand_overs.done)
        hand_overs.result()
    # A silent leader causes the longest election.
    third.pause()
    end = time.monotonic() + EVIDENCE_SECONDS
    watch([first, second], lambda: time.monotonic() > end)
    assert cluster.current_leader() in (first, second)


@LONG
def test_probes_write_nothing(start):
    cluster = start()
    first = cluster.all_nodes()[0]

    def written() -> tuple[int, int]:
        trail = sum(file.stat().st_mtime_ns for file in (first.data / "audit").rglob("*") if file.is_file())
        return read_status(first.data)["nodes"][0]["applied"], trail

    def stays_healthy_without_a_write() -> bool:
        before = written()
        for _ in range(EVIDENCE_SECONDS):
            time.sleep(1)
            assert all(node.is_healthy for node in cluster.all_nodes())
        return written() == before

    wait_for(stays_healthy_without_a_write, START_SECONDS, "a time without writes")
