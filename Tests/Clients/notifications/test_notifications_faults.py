"""Critical findings whose cause also hinders their delivery: the state, the log, the disk, the trail or the clock."""

from __future__ import annotations

import os
import shutil

import pytest

from harness.clock import LIBRARY
from harness.state_file import StateFile
from harness.syncs import failing_syncs
from harness.system import write_whole
from support.clock import start_with_fake_clock
from support.cluster import Cluster
from support.files import damage_command
from support.keys import SHORT
from support.marks import LONG
from support.node import new_name
from support.notifications import SECONDS, notify, running_receiver
from support.operator import conclave
from support.waiting import wait_for

pytestmark = [pytest.mark.about("notifications"), LONG, pytest.mark.timeout(400)]


@pytest.fixture
def receiver(tmp_path):
    with running_receiver(tmp_path / "receiver") as running:
        yield running


@pytest.fixture
def only_node(make_node, receiver):
    node = make_node(options=SHORT).start()
    receiver.add_to(node)
    return node


@pytest.fixture
def cluster(tmp_path):
    made = Cluster(tmp_path, options=SHORT)
    try:
        yield made
    finally:
        made.end()


def subjects(receiver, code, kind="finding.began"):
    return sorted(event["finding"]["subject"] for event in receiver.events(kind, code))


def block_repair(node):
    """Records recurring damage, so that the node does not rebuild its state from its short log."""
    (node.data / "state-damage").write_text('{"foundAt":0,"cause":"a test","isRecurring":true}')


def damage_table(node, table):
    file = StateFile(node.data)
    file.corrupt_value(file.row(table))


@pytest.mark.parametrize("part", ["proposals", "notifications", "cluster", "file"])
def test_only_node_announces_its_damage_and_the_repair(only_node, receiver, part):
    copy = only_node.data / "receivers"
    if part != "proposals":
        wait_for(copy.exists, SECONDS, "the copy of the receivers")
    assert only_node.stop() == 0
    if part == "proposals":
        copy.unlink(missing_ok=True)
    if part == "file":
        shutil.rmtree(only_node.data / "state")
    else:
        damage_table(only_node, part)
    block_repair(only_node)
    only_node.start(wait=False)
    receiver.wait_for_event("finding.began", "state-damaged")

    assert only_node.stop() == 0
    (only_node.data / "state-damage").unlink()
    only_node.start()
    receiver.wait_for_event("finding.ended", "state-damaged")
    assert subjects(receiver, "state-damaged") == ["node 1"]


@pytest.mark.parametrize("count", [1, 2, 3])
def test_each_damaged_node_of_three_is_announced(cluster, receiver, count):
    receiver.add_to(cluster.start().nodes[0])
    for node in cluster.nodes[:count]:
        assert notify(node, "list")["receivers"]
    for node in cluster.nodes[:count]:
        assert node.stop() == 0
        damage_table(node, "proposals")
        block_repair(node)
    for node in cluster.nodes[:count]:
        node.start(same_port=True, wait=False)
    expected = [f"node {number + 1}" for number in range(count)]
    wait_for(lambda: subjects(receiver, "state-damaged") == expected, SECONDS, "one event for each damaged node")


def test_copy_of_the_receivers_follows_the_state(only_node, receiver):
    copy = only_node.data / "receivers"
    wait_for(copy.exists, SECONDS, "the copy")
    first = copy.read_bytes()
    assert receiver.host.encode() not in first
    assert conclave("operator", "rotate-keys", "--data-dir", only_node.data).returncode == 0
    wait_for(lambda: copy.read_bytes() != first, SECONDS, "a copy under the new key")
    copy.write_bytes(b"damaged")
    wait_for(lambda: len(copy.read_bytes()) == len(first), SECONDS, "the repair of the copy")
    notify(only_node, "remove", "ops")
    wait_for(lambda: not copy.exists(), SECONDS, "the removal of the copy")


def test_damaged_log_is_announced_without_a_leader(only_node, receiver, tmp_path):
    state = only_node.data / "state" / "data.mdb"
    assert only_node.stop() == 0
    earlier = shutil.copy(state, tmp_path)
    only_node.start()
    for _ in range(5):
        only_node.client().create_secret(Name=new_name(), SecretString="x")
    assert only_node.stop() == 0
    shutil.copy(earlier, state)
    damage_command(only_node, -4)
    only_node.start(wait=False)
    receiver.wait_for_event("finding.began", "log-damaged")


@pytest.mark.parametrize("path_part", [".wal", "state/data.mdb", "/"])
def test_hanging_disk_of_an_only_node_is_announced(make_node, receiver, tmp_path, path_part):
    trigger = tmp_path / "trigger"
    node = make_node(options=SHORT).start(environment=failing_syncs(path_part, trigger, seconds=600))
    receiver.add_to(node)
    trigger.touch()
    try:
        with node.connect() as connection:
            connection.send(node.sign("CreateSecret", {"Name": "hangs"}).render())
            receiver.wait_for_event("finding.began", "disk-hangs")
    finally:
        trigger.unlink()
    receiver.wait_for_event("finding.ended", "disk-hangs")


def test_failing_trail_and_deleted_state_are_announced(only_node, receiver):
    # The node abandons a file whose length has changed, and cannot create the next one.
    (only_node.data / "audit" / "next").mkdir()
    os.truncate(max((only_node.data / "audit").glob("*.records")), 5 << 20)
    wait_for(lambda: only_node.call("ListSecrets", {}).status == 503, SECONDS, "a refusal", every=0.2)
    receiver.wait_for_event("finding.began", "audit-failing")
    (only_node.data / "state" / "data.mdb").unlink()
    receiver.wait_for_event("finding.began", "state-deleted")
    only_node.kill()


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
@pytest.mark.parametrize(("count", "code"), [(2, "clocks-disputed"), (3, "clock-wrong")])
def test_wrong_clock_is_announced(cluster, receiver, count, code):
    receiver.add_to(cluster.start(count).nodes[0])
    node = cluster.leader()
    node.kill()
    start_with_fake_clock(node)
    cluster.wait_until_healthy()
    write_whole(node.directory / "clock", "+3600\n")
    receiver.wait_for_event("finding.began", code)
