"""Nodes that come, move and go while the others run, and what `conclave cluster status` says of it."""
from __future__ import annotations

import json
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness.network import free_ports
from harness.program import Refused

from support.cluster import Cluster
from support.findings import wait_for_finding
from support.hosts import can_change_hosts, with_hosts
from support.marks import LONG
from support.node import START_SECONDS, Node, plain_environment
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"))
    try:
        yield made.start()
    finally:
        made.end()


def conclave(node: Node, *arguments: str, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [node.binary, *arguments], env=plain_environment(**environment), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def status(node: Node) -> tuple:
    """Exit status and answer of `cluster status`."""
    done = conclave(node, "cluster", "status", "--data-dir", str(node.data), "--format", "json")
    return done.returncode, json.loads(done.stdout or '{"nodes": []}')


def move(node: Node) -> None:
    """The node will listen for its peers elsewhere, and keeps quiet about it until it runs."""
    node.peer_address = f"127.0.0.1:{free_ports(1)[0]}"


def wait_until_known(cluster: Cluster) -> None:
    """The registry says where every node is, and all take part."""

    def is_known() -> bool:
        seen = cluster.status()
        return seen is not None and {member.peer_address for member in seen.members} == {node.peer_address for node in cluster.nodes}

    wait_for(is_known, START_SECONDS, "the registry to say where the nodes are")
    cluster.wait_until_healthy()


# ---------------------------------------------------------------- addresses


@LONG
@pytest.mark.parametrize("count", [1, 2])
def test_nodes_that_restart_at_other_addresses_come_back(cluster, count):
    """As long as one is where it was: those that moved call it, and so do the others."""
    moving = cluster.leader_and_others()[1][:count]
    for node in moving:
        assert node.stop() == 0
        move(node)
    for node in moving:
        node.start(same_port=True, wait=False)
    wait_until_known(cluster)
    for node in moving:
        node.wait_until_serving()


@LONG
def test_a_leader_that_restarts_at_another_address_comes_back(cluster):
    leader = cluster.leader()
    leader.kill()
    move(leader)
    leader.start(same_port=True)
    wait_until_known(cluster)


@LONG
def test_a_node_joins_a_first_node_that_is_not_where_init_was_told(tmp_path):
    """At once, and itself at ports that the system chooses."""
    told, true = (f"127.0.0.1:{port}" for port in free_ports(2))
    first, second = Node(tmp_path / "1", peer_address=true), Node(tmp_path / "2")
    try:
        first.init("--peer-listen", told)
        first.start()
        made = conclave(first, "cluster", "token", "create", "--data-dir", str(first.data), "--format", "json")
        second.secret_access_key = first.secret_access_key
        second.start(options=["--join", true], environment={"CONCLAVE_JOIN_TOKEN": json.loads(made.stdout)["token"]})
        wait_for(lambda: status(second)[0] == 0, START_SECONDS, "both to vote")
    finally:
        first.end()
        second.end()


@LONG
@pytest.mark.skipif(not can_change_hosts(), reason="mounting a file for one process needs root")
def test_a_node_joins_by_a_name_of_which_one_address_answers(cluster, tmp_path):
    """As localhost often is: the first of its addresses is IPv6's, and nobody listens there."""
    hosts = tmp_path / "hosts"
    hosts.write_text("::1 member.example\n127.0.0.1 member.example\n")
    port = cluster.nodes[0].peer_address.rpartition(":")[2]
    node = cluster.join([f"member.example:{port}"], through=with_hosts(hosts))
    cluster.wait_until_healthy()
    cluster.remove(node)


@LONG
@pytest.mark.parametrize("address", ["0.0.0.0:0", "[::]:0"])
def test_an_address_that_nobody_can_dial_is_not_announced(own_node, address):
    assert own_node.stop() == 0
    own_node.start(wait=False, options=["--peer-listen", address])
    assert own_node.process.wait(30) != 0
    assert "peer-advertise" in own_node.log_tail(1)
    own_node.start(wait=False, options=["--peer-listen", address, "--peer-advertise", "node-1.example.org:8444", "--listen", "0.0.0.0:0"])

    def announced() -> list:
        return [row["api_address"] for row in status(own_node)[1]["nodes"] if row["api_address"].startswith("node-1.example.org:")]

    port = wait_for(announced, START_SECONDS, "the registry to know where clients find the node")[0].rpartition(":")[2]
    wait_for((own_node.data / "address").exists, START_SECONDS, "the file with the address")
    assert (own_node.data / "address").read_text().strip() == f"0.0.0.0:{port}"


# ---------------------------------------------------------------- what a node missed


@LONG
def test_a_node_that_was_away_follows_a_leader_that_is_new_to_it(cluster):
    """The leader joined meanwhile, and only a leader could tell the node of it."""
    _, (away, gone) = cluster.leader_and_others()
    away.kill()
    new = cluster.join()
    cluster.replace(gone, new)
    number = cluster.number(new)

    def leads() -> bool:
        try:
            cluster.run_on_any_node(lambda data: cluster.program.transfer(data, number))
        except Refused:
            return False
        return cluster.leader() is new

    wait_for(leads, START_SECONDS, "the new node to lead")
    away.start(same_port=True)
    wait_for(lambda: away.call("ListSecrets", {}).status == 200, START_SECONDS, "the node to read what the cluster has decided")
    cluster.wait_until_healthy()


@LONG
def test_a_node_that_shall_take_its_own_place_stays(cluster):
    number = cluster.number(cluster.nodes[-1])
    with pytest.raises(Refused, match="its own place"):
        cluster.run_on_any_node(lambda data: cluster.program.replace(data, number, number))
    cluster.wait_until_healthy()
    assert cluster.number(cluster.nodes[-1]) == number


@LONG
def test_a_successor_that_is_about_to_answer_is_waited_for(cluster):
    leader = cluster.leader()
    gone = next(node for node in cluster.nodes[1:] if node is not leader)
    new = cluster.join()
    cluster.wait_until_healthy()
    new.kill()
    with ThreadPoolExecutor(1) as pool:
        replaced = pool.submit(cluster.replace, gone, new)
        new.start(same_port=True)
        replaced.result()
    cluster.wait_until_healthy()


# ---------------------------------------------------------------- the end of a membership


def test_a_removal_that_would_cost_the_majority_is_refused(cluster):
    leader, (healthy, dead) = cluster.leader_and_others()
    numbers = [cluster.number(node) for node in (healthy, dead)]
    dead.kill()
    with pytest.raises(Refused, match=f"node {numbers[0]} is not removed: .* first bring back or remove node {numbers[1]}"):
        cluster.program.remove(leader.data, numbers[0])
    assert [row["state"] for row in status(leader)[1]["nodes"]] == ["active"] * 3
    dead.start(same_port=True)
    cluster.wait_until_healthy()


@LONG
def test_a_removed_node_that_still_votes_starts_and_leaves_after_the_dead_one(stored_case):
    """Release 0.9.0 has accepted the removal of the healthy node."""
    case = stored_case("leaving-node")
    stays, leaving, _ = case.nodes
    dead_id = case.recorded["dead_id"]
    cluster = case.start_cluster(stays, leaving)
    assert f"remove --node {dead_id}" in wait_for_finding(stays, "upgrade-unfinished")["advice"]
    assert leaving.is_running and not (leaving.data / "address").exists()
    cluster.program.remove(stays.data, dead_id)
    assert leaving.process.wait(START_SECONDS) == 0
    stays.wait_until_serving()
    stays.client().create_secret(Name="written")
    assert stays.stop() == 0
    leaving.start(wait=False)
    assert leaving.process.wait(START_SECONDS) == 1 and "cannot come back" in leaving.log_tail(1)


@LONG
def test_a_node_that_was_removed_while_it_was_away_ends_with_a_sentence(cluster):
    _, (away, *_) = cluster.leader_and_others()
    number = cluster.number(away)
    away.kill()
    cluster.nodes.remove(away)
    cluster.run_on_any_node(lambda data: cluster.program.remove(data, number))
    for _ in range(2):
        length = away.log.stat().st_size
        away.start(same_port=True, wait=False)
        assert away.process.wait(START_SECONDS) == 0
        said = [json.loads(line) for line in away.log.read_bytes()[length:].splitlines()]
        farewell = next(line for line in said if line["message"] == "the node stops")
        assert farewell["reason"].startswith(f"node {number} was removed from the cluster")
        # What is said behind it must not sound as if the node went on, or led.
        assert [line["message"] for line in said[said.index(farewell):] if line["level"] == "notice"] == ["the node stops", "stopped"]
    cluster.join()
    cluster.wait_until_healthy()


# ---------------------------------------------------------------- status


@LONG
def test_status_says_how_the_cluster_stands(cluster):
    """0 healthy, 1 something amiss, 2 no majority; and at no time two leaders."""
    first, (second, last) = cluster.leader_and_others()
    wait_for(lambda: status(last)[0] == 0, START_SECONDS, "all to be well for the last node")

    first.kill()

    def leads_again() -> bool:
        code, seen = status(last)
        leading = [row["id"] for row in seen["nodes"] if row["role"] == "leader"]
        assert code == 1 and leading == [seen.get("leader")] * len(leading) and len(leading) <= 1
        return bool(leading)

    wait_for(leads_again, START_SECONDS, "a new leader")
    second.kill()
    wait_for(lambda: status(last)[0] == 2, START_SECONDS, "the loss of the majority to be said")
    wait_for(lambda: "leader" not in status(last)[1], START_SECONDS, "the last node to lead no more")
    for node in (first, second):
        node.start(same_port=True, wait=False)
    cluster.wait_until_healthy()


@LONG
def test_a_node_can_be_asked_to_remove_itself(cluster):
    node = cluster.nodes[0]
    done = conclave(node, "cluster", "remove", "--data-dir", str(node.data), "--node", str(cluster.number(node)))
    assert done.returncode == 0, done.stderr
    cluster.nodes.remove(node)
    wait_for(lambda: not node.is_running, START_SECONDS, "the removed node to end")
    cluster.wait_until_healthy()
