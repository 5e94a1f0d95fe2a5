"""One node's clock is wrong by days or years. This must cause nothing irreversible, and must be reported to the
operator.
"""

from __future__ import annotations

import json
import signal
import socket
import ssl
import time
import urllib.error
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta, timezone

import pytest

from harness.clock import LIBRARY
from harness.network import free_ports
from support import audit
from support.admin import run_admin
from support.clock import DAY, jump_clock, start_with_fake_clock
from support.cluster import Cluster
from support.findings import wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.metrics import metrics
from support.node import START_SECONDS, Node, new_name, new_value, with_options
from support.operator import conclave, refusal
from support.running import running_cluster
from support.seals import open_node, operator, wait_until
from support.waiting import wait_for
from test_ops import is_healthy

pytestmark = [
    pytest.mark.about("kernel"),
    pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime"),
]


@contextmanager
def skewed_clock(node: Node, days: int) -> Iterator[None]:
    jump_clock(node, days)
    try:
        yield
    finally:
        jump_clock(node, 0)
        # After a backward jump the node's timers would stall for days (see `Clock`), so restart it.
        if days < 0:
            node.kill()
            start_with_fake_clock(node)


@contextmanager
def cluster_with_fake_clocks(directory, count: int) -> Iterator[Cluster]:
    with running_cluster(directory, count, options=audit.AUDITED) as cluster:
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            start_with_fake_clock(node)
        cluster.wait_until_healthy()
        yield cluster


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    with cluster_with_fake_clocks(tmp_path_factory.mktemp("cluster"), 3) as made:
        yield made


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.wait_until_healthy()
    return shared_cluster


def compare_clocks(cluster: Cluster) -> None:
    """Forces a clock comparison: a status query makes a node poll its peers now instead of within the next second."""
    for node in cluster.nodes:
        assert conclave("cluster", "status", "--data-dir", node.data).returncode == 1


def logged_since(node: Node):
    length = node.log.stat().st_size
    return lambda: node.log.read_bytes()[length:].decode()


def served_certificate(node: Node) -> dict:
    """Returns the node's TLS certificate, as verified by a client with a correct clock."""
    context = ssl.create_default_context(cafile=node.ca_file)
    with (
        socket.create_connection(("127.0.0.1", node.port), timeout=30) as plain,
        context.wrap_socket(plain, server_hostname="127.0.0.1") as link,
    ):
        return link.getpeercert()


def test_leader_whose_clock_jumps_ahead_deletes_nothing_and_steps_down(cluster):
    leader, (other, _) = cluster.leader_and_others()
    secrets = other.client()
    kms = other.client(service="kms")
    name = new_name()
    number = cluster.number(leader)
    secrets.create_secret(Name=name, SecretString=new_value())
    secrets.delete_secret(SecretId=name, RecoveryWindowInDays=7)
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.schedule_key_deletion(KeyId=key, PendingWindowInDays=7)
    log = logged_since(leader)

    with skewed_clock(leader, 26):
        wait_for(lambda: cluster.leader() is not leader, 30, "another leader", every=0.2)
        compare_clocks(cluster)
        assert "clock" in refusal(conclave("cluster", "transfer-leader", "--to", number, "--data-dir", other.data))
        assert "this node's clock is wrong" in log()

    cluster.wait_until_healthy()
    secrets.restore_secret(SecretId=name)
    kms.cancel_key_deletion(KeyId=key)
    wait_for(lambda: "agrees with the majority's again" in log(), 30, "the node to log that its clock is right")
    assert "certificate is renewed" not in log()


@LONG
def test_node_with_a_wrong_clock_is_unhealthy(cluster):
    leader, (node, _) = cluster.leader_and_others()
    number = cluster.number(node)
    with skewed_clock(node, 8):
        assert not is_healthy(node) and is_healthy(leader)
        assert (metrics(node)["conclave_clock_wrong"], metrics(leader)["conclave_clock_wrong"]) == (1, 0)
        for asked in (leader, node):
            shown = conclave("cluster", "status", "--data-dir", asked.data)
            assert shown.returncode == 1 and f"The clock of node {number} is more than five minutes" in shown.stdout
        rows = json.loads(run_admin(leader, "cluster", "status").stdout)["nodes"]
        assert [row["clock"] for row in rows] == ["wrong" if row["id"] == number else "confirmed" for row in rows]
        wait_for(
            lambda: metrics(leader)[f'conclave_peer_clock_ahead_seconds{{peer="{number}"}}'] > 7 * DAY,
            30,
            "the difference",
        )
        assert wait_for_finding(leader, "clock-wrong", f"node {number}")["severity"] == "critical"
    wait_for_no_finding(leader, "clock-wrong")
    wait_for(lambda: is_healthy(node), 30, "the node to be healthy again")


def test_a_follower_whose_clock_is_behind_shortens_no_recovery_window(cluster):
    leader, (node, _) = cluster.leader_and_others()
    name = new_name()
    value = new_value()
    leader.client().create_secret(Name=name, SecretString=value)
    with skewed_clock(node, -8):
        # Also sign with the node's wrong time, because SDKs adopt the time of a server that rejects their signature.
        for signer, status in ((with_options(node.signer, skew=timedelta(days=-8)), 400), (node.signer, 503)):
            assert node.call("DeleteSecret", {"SecretId": name, "RecoveryWindowInDays": 7}, by=signer).status == status
        assert node.client().get_secret_value(SecretId=name)["SecretString"] == value
    assert "DeletedDate" not in leader.client().describe_secret(SecretId=name)


