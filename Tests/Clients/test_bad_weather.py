"""What befalls the machines of a cluster: a disk that hangs, one that was copied or put back, clocks that differ. Each ends in a clear line of the
log, and never in divergence."""
from __future__ import annotations

import os
import shutil
import subprocess
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

import pytest
from harness.clock import LIBRARY
from harness.disk import ImageDisk
from harness.program import Refused
from harness.system import HarnessError

from support.authentication import INVALID_SIGNATURE
from support.cluster import Cluster
from support.disk import mounted
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import START_SECONDS, Node, new_name, new_value
from support.refusals import assert_refused
from support.waiting import wait_for
from test_ops import is_healthy

pytestmark = pytest.mark.about("kernel")


# How a node's log begins to tell that it refused a process.
REFUSAL = b"a process that claims to be another node is refused"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = Cluster(tmp_path_factory.mktemp("cluster"), options=WATCHED)
    try:
        yield made.start()
    finally:
        made.end()


def follower(cluster: Cluster) -> Node:
    return cluster.leader_and_others()[1][0]


def copy(data: Path, to: Path) -> Path:
    return Path(shutil.copytree(data, to, ignore=shutil.ignore_patterns("*.sock", "address", "ops-address")))


# ---------------------------------------------------------------- data directories


@pytest.mark.skipif(os.geteuid() != 0, reason="mounting a file system needs root")
def test_a_power_cut_right_after_init_loses_nothing(tmp_path):
    """The disk is copied while the system still keeps in memory what nobody has asked it to write: that is lost."""
    image, copied = tmp_path / "image", tmp_path / "copied"
    with open(image, "wb") as file:
        file.truncate(1 << 30)
    subprocess.run(["mkfs.ext4", "-q", "-F", str(image)], check=True)
    with mounted(tmp_path / "before", "-o", "loop", image) as disk:
        node = Node(tmp_path, data=disk / "data")
        node.init()
        subprocess.run(["cp", "--sparse=always", str(image), str(copied)], check=True)
    with mounted(tmp_path / "after", "-o", "loop", copied) as disk:
        node.data = disk / "data"
        try:
            node.start()
        finally:
            node.end()


@LONG
def test_a_copied_data_directory_cannot_run_beside_the_original(cluster, tmp_path):
    original = follower(cluster)
    assert original.stop() == 0
    copied = Node(tmp_path, data=copy(original.data, tmp_path / "data"))
    original.start(same_port=True)
    cluster.wait_until_healthy()
    try:
        copied.start(wait=False)
        assert copied.process.wait(START_SECONDS) == 1
        assert "another process runs with the identity of this node" in copied.log_tail()
    finally:
        copied.end()
    original.still_serves()
    cluster.wait_until_healthy()


@LONG
def test_a_node_is_not_kept_aside_by_peers_that_are_gone(tmp_path):
    """They refused it, for they still heard its predecessor, and will never say anything else."""
    # The anchors of an audit trail would let the log grow, and the copy would be refused as a backup.
    options = ["--audit", "false"]
    cluster = Cluster(tmp_path, options=options).start()
    first, (original, gone) = cluster.leader_and_others()
    later = Node(tmp_path / "later", options=options, log_level="info")
    later.secret_access_key = original.secret_access_key
    try:
        assert original.stop() == 0
        copy(original.data, later.data)
        original.start(same_port=True)
        cluster.wait_until_healthy()
        # The second life of the copy is younger than the original's.
        for lives in (1, 2):
            later.start(wait=False)
            for node in (first, gone):
                wait_for(lambda: node.log.read_bytes().count(REFUSAL) >= lives, START_SECONDS, "the copy to be refused")
            if lives == 1:
                later.kill()
        gone.kill()
        original.kill()
        later.wait_until_serving()
        later.client().create_secret(Name=new_name(), SecretString=new_value())
    finally:
        later.end()
        cluster.end()


def test_an_old_backup_of_a_disk_is_refused(cluster, tmp_path):
    node = follower(cluster)
    assert node.stop() == 0
    backup = copy(node.data, tmp_path / "backup")
    for _ in range(2):
        node.start(same_port=True)
        cluster.wait_until_healthy()
        assert node.stop() == 0
    present = node.data
    node.data = backup
    node.start(same_port=True, wait=False)
    assert node.process.wait(START_SECONDS) == 1
    assert "restored from a backup" in node.log_tail()
    node.data = present
    node.start(same_port=True)
    cluster.wait_until_healthy()


@LONG
def test_a_backup_of_the_present_life_is_refused_too(cluster, tmp_path):
    """As a snapshot of the machine is, which nobody stops for it."""
    node = follower(cluster)
    node.pause()
    backup = copy(node.data, tmp_path / "backup")
    node.resume()
    cluster.wait_until_healthy()
    for _ in range(10):
        node.client().create_secret(Name=new_name(), SecretString=new_value())
    # As it asks its peers how they stand, it tells them how far it is; else they hear it within a second.
    cluster.program.status(node.data)
    node.kill()
    present, node.data = node.data, backup
    node.start(same_port=True, wait=False)
    assert node.process.wait(START_SECONDS) == 1
    assert "restored from a backup" in node.log_tail()
    node.data = present
    node.start(same_port=True)
    cluster.wait_until_healthy()


