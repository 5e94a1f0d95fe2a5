"""`conclave status` and its findings on nodes, disks and certificates. Tests cause each fault for real, and clear it by
following the advice.
"""

from __future__ import annotations

import json
import os
import re
import signal
import time
from datetime import datetime, timedelta, timezone

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness.clock import LIBRARY
from harness.network import free_ports
from support import findings
from support.certificates import Authority
from support.clock import jump_clock, start_with_fake_clock
from support.cluster import Cluster
from support.disk import small_file_system
from support.findings import WATCHED, run_advice, wait_for_finding, wait_for_no_finding
from support.keys import SHORT
from support.load import Load
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.parameters import User, statement
from support.relay import relay
from support.running import running_cluster
from support.seals import operator, stdout_of, wait_until
from support.terminal import run_in_terminal
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

# Longer than the permitted lag of a node, and longer than the grace period of the lag finding.
LOAD_SECONDS = 16


@pytest.fixture(scope="module")
def has_slow_tests(request):
    return any(test.path == request.path and test.get_closest_marker("long") for test in request.session.items)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, has_slow_tests):
    """Uses shortened grace periods, unless the slow tests run too."""
    with running_cluster(
        tmp_path_factory.mktemp("cluster"), options=WATCHED if has_slow_tests else WATCHED + SHORT
    ) as made:
        yield made


@pytest.fixture(scope="module", autouse=True)
def start_unreachable_node_early(request, has_slow_tests):
    if has_slow_tests:
        request.getfixturevalue("unreachable_node")


@pytest.fixture(scope="module")
def unreachable_node(tmp_path_factory):
    """Yields a node that has joined a separate cluster whose leader cannot reach it, that cluster, and a list.

    The link to the node is cut while the list is non-empty. The finding's grace period elapses while other tests run.
    """
    other = Cluster(tmp_path_factory.mktemp("other"), options=WATCHED)
    (port,) = free_ports(1)
    cuts = ["cut"]
    node = Node(other.directory / "stranded", peer_address=f"127.0.0.1:{port}", options=WATCHED, log_level="info")
    with relay(port, lambda: bool(cuts)) as advertised:
        try:
            node.options += ["--peer-advertise", f"127.0.0.1:{advertised}"]
            options = ["--join", other.start(1).nodes[0].peer_address]
            node.start(
                wait=False,
                options=options,
                environment={"CONCLAVE_JOIN_TOKEN": other.run_on_any_node(other.program.token)},
            )
            yield node, other, cuts
        finally:
            node.end()
            other.end()


@LONG
def test_new_cluster_under_load_shows_no_warning(cluster):
    load = Load(cluster)
    end = time.monotonic() + LOAD_SECONDS
    try:
        while time.monotonic() < end:
            assert [findings.warnings(node) for node in cluster.nodes] == [[], [], []]
            load.goes_on()
    finally:
        load.end()
    assert [
        line for node in cluster.nodes for line in findings.finding_log_lines(node) if line["severity"] != "advice"
    ] == []
    shown = conclave("status", "--data-dir", cluster.nodes[0].data)
    assert shown.returncode == 0 and re.match(
        r"Cluster \S+, region \S+: 3 of 3 nodes answer, node \d leads\. Nothing is wrong\.\n", shown.stdout
    )


@LONG
def test_status_uses_colour_only_on_a_terminal(cluster):
    where = ("--data-dir", cluster.nodes[0].data)
    assert "\x1b[32mNothing is wrong\x1b[0m" in run_in_terminal("status", *where, TERM="xterm", NO_COLOR="")
    assert "\x1b[32mleader\x1b[0m" in run_in_terminal("cluster", "status", *where, TERM="xterm", NO_COLOR="")
    assert (
        "\x1b"
        not in run_in_terminal("status", *where, TERM="xterm", NO_COLOR="1")
        + conclave("status", *where, TERM="xterm").stdout
    )


@LONG
def test_missing_node_and_usage_error_have_distinct_exit_statuses(tmp_path):
    no_node = conclave("status", "--data-dir", tmp_path)
    no_flag = conclave("status")
    assert (
        (no_node.returncode, no_node.stdout) == (3, "")
        and "holds no node" in no_node.stderr
        and "start it" not in no_node.stderr
    )
    assert (no_flag.returncode, no_flag.stdout) == (64, "") and "--data-dir" in no_flag.stderr


