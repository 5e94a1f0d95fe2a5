"""The records that a node cannot forward itself reach the sink and the archive from the other nodes' copies."""

from __future__ import annotations

import gzip
import json
import shutil
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import records, wait_until_anchored
from support.audit_copies import audited_cluster, restart, wait_until_copied
from support.audit_sink import running_sink
from support.certificates import Authority
from support.findings import findings_with_code
from support.marks import LONG
from support.metrics import metrics
from support.node import new_name
from support.operator import conclave
from support.waiting import wait_for

pytestmark = [pytest.mark.about("audit"), LONG]


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path)


@pytest.fixture
def sink(authority):
    with running_sink(authority) as receiver:
        receiver.accepting.set()
        yield receiver


@pytest.fixture
def cluster(request, tmp_path, authority, sink):
    header = tmp_path / "header"
    header.write_text("Bearer word\n")
    options = ["--audit-sink", f"https://{sink.address}/in", "--audit-sink-authorization-file", str(header)]
    options += getattr(request, "param", [])
    yield from audited_cluster(tmp_path, 3, *options, "--audit-ca-file", str(authority.file))


def write_secrets(cluster, node):
    """Returns the request IDs of the writes, once the other nodes have their records."""
    names = [new_name() for _ in range(10)]
    client = node.client()
    answers = [client.create_secret(Name=name, SecretString="x") for name in names]
    wait_until_copied(cluster, node, names[-1])
    return {answer["ResponseMetadata"]["RequestId"] for answer in answers}


def write_while_the_sink_fails(cluster, sink, node):
    wait_for(lambda: metrics(node)['conclave_audit_unforwarded_records{to="sink"}'] == 0, 60, "the first records")
    sink.refusals = 1 << 30
    return write_secrets(cluster, node)


def saved_position(node, number):
    """The first record of node `number` that the sink lacks, as `node` has saved it. Nodes save that every 5 s."""
    file = node.data / "audit/forwarded-copies"
    pairs = json.loads(file.read_text().splitlines()[1])["sink"] if file.exists() else []
    return dict(zip(pairs[::2], pairs[1::2])).get(number, 0)


def backlog(node, number):
    return findings_with_code(node, "audit-not-forwarded", f"sink of node {number}")


def wait_for_all_records(sink, node, writes):
    """Waits until the sink has the trails' records, as they are there."""
    exported = [json.loads(line) for line in conclave("audit", "export", "--data-dir", node.data).stdout.splitlines()]
    assert writes <= {record["requestID"] for record in exported}
    wait_for(lambda: all(record in sink.posted for record in exported), 90, "the records", every=0.5)
    assert len({record["eventID"] for record in sink.posted if record.get("requestID") in writes}) == len(writes)


@pytest.mark.parametrize("is_killed", [False, True])
def test_records_of_a_removed_node_are_a_finding_until_the_sink_has_them(cluster, sink, is_killed):
    *survivors, node = cluster.nodes
    wait_for(lambda: saved_position(survivors[0], 3) > 1, 30, "the saved position")
    writes = write_while_the_sink_fails(cluster, sink, node)
    if is_killed:
        node.kill()
    wait_for(
        lambda: conclave("cluster", "remove", "--node", 3, "--data-dir", survivors[0].data).returncode == 0,
        60,
        "the removal",
    )
    node.end()
    cluster.nodes.remove(node)
    wait_for(lambda: backlog(survivors[1], 3), 30, "the finding", every=0.3)

    # The copies and the position outlast a restart of all nodes, even with no room for copies.
    for survivor in survivors:
        survivor.stop()
    for survivor in survivors:
        survivor.start(same_port=True, wait=False, options=["--audit-copy-keep-bytes", "1"])
    cluster.wait_until_healthy()
    wait_for(lambda: backlog(survivors[0], 3), 30, "the finding", every=0.3)
    sink.refusals = 0
    wait_for(lambda: writes <= {record.get("requestID") for record in sink.posted}, 90, "the writes")
    wait_for(lambda: not backlog(survivors[0], 3), 30, "the finding's end", every=0.3)
    places = Counter((it["conclave"]["node"], it["conclave"]["record"]) for it in sink.posted if "conclave" in it)
    numbers = {number for node_number, number in places if node_number == 3}
    assert numbers == set(range(1, max(numbers) + 1)) and places[3, 1] == 1
    wait_for(lambda: not list((survivors[0].data / "audit-copies/node-3").glob("*.packed")), 30, "the pruning")


