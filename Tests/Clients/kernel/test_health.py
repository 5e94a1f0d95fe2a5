"""A node that makes no progress is unhealthy: its state store hangs, its disk is slow, or its log conflicts with the
leader's. So is one whose API certificate is not valid.
"""

from __future__ import annotations

import json
import shutil
import signal
from datetime import datetime, timedelta, timezone

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness.syncs import failing_syncs
from support import findings
from support.certificates import Authority
from support.cluster import Cluster
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import START_SECONDS, new_name, new_value
from support.operator import conclave, refusal
from support.waiting import wait_for
from test_bad_weather import copy, leads_when_asked
from test_ops import is_healthy

pytestmark = pytest.mark.about("kernel")

CLUSTER_OPTIONS = WATCHED


def restart(cluster: Cluster, node, environment: dict) -> None:
    assert node.stop() == 0
    node.start(same_port=True, environment=environment)
    cluster.wait_until_healthy()


def test_leader_with_a_hung_state_store_is_unhealthy_and_steps_down(own_cluster, tmp_path):
    _, (node, other) = own_cluster.leader_and_others()
    number = own_cluster.number(node)
    trigger = tmp_path / "trigger"
    name = new_name()
    restart(own_cluster, node, failing_syncs("state/data.mdb", trigger, seconds=600))
    wait_for(lambda: leads_when_asked(own_cluster, node, number), START_SECONDS, "the node to lead")
    assert is_healthy(node)

    trigger.touch()
    other.client().create_secret(Name=name, SecretString=new_value())
    assert wait_for_finding(node, "disk-hangs", f"node {number}")["severity"] == "critical"
    assert not is_healthy(node)
    wait_for(lambda: own_cluster.leader() is not node, START_SECONDS, "another leader", every=0.2)
    value = new_value()
    other.client().put_secret_value(SecretId=name, SecretString=value)
    assert findings.findings_with_code(other, "disk-hangs", f"node {number}")
    table = conclave("cluster", "status", "--data-dir", other.data, "--format", "json")
    assert (
        table.returncode == 1
        and next(row for row in json.loads(table.stdout)["nodes"] if row["id"] == number)["lag"] > 0
    )
    assert "hangs" in refusal(conclave("cluster", "transfer-leader", "--to", number, "--data-dir", other.data))

    trigger.unlink()
    wait_for_no_finding(node, "disk-hangs")
    assert is_healthy(node) and node.client().get_secret_value(SecretId=name)["SecretString"] == value


@LONG
def test_slow_disk_raises_a_finding(own_cluster, tmp_path):
    leader, (node, _) = own_cluster.leader_and_others()
    number = own_cluster.number(node)
    trigger = tmp_path / "trigger"
    restart(own_cluster, node, failing_syncs(".wal", trigger, seconds=3))
    trigger.touch()

    def is_reported_under_writes() -> bool:
        leader.client().create_secret(Name=new_name())
        return bool(findings.findings_with_code(leader, "disk-slow"))

    wait_for(is_reported_under_writes, 60, "the finding", every=0.5)
    assert [
        (finding["subject"], finding["severity"]) for finding in findings.findings_with_code(leader, "disk-slow")
    ] == [(f"node {number}", "warning")]


def lose_a_committed_write(cluster: Cluster, name: str) -> tuple:
    """Rolls the third node back to an older data directory, so that only the first node has the secret. Returns the
    first node and its ID.
    """
    first, second, third = cluster.nodes
    number = cluster.number(first)
    assert third.stop() == 0
    older = copy(third.data, cluster.directory / "older")
    third.start(same_port=True)
    cluster.wait_until_healthy()
    assert second.stop() == 0
    secret = {"Name": name, "SecretString": "confirmed", "ClientRequestToken": name}
    wait_for(lambda: first.call("CreateSecret", secret).status == 200, START_SECONDS, "the write")
    third.kill()
    assert first.stop() == 0
    shutil.rmtree(third.data)
    copy(older, third.data)
    for node in (second, third):
        node.start(same_port=True, wait=False)
    second.wait_until_serving()
    second.client().create_secret(Name=new_name())
    first.start(same_port=True, wait=False)
    return first, number