@LONG
def test_node_that_cannot_catch_up_gets_a_warning(unreachable_node):
    node, _, cuts = unreachable_node
    wait_for((node.data / "ops-address").exists, 30, "the node to have joined")
    assert wait_for_finding(node, "node-starting", "node 2")["severity"] == "warning"
    cuts.clear()
    wait_for_no_finding(node, "node-starting")


@LONG
def test_unreachable_node_reports_lag_and_no_leader(unreachable_node):
    node, other, cuts = unreachable_node
    cuts.clear()
    first = other.nodes[0]
    third = other.join()
    wait_for(
        lambda: (seen := other.status()) and [member.voter for member in seen.members] == [True] * 3,
        60,
        "three voters",
        every=0.2,
    )
    assert node.stop() == 0
    cuts.append("cut")
    node.start(wait=False)
    wait_for((node.data / "address").exists, 30, "the node to serve")
    first.client().create_secret(Name="missed")
    wait_for_finding(node, "node-lagging", "node 2")
    third.kill()
    assert wait_for_finding(node, "no-leader")["severity"] == "critical"
    cuts.clear()
    wait_for_no_finding(node, "no-leader")
    wait_for_no_finding(node, "node-lagging")


@LONG
def test_hung_node_is_reported_at_once_without_blocking_status(cluster):
    leader, (frozen, _) = cluster.leader_and_others()
    subject = f"node {cluster.number(frozen)}"
    frozen.pause()
    try:
        assert [(finding["code"], finding["subject"]) for finding in findings.warnings(leader)] == [
            ("node-unreachable", subject)
        ]
    finally:
        frozen.resume()
    wait_for(lambda: not findings.warnings(leader), 30, "the node to answer again", every=0.5)


@LONG
def test_remote_caller_sees_a_down_node_only_with_permission_to_view_nodes(cluster):
    leader, (down, _) = cluster.leader_and_others()
    subject = f"node {cluster.number(down)}"
    rights = ("conclave:GetClusterStatus", "conclave:DescribeCluster", "")
    callers = [User(leader, statement("Allow", f"conclave:GetStatus {right}")) for right in rights]

    def status(variables: dict) -> tuple[int, list]:
        done = conclave("status", "--format", "json", **{**leader.client_environment(), **variables})
        return done.returncode, [
            (finding["code"], finding["subject"]) for finding in json.loads(done.stdout)["findings"]
        ]

    down.kill()
    try:
        wait_for(lambda: findings.findings_with_code(leader, "node-unreachable"), 30, "the finding")
        reported = (1, [("node-unreachable", subject)])
        assert [status({}), *(status(caller.variables) for caller in callers)] == [
            reported,
            reported,
            reported,
            (0, []),
        ]
    finally:
        down.start(same_port=True)
    wait_for(lambda: not findings.warnings(leader), 30, "the node to answer again", every=0.5)


@LONG
def test_a_damaged_close_marker_is_not_blamed_on_an_operator(make_node):
    node = make_node(options=WATCHED)
    (node.data / "closing").write_text("conclave-closing-1 opan 0\n")
    wait_until(node.start(wait=False), "closed")
    (finding,) = findings.warnings(node)
    assert f"'{node.data}/closing' is damaged" in finding["text"] and "An operator has" not in finding["text"]
    run_advice(finding)
    node.wait_until_serving()


def test_sealed_nodes_cause_a_no_majority_finding(cluster):
    first, *others = cluster.nodes
    subjects = [f"node {cluster.number(node)}" for node in others]
    stdout_of(operator(first, "close"))
    for node in cluster.nodes:
        wait_until(node, "closed")
    (alone,) = findings.warnings(first)
    assert "An operator has closed it" in alone["text"]
    run_advice(alone)
    first.wait_until_serving()

    assert wait_for_finding(first, "no-majority")["severity"] == "critical"
    assert [finding["code"] for finding in findings.warnings(first)][:1] == ["no-majority"]
    sealed = [wait_for_finding(first, "node-sealed", subject) for subject in subjects]
    # The caller is not in the cluster's account, so it sees only why its calls are refused and which nodes are down.
    remote = conclave("status", "--format", "json", **first.client_environment())
    assert remote.returncode == 1, remote.stderr
    assert [finding["code"] for finding in json.loads(remote.stdout)["findings"]] == [
        "no-majority",
        "node-sealed",
        "node-sealed",
    ]
    wait_for_finding(others[0], "node-sealed", "this node")
    for node, finding in zip(others, sealed):
        run_advice(finding, node)
        node.wait_until_serving()
    wait_for_no_finding(first, "no-majority")
    wait_for_no_finding(first, "node-sealed")
    wait_for_no_finding(others[0], "node-sealed")
    cluster.wait_until_healthy()


