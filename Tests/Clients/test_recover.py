"""`conclave cluster recover`: a cluster that has lost its majority for good goes on with a survivor."""
from __future__ import annotations

import json
import shutil

import pytest

from support.cluster import Cluster
from support.marks import LONG
from support.node import START_SECONDS, Node, new_value
from support.operator import conclave, refusal
from support.waiting import wait_for

pytestmark = [pytest.mark.about("kernel", "recovery"), pytest.mark.timeout(300)]


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path / "cluster").start()
    yield made
    made.end()


def recover(node: Node, *options: str):
    return conclave("cluster", "recover", "--data-dir", node.data, *node.options, *options)


def plan(node: Node) -> dict:
    done = recover(node, "--dry-run", "--format", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@LONG
def test_a_majority_that_answers_is_not_overruled(cluster):
    running, stopped = cluster.nodes[0], cluster.nodes[2]
    assert "another process runs" in refusal(recover(running))
    stopped.stop()
    # A plan waits for the others for some seconds only.
    found = wait_for(lambda: (seen := plan(stopped))["answering"] == [1, 2] and seen, START_SECONDS, "both others to answer")
    assert "majority" in found["obstacle"] and not found["is_recovered"]
    for options in ([], ["--accept-data-loss"]):
        blocked = recover(stopped, *options)
        assert blocked.returncode == 1 and "nothing was changed" in blocked.stderr and "majority" in blocked.stderr
    stopped.start(same_port=True)
    cluster.wait_until_healthy()


@LONG
def test_a_survivor_goes_on_and_new_nodes_join(cluster, tmp_path):
    values = {f"s{number}": new_value() for number in range(20)}
    client = cluster.nodes[0].client()
    for name, value in values.items():
        client.create_secret(Name=name, SecretString=value)
    *lost, survivor = cluster.nodes
    # A write is acknowledged by a majority, which the survivor need not belong to: it has everything once it reads everything.
    assert survivor.client().get_secret_value(SecretId="s19")["SecretString"] == values["s19"]
    for node in lost:
        node.kill()
    # What the survivor has can be saved before anything else is tried.
    assert "--local" in refusal(conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", survivor.data))
    saved = conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", survivor.data, "--local", "--format", "json")
    assert saved.returncode == 0 and json.loads(saved.stdout)["secrets"] == len(values), saved.stderr
    survivor.kill()
    seal_key = shutil.move(survivor.data / "seal.key", tmp_path / "seal.key")
    survivor.options = ["--seal-key-file", str(seal_key)]

    found = plan(survivor)
    assert (found["node"], found["voters"], found["answering"]) == (3, [1, 2, 3], []) and "obstacle" not in found
    assert found["last_entry"]["index"] >= found["committed"] >= len(values)
    unconfirmed = recover(survivor)
    assert unconfirmed.returncode == 1 and "nothing was changed" in unconfirmed.stderr
    assert recover(survivor, "--dry-run", "--accept-data-loss").returncode == 0
    assert plan(survivor) == found, "a plan changes nothing"
    done = recover(survivor, "--accept-data-loss")
    assert done.returncode == 0 and "only member" in done.stdout, done.stderr
    assert f"conclave serve --data-dir '{survivor.data}' --seal-key-file '{seal_key}' --listen 127.0.0.1:{survivor.port} " in done.stdout
    again = recover(survivor, "--accept-data-loss")
    assert again.returncode == 0 and "only member already" in again.stdout

    survivor.start(same_port=True)
    cluster.nodes = [survivor]
    for _ in range(2):
        cluster.join()
    cluster.wait_until_healthy()
    for node in cluster.nodes:
        for name, value in values.items():
            assert node.client().get_secret_value(SecretId=name)["SecretString"] == value
    assert sorted(member.id for member in cluster.program.status(survivor.data).members) == [3, 4, 5]

    # One that was lost comes back, and belongs to nothing.
    lost[0].start(same_port=True, wait=False)
    try:
        wait_for(lambda: "refused by peer" in lost[0].log_tail(200) or not lost[0].is_running, START_SECONDS, "the lost node to be refused")
        cluster.wait_until_healthy()
        cluster.nodes[1].client().create_secret(Name="after", SecretString=new_value())
    finally:
        lost[0].end()


@LONG
def test_a_survivor_keeps_out_lost_members_that_it_never_heard_of(cluster):
    """It was away while they joined, so its copy of the registry does not name them, nor their removal."""
    first, second, survivor = cluster.nodes
    survivor.client().create_secret(Name="kept", SecretString=new_value())
    survivor.kill()
    for old in (first, second):
        cluster.join()
        cluster.remove(old)
    lost = [node for node in cluster.nodes if node is not survivor]
    for node in lost:
        node.kill()
    assert recover(survivor, "--accept-data-loss").returncode == 0
    survivor.start(same_port=True)
    length = survivor.log.stat().st_size
    try:
        for node in lost:
            node.start(same_port=True, wait=False)
        wait_for(lambda: survivor.log.read_text()[length:].count("node not allowed") > 1, START_SECONDS, "the lost nodes to be refused")
        survivor.client().create_secret(Name="after", SecretString=new_value())
        assert [member.id for member in cluster.program.status(survivor.data).members] == [3]
    finally:
        for node in lost:
            node.end()