def test_records_of_a_node_that_is_down_arrive_and_are_repeated_with_their_ids(cluster, sink):
    survivor, _, node = cluster.nodes
    writes = write_while_the_sink_fails(cluster, sink, node)
    node.kill()
    sink.refusals = 0
    wait_for_all_records(sink, survivor, writes)
    node.start(same_port=True)
    wait_for(lambda: metrics(node)['conclave_audit_unforwarded_records{to="sink"}'] == 0, 60, "its own delivery")
    wait_for_all_records(sink, survivor, writes)


def test_records_that_a_node_has_lost_arrive(cluster, sink):
    survivor, _, node = cluster.nodes
    writes = write_while_the_sink_fails(cluster, sink, node)
    restart(cluster, node, change=lambda: shutil.rmtree(node.data / "audit"))
    sink.refusals = 0
    wait_for(lambda: writes <= {record.get("requestID") for record in sink.posted}, 90, "the writes")
    wait_for_all_records(sink, survivor, writes)


@pytest.mark.parametrize("cluster", [["--audit-copy-keep-bytes", "0"]], ids=["no copies"], indirect=True)
@pytest.mark.parametrize("end", ["kill", "stop"])
def test_anchored_writes_that_only_their_lost_node_had_arrive(cluster, sink, end):
    survivor, _, node = cluster.nodes
    client = node.client()
    wait_until_anchored(node)
    sink.refusals = 1 << 30
    # So many writes at once would also send anchors of their own.
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: client.create_secret(Name=new_name(), SecretString="x"), range(150)))
    wait_until_anchored(node)
    getattr(node, end)()
    wait_for(
        lambda: conclave("cluster", "remove", "--node", 3, "--data-dir", survivor.data).returncode == 0,
        60,
        "the removal",
    )
    sink.refusals = 0
    writes = {answer["ResponseMetadata"]["RequestId"] for answer in answers}
    wait_for(lambda: writes <= {record.get("requestID") for record in sink.posted}, 60, "the writes")


@pytest.fixture
def archiving_cluster(tmp_path, s3_store, s3_proxy):
    bucket = s3_store.new_bucket()
    for cluster in audited_cluster(tmp_path, 3, "--audit-archive-url", f"s3://{bucket}/trail", *s3_proxy.flags):
        yield cluster, bucket


def test_archive_gets_the_last_batch_of_a_lost_node(archiving_cluster, s3_store, s3_proxy):
    cluster, bucket = archiving_cluster
    survivor, _, node = cluster.nodes
    writes = write_secrets(cluster, node)
    node.kill()
    wait_for(
        lambda: conclave("cluster", "remove", "--node", 3, "--data-dir", survivor.data).returncode == 0,
        60,
        "the removal",
    )
    exported = [record for record in records(survivor) if record["conclave"]["node"] == 3]
    assert writes <= {record["requestID"] for record in exported}

    def archived():
        objects = [s3_store.read(bucket, key) for key in s3_store.keys(bucket) if "/node-3-" in key]
        return [json.loads(line) for content in objects for line in gzip.decompress(content).splitlines()]

    wait_for(lambda: (found := archived()) and all(record in found for record in exported), 30, "the archive", every=1)
    done = conclave("audit", "verify", f"s3://{bucket}/trail", *s3_proxy.flags)
    assert done.returncode == 0, done