@LONG
def test_down_node_blocks_key_and_ca_rotation(cluster):
    """Must be the last test that uses the shared cluster, because it removes a node."""
    leader, (leaving, down) = cluster.leader_and_others()
    subject = f"node {cluster.number(down)}"
    down.kill()
    stdout_of(operator(leader, "rotate-keys", "--no-wait"))
    stdout_of(operator(leader, "rotate-authority", "--no-wait"))
    assert wait_for_finding(leader, "no-spare-node")["severity"] == "advice"

    unreachable = wait_for_finding(leader, "node-unreachable", subject)
    assert set(unreachable) == {"code", "severity", "subject", "since", "text", "advice"}
    assert findings.findings_with_code(leaving, "node-unreachable")[0]["since"] == unreachable["since"]
    assert (
        timedelta()
        < datetime.now(timezone.utc) - datetime.fromisoformat(unreachable["since"].replace("Z", "+00:00"))
        < timedelta(minutes=2)
    )
    stuck = ["key-rotation-stuck", "authority-rotation-stuck"]
    assert all(subject in wait_for_finding(leader, code)["text"] for code in stuck)
    table = conclave("cluster", "status", "--data-dir", leader.data)
    assert table.returncode == 1 and re.search(
        r"findings need attention \(.*node-unreachable.*\)\. Run 'conclave status'", table.stdout
    )

    down.start(same_port=True)
    for code in ["node-unreachable", *stuck]:
        wait_for_no_finding(leader, code)
    run_advice(wait_for_finding(leader, "authority-rotation-unfinished"))
    wait_for_no_finding(leader, "authority-rotation-unfinished")
    cluster.remove(leaving)
    assert "conclave cluster token create" in run_advice(wait_for_finding(leader, "no-spare-node"))
    cluster.join()
    wait_for_no_finding(leader, "no-spare-node")


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
@LONG
def test_node_extends_its_certificate_if_a_full_disk_prevents_renewal(tmp_path):
    with small_file_system(tmp_path / "disk", 400) as disk:
        node = Node(tmp_path, data=disk / "data", options=WATCHED, log_level="info")
        node.init()
        try:
            start_with_fake_clock(node)
            space = os.statvfs(disk)
            with open(disk / "ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (240 << 20))
            assert wait_for_finding(node, "disk-low", "node 1")["severity"] == "critical"
            jump_clock(node, 28)
            wait_for(lambda: "the node certificate is extended" in node.log.read_text(), 30, "the extension")
            assert not findings.findings_with_code(node, "node-certificate-expiring")
            (disk / "ballast").unlink()
            wait_for_no_finding(node, "disk-low")
            wait_for(lambda: "the node certificate is renewed" in node.log.read_text(), 30, "the renewal")
        finally:
            node.kill()


@LONG
def test_expiring_operator_certificate_is_a_finding_until_replaced(make_node, tmp_path):
    authority = Authority(tmp_path)
    path, key = authority.issue()
    fresh = x509.load_pem_x509_certificate(path.read_bytes())
    now = datetime.now(timezone.utc)
    builder = (
        x509.CertificateBuilder(fresh.issuer, fresh.subject, fresh.public_key(), 2, extensions=list(fresh.extensions))
        .not_valid_before(now - timedelta(days=80))
        .not_valid_after(now + timedelta(days=10))
    )
    signer = serialization.load_pem_private_key((tmp_path / "authority.key").read_bytes(), None)
    path.write_bytes(builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
    node = make_node().start(
        wait=False, options=[*WATCHED, "--tls-certificate-file", str(path), "--tls-key-file", str(key)]
    )
    wait_for((node.data / "address").exists, 30, "the node to serve")

    assert wait_for_finding(node, "api-certificate-expiring", "node 1")["severity"] == "warning"
    authority.issue()
    node.process.send_signal(signal.SIGHUP)
    wait_for_no_finding(node, "api-certificate-expiring")