@LONG
def test_follower_whose_clock_is_ahead_creates_no_future_timestamps(cluster):
    leader, (node, _) = cluster.leader_and_others()
    name = new_name()
    leader.client().create_secret(Name=name, SecretString=new_value())
    certificate = served_certificate(node)
    log = logged_since(node)
    with skewed_clock(node, 500):
        ahead = with_options(node.signer, skew=timedelta(days=500))
        assert (
            node.call(
                "PutSecretValue", {"SecretId": name, "SecretString": "x", "ClientRequestToken": "8" * 32}, by=ahead
            ).status
            == 400
        )
        node.client().get_secret_value(SecretId=name)
        session = node.client(service="sts").get_session_token(DurationSeconds=900)["Credentials"]
        assert session["Expiration"] < datetime.now(timezone.utc) + timedelta(hours=1)
        assert "clock" in refusal(conclave("cluster", "token", "create", "--data-dir", node.data))
        node.process.send_signal(signal.SIGHUP)
        wait_for(lambda: "no certificate is issued" in log(), 30, "the refusal to issue a certificate")
        assert served_certificate(node) == certificate
    read = wait_for(
        lambda: leader.client().describe_secret(SecretId=name).get("LastAccessedDate"),
        30,
        "the date of the read",
        every=0.2,
    )
    assert read <= datetime.now(timezone.utc)


@LONG
def test_node_started_with_a_wrong_clock_keeps_its_audit_files_and_membership(cluster):
    _, (node, _) = cluster.leader_and_others()
    audit.wait_until_anchored(node)
    packed = wait_for(lambda: set((node.data / "audit").glob("*.packed")), START_SECONDS, "a compressed audit file")
    assert node.stop() == 0
    log = logged_since(node)
    start_with_fake_clock(node, days=500, wait=False)
    try:
        wait_for((node.data / "address").exists, START_SECONDS, "the node to listen")
        assert ssl.cert_time_to_seconds(served_certificate(node)["notAfter"]) < time.time() + 91 * DAY
        # By this node's clock, its peers' certificates have expired. When it logs that, it has already scanned its
        # audit files.
        wait_for(
            lambda: "expired" in log() and "conclave_waiting_reads" in metrics(node),
            START_SECONDS,
            "the node to refuse its peers",
        )
        assert not is_healthy(node)
    finally:
        node.kill()
        start_with_fake_clock(node)
    assert packed <= set((node.data / "audit").glob("*.packed"))
    cluster.wait_until_healthy()


@LONG
def test_a_node_whose_clock_is_wrong_does_not_campaign(cluster):
    _, (node, _) = cluster.leader_and_others()
    log = logged_since(node)
    with skewed_clock(node, 8):
        compare_clocks(cluster)
        for _ in range(3):
            assert conclave("cluster", "transfer-leader", "--data-dir", node.data).returncode == 0
        # Pause the leader instead of killing it, so that the node keeps both peers' clock readings while its election
        # timer expires.
        leader = cluster.leader()
        last = next(other for other in cluster.nodes if other not in (node, leader))
        leader.pause()
        try:
            wait_for(
                lambda: metrics(last)["conclave_raft_is_leader"],
                30,
                "the node with a right clock to lead",
                every=0.1,
            )
        finally:
            leader.resume()
        assert not {"candidate", "leader"} & {json.loads(line).get("role") for line in log().splitlines()}


@LONG
def test_node_opened_with_its_clock_ahead_still_obeys_a_later_close(cluster):
    leader, (second, node) = cluster.leader_and_others()
    assert node.stop() == 0
    # Write the file that `operator open` would leave if the clock were eight days ahead.
    (node.data / "closing").write_text(f"conclave-closing-1 open {int(time.time() + 8 * DAY) * 1000}\n")
    start_with_fake_clock(node)
    wait_for(
        lambda: int((node.data / "closing").read_text().split()[2]) <= time.time() * 1000,
        30,
        "the number to be corrected",
    )
    node.kill()
    operator(leader, "close")
    for other in (leader, second):
        wait_until(other, "closed")
        open_node(other)
    start_with_fake_clock(node, wait=False)
    wait_until(node, "closed")
    open_node(node)


@LONG
def test_two_nodes_with_different_clocks_serve_reads_and_report_the_dispute(tmp_path):
    with cluster_with_fake_clocks(tmp_path, 2) as pair:
        right, wrong = pair.nodes
        name = new_name()
        right.client().create_secret(Name=name, SecretString=new_value())
        with skewed_clock(wrong, 8):
            shown = conclave("cluster", "status", "--data-dir", right.data)
            assert shown.returncode == 1 and "No majority of the nodes agrees on the time" in shown.stdout
            assert is_healthy(right) and not is_healthy(wrong)
            right.client().get_secret_value(SecretId=name)
            wait_for_finding(right, "clocks-disputed")
        wait_for_no_finding(right, "clocks-disputed")
        right.client().put_secret_value(SecretId=name, SecretString=new_value())


@LONG
def test_health_is_not_ok_before_the_api_listens(make_node):
    node = make_node(port=free_ports(1)[0], options=["--ops-listen", "127.0.0.1:0"])

    def reports_healthy() -> bool:
        try:
            return is_healthy(node)
        except (urllib.error.URLError, ConnectionError):
            return False

    for _ in range(3):
        node.start(same_port=True, wait=False)
        wait_for(reports_healthy, START_SECONDS, "a healthy node", every=0)
        socket.create_connection(("127.0.0.1", node.port), timeout=30).close()
        node.kill()
        (node.data / "ops-address").unlink()