def test_node_with_a_committed_write_the_others_lost_stays_out_and_keeps_it(own_cluster, tmp_path):
    name = new_name()
    snapshot = tmp_path / "kept"
    first, number = lose_a_committed_write(own_cluster, name)
    second = own_cluster.nodes[1]
    finding = wait_for_finding(second, "log-conflict", f"node {number}")
    assert finding["severity"] == "critical" and f"Keep the data directory of node {number}" in finding["advice"]
    assert not is_healthy(first)
    assert "No further node may be lost" in conclave("cluster", "status", "--data-dir", second.data).stdout

    # With the other nodes down, the node can only learn of the conflict from its own disk.
    for node in own_cluster.nodes:
        node.kill()
    first.start(same_port=True)
    assert (
        findings.findings_with_code(first, "log-conflict")
        and first.call("GetSecretValue", {"SecretId": name}).status == 503
    )
    for node in own_cluster.nodes[1:]:
        node.start(same_port=True, wait=False)
    second.wait_until_serving()

    def is_in_trail() -> bool:
        return name in conclave("audit", "search", "--action", "CreateSecret", "--data-dir", second.data).stdout

    wait_for(is_in_trail, START_SECONDS, "the lost write to be found", every=0.5)
    for command in (
        ["save", snapshot, "--local", "--data-dir", first.data],
        ["restore-secret", name, "--from", snapshot, "--data-dir", second.data],
    ):
        done = conclave("operator", "snapshot", *command)
        assert done.returncode == 0, done.stderr
    assert second.client().get_secret_value(SecretId=name)["SecretString"] == "confirmed"
    removal = conclave("cluster", "remove", "--node", number, "--data-dir", second.data)
    assert removal.returncode == 0 and "Keep its data directory" in removal.stderr
    wait_for(lambda: not first.is_running, START_SECONDS, "the removed node to end")


@LONG
def test_cluster_can_be_recovered_from_the_conflicting_node(own_cluster):
    name = new_name()
    first, number = lose_a_committed_write(own_cluster, name)
    wait_for_finding(first, "log-conflict", f"node {number}")
    own_cluster.end()
    done = conclave("cluster", "recover", "--accept-data-loss", "--data-dir", first.data)
    assert done.returncode == 0, done.stderr
    assert first.start(same_port=True).client().get_secret_value(SecretId=name)["SecretString"] == "confirmed"


@pytest.mark.parametrize("first_day", [-2, pytest.param(1, marks=LONG)], ids=["expired", "not yet valid"])
def test_node_with_an_invalid_api_certificate_is_unhealthy_but_counts(make_node, tmp_path, first_day):
    authority = Authority(tmp_path)
    path, key = authority.issue()
    valid = x509.load_pem_x509_certificate(path.read_bytes())
    begin = datetime.now(timezone.utc) + timedelta(days=first_day)
    builder = (
        x509.CertificateBuilder(valid.issuer, valid.subject, valid.public_key(), 2, extensions=list(valid.extensions))
        .not_valid_before(begin)
        .not_valid_after(begin + timedelta(days=1))
    )
    signer = serialization.load_pem_private_key((tmp_path / "authority.key").read_bytes(), None)
    path.write_bytes(builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
    node = make_node().start(
        wait=False, options=[*WATCHED, "--tls-certificate-file", str(path), "--tls-key-file", str(key)]
    )
    node.wait_for_start((node.data / "address").exists)
    wait_for(lambda: conclave("cluster", "status", "--data-dir", node.data).returncode == 0, 30, "a healthy cluster")
    assert not is_healthy(node)

    authority.issue()
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: is_healthy(node), 30, "200")