# ---------------------------------------------------------------- clocks


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
@pytest.mark.parametrize("seconds", [60, -60])
@LONG
def test_clocks_apart_by_a_minute_are_told_and_harm_nothing(cluster, seconds):
    node = follower(cluster)
    assert node.stop() == 0
    length = node.log.stat().st_size
    environment = {"LD_PRELOAD": LIBRARY, "FAKETIME": f"{seconds:+d}", "DONT_FAKE_MONOTONIC": "1"}
    # libfaketime moves the environment of the first program that loads it, and Swift's runtime looks for the arguments beside it.
    node.start(same_port=True, environment=environment, skew=timedelta(seconds=seconds), through=["env"])
    cluster.wait_until_healthy()
    wait_for(lambda: "the clocks differ" in node.log.read_bytes()[length:].decode(), START_SECONDS, "the node to say so")
    name, value = new_name(), new_value()
    # A client whose clock is right is served there, too.
    node.client().create_secret(Name=name, SecretString=value)
    for other in cluster.nodes:
        assert other.client().get_secret_value(SecretId=name)["SecretString"] == value
    # The library delays the timers that a stop may wait for.
    node.kill()
    node.start(same_port=True)
    cluster.wait_until_healthy()


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
@LONG
def test_renewed_certificates_are_not_used_behind_the_back_of_a_node_that_is_away(tmp_path):
    """It could not know the new keys, and would refuse everybody."""
    cluster = Cluster(tmp_path).start()
    days = timedelta(days=21)
    environment = {"LD_PRELOAD": LIBRARY, "FAKETIME": f"+{int(days.total_seconds())}", "DONT_FAKE_MONOTONIC": "1"}

    def start_later(node):
        node.start(same_port=True, environment=environment, skew=days, through=["env"])

    def has_renewed(node):
        return "the node certificate is renewed" in node.log.read_text()

    try:
        *others, away = cluster.nodes
        for node in cluster.nodes:
            node.kill()
        for node in others:
            start_later(node)
        wait_for(lambda: all("this node's new certificate is ready" in node.log.read_text() for node in others), START_SECONDS, "the new certificates to wait")
        start_later(away)
        wait_for(lambda: away.call("ListSecrets", {}).status == 200, START_SECONDS, "the node that was away to follow")
        wait_for(lambda: all(map(has_renewed, cluster.nodes)), START_SECONDS, "every certificate to be renewed")
        for node in cluster.nodes:
            node.kill()
            start_later(node)
        wait_for(lambda: all(node.call("ListSecrets", {}).status == 200 for node in cluster.nodes), START_SECONDS, "all to know each other's new keys")
    finally:
        cluster.end()


# ---------------------------------------------------------------- a disk that hangs


@pytest.fixture
def disk(tmp_path):
    try:
        made = ImageDisk(tmp_path, "", can_slow=False)
    except (HarnessError, OSError) as error:
        pytest.skip(f"no file system of our own can be mounted here: {error}")
    yield made
    made.remove()


def freeze(disk: ImageDisk, how: str) -> None:
    """Every write to it waits until it is thawed, and no error is given."""
    subprocess.run(["fsfreeze", how, str(disk.path)], check=True, capture_output=True)


def leads_when_asked(cluster: Cluster, node: Node, number: int) -> bool:
    """A node that has not caught up is refused."""
    with suppress(Refused):
        cluster.run_on_any_node(lambda data: cluster.program.transfer(data, number))
    return cluster.leader() is node


@LONG
def test_a_leader_whose_disk_hangs_gives_way_and_comes_back(cluster, disk):
    node = follower(cluster)
    number = cluster.number(node)
    assert node.stop() == 0
    present, node.data = node.data, copy(node.data, disk.path / "data")
    node.start(same_port=True)
    try:
        cluster.wait_until_healthy()
        wait_for(lambda: leads_when_asked(cluster, node, number), START_SECONDS, "it to lead")
        freeze(disk, "--freeze")
        try:
            others = [other for other in cluster.nodes if other is not node]
            for other in others:
                other.client().create_secret(Name=new_name(), SecretString=new_value())
            wait_for(lambda: not is_healthy(node), START_SECONDS, "503, without a health check that hangs", every=0.2)
            wait_for(lambda: "the disk hangs" in node.log_tail(200), START_SECONDS, "the node to say so")
            assert wait_for_finding(node, "disk-hangs", f"node {number}")["severity"] == "critical"
        finally:
            freeze(disk, "--unfreeze")
        wait_for_no_finding(node, "disk-hangs")
        wait_for(lambda: '"the disk works again"' in node.log_tail(200), START_SECONDS, "the node to say so")
        cluster.wait_until_healthy()
        node.still_serves()
    finally:
        node.end()
        shutil.rmtree(present)
        node.data = copy(node.data, present)
    node.start(same_port=True)
    cluster.wait_until_healthy()


# ---------------------------------------------------------------- another cluster


@LONG
def test_who_belongs_to_another_cluster_is_told_so(cluster, make_node):
    stranger = make_node().start()
    # A client that trusts our authority and brings a key of theirs, of the same id as ours.
    assert_refused(cluster.nodes[0].call("ListSecrets", {}, by=stranger.signer), INVALID_SIGNATURE)
    # A node with a token of theirs.
    token = cluster.program.token(stranger.data)
    lost = Node(stranger.directory / "lost")
    lost.start(wait=False, options=["--join", cluster.nodes[0].peer_address], environment={"CONCLAVE_JOIN_TOKEN": token})
    assert lost.process.wait(START_SECONDS) == 1
    assert "belongs to another cluster than the token" in lost.log_tail()
