"""`conclave status`, and the findings on nodes, disks and certificates. Each fault is real, and ends when the advice is followed."""
from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import time
from contextlib import suppress
from datetime import datetime, timedelta, timezone

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness.clock import LIBRARY
from harness.network import free_ports
from support import findings
from support.certificates import Authority
from support.cluster import Cluster
from support.disk import small_file_system
from support.findings import WATCHED, follow, wait_for_finding, wait_for_no_finding
from support.keys import SHORT
from support.load import Load
from support.marks import IS_LONG, LONG
from support.node import REPOSITORY, Node, executable, plain_environment
from support.operator import conclave
from support.parameters import User, statement
from support.relay import relay
from support.seals import operator, said, wait_until
from support.waiting import wait_for
from test_wrong_clock import jump, launch

pytestmark = pytest.mark.about("kernel")

# Longer than a node may lag, and than the grace period of that finding.
LOAD_SECONDS = 16


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Only a long run waits for the real grace periods."""
    made = Cluster(tmp_path_factory.mktemp("cluster"), options=WATCHED if IS_LONG else WATCHED + SHORT)
    try:
        yield made.start()
    finally:
        made.end()


@pytest.fixture(scope="module", autouse=IS_LONG)
def stranded(tmp_path_factory):
    """A node that has joined another cluster, whose leader cannot reach it; that cluster; a list that cuts the link while it is not empty.
    Its grace period passes during other tests."""
    other = Cluster(tmp_path_factory.mktemp("other"), options=WATCHED)
    (port,), cuts = free_ports(1), ["cut"]
    node = Node(other.directory / "stranded", peer_address=f"127.0.0.1:{port}", options=WATCHED, log_level="info")
    with relay(port, lambda: bool(cuts)) as advertised:
        try:
            node.options += ["--peer-advertise", f"127.0.0.1:{advertised}"]
            options = ["--join", other.start(1).nodes[0].peer_address]
            node.start(wait=False, options=options, environment={"CONCLAVE_JOIN_TOKEN": other.ask(other.program.token)})
            yield node, other, cuts
        finally:
            node.end()
            other.end()


def on_a_terminal(*arguments: object, **environment: str) -> str:
    ours, theirs = os.openpty()
    with open(ours, "rb", buffering=0) as screen:
        subprocess.run([executable(), *map(str, arguments)], env=plain_environment(**environment), stdout=theirs, timeout=60)
        os.close(theirs)
        shown = b""
        with suppress(OSError):
            while chunk := screen.read(4096):
                shown += chunk
    return shown.decode()


@LONG
def test_a_cluster_that_has_just_started_and_is_busy_shows_no_warning(cluster):
    load, end = Load(cluster), time.monotonic() + LOAD_SECONDS
    try:
        while time.monotonic() < end:
            assert [findings.warnings(node) for node in cluster.nodes] == [[], [], []]
            load.goes_on()
    finally:
        load.end()
    assert [line for node in cluster.nodes for line in findings.logged(node) if line["severity"] != "advice"] == []
    shown = conclave("status", "--data-dir", cluster.nodes[0].data)
    assert shown.returncode == 0 and re.match(r"Cluster \S+, region \S+: 3 of 3 nodes answer, node \d leads\. Nothing is wrong\.\n", shown.stdout)


@LONG
def test_status_words_have_colour_on_a_terminal_only(cluster):
    where = ("--data-dir", cluster.nodes[0].data)
    assert "\x1b[32mNothing is wrong\x1b[0m" in on_a_terminal("status", *where, TERM="xterm", NO_COLOR="")
    assert "\x1b[32mleader\x1b[0m" in on_a_terminal("cluster", "status", *where, TERM="xterm", NO_COLOR="")
    assert "\x1b" not in on_a_terminal("status", *where, TERM="xterm", NO_COLOR="1") + conclave("status", *where, TERM="xterm").stdout


def test_no_answer_and_a_wrong_command_line_have_their_own_exit_statuses(tmp_path):
    nobody, forgotten = conclave("status", "--data-dir", tmp_path), conclave("status")
    assert (nobody.returncode, nobody.stdout) == (3, "") and "holds no node" in nobody.stderr and "start it" not in nobody.stderr
    assert (forgotten.returncode, forgotten.stdout) == (64, "") and "--data-dir" in forgotten.stderr


@LONG
def test_a_node_that_cannot_catch_up_is_not_called_well(stranded):
    node, _, cuts = stranded
    wait_for((node.data / "ops-address").exists, 30, "the node to have joined")
    assert wait_for_finding(node, "node-starting", "node 2")["severity"] == "warning"
    cuts.clear()
    wait_for_no_finding(node, "node-starting")


@LONG
def test_a_node_that_the_others_cannot_reach_lags_and_cannot_help_to_elect_a_leader(stranded):
    node, other, cuts = stranded
    cuts.clear()
    first, third = other.nodes[0], other.join()
    wait_for(lambda: (seen := other.status()) and [member.voter for member in seen.members] == [True] * 3, 60, "three voters", every=0.2)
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


def test_a_node_that_hangs_is_reported_at_once_and_holds_nobody_up(cluster):
    leader, (frozen, _) = cluster.leader_and_others()
    subject = f"node {cluster.number(frozen)}"
    frozen.process.send_signal(signal.SIGSTOP)
    try:
        assert [(finding["code"], finding["subject"]) for finding in findings.warnings(leader)] == [("node-unreachable", subject)]
    finally:
        frozen.process.send_signal(signal.SIGCONT)
    wait_for(lambda: not findings.warnings(leader), 30, "the node to answer again", every=0.5)


def test_a_remote_caller_who_may_see_the_nodes_learns_that_one_is_down(cluster):
    leader, (down, _) = cluster.leader_and_others()
    subject = f"node {cluster.number(down)}"
    rights = ("conclave:GetClusterStatus", "conclave:DescribeCluster", "")
    callers = [User(leader, statement("Allow", f"conclave:GetStatus {right}")) for right in rights]

    def status(variables: dict) -> tuple[int, list]:
        done = conclave("status", "--format", "json", **{**leader.client_environment(), **variables})
        return done.returncode, [(finding["code"], finding["subject"]) for finding in json.loads(done.stdout)["findings"]]

    down.kill()
    try:
        wait_for(lambda: findings.shown(leader, "node-unreachable"), 30, "the finding")
        reported = (1, [("node-unreachable", subject)])
        assert [status({}), *(status(caller.variables) for caller in callers)] == [reported, reported, reported, (0, [])]
    finally:
        down.start(same_port=True)
    wait_for(lambda: not findings.warnings(leader), 30, "the node to answer again", every=0.5)


def test_sealed_nodes_leave_no_majority(cluster):
    first, *others = cluster.nodes
    subjects = [f"node {cluster.number(node)}" for node in others]
    said(operator(first, "close"))
    for node in cluster.nodes:
        wait_until(node, "closed")
    (alone,) = findings.warnings(first)
    follow(alone)
    first.wait_until_serving()

    assert wait_for_finding(first, "no-majority")["severity"] == "critical"
    assert [finding["code"] for finding in findings.warnings(first)][:1] == ["no-majority"]
    sealed = [wait_for_finding(first, "node-sealed", subject) for subject in subjects]
    # Its account is not the cluster's, and so sees only why its calls are refused and which nodes are down.
    remote = conclave("status", "--format", "json", **first.client_environment())
    assert remote.returncode == 1, remote.stderr
    assert [finding["code"] for finding in json.loads(remote.stdout)["findings"]] == ["no-majority", "node-sealed", "node-sealed"]
    wait_for_finding(others[0], "node-sealed", "this node")
    for node, finding in zip(others, sealed):
        follow(finding, node)
        node.wait_until_serving()
    wait_for_no_finding(first, "no-majority")
    wait_for_no_finding(first, "node-sealed")
    wait_for_no_finding(others[0], "node-sealed")
    cluster.wait_until_healthy()


@LONG
def test_a_node_that_is_down_holds_up_rotations(cluster):
    """The last test of this cluster, which loses a node by it."""
    leader, (leaving, down) = cluster.leader_and_others()
    subject = f"node {cluster.number(down)}"
    down.kill()
    said(operator(leader, "rotate-keys", "--no-wait"))
    said(operator(leader, "rotate-authority", "--no-wait"))
    assert wait_for_finding(leader, "no-spare-node")["severity"] == "advice"

    unreachable = wait_for_finding(leader, "node-unreachable", subject)
    assert set(unreachable) == {"code", "severity", "subject", "since", "text", "advice"}
    assert findings.shown(leaving, "node-unreachable")[0]["since"] == unreachable["since"]
    assert timedelta() < datetime.now(timezone.utc) - datetime.fromisoformat(unreachable["since"].replace("Z", "+00:00")) < timedelta(minutes=2)
    stuck = ["key-rotation-stuck", "authority-rotation-stuck"]
    assert all(subject in wait_for_finding(leader, code)["text"] for code in stuck)
    table = conclave("cluster", "status", "--data-dir", leader.data)
    assert table.returncode == 1 and re.search(r"findings need attention \(.*node-unreachable.*\)\. Run 'conclave status'", table.stdout)

    down.start(same_port=True)
    for code in ["node-unreachable", *stuck]:
        wait_for_no_finding(leader, code)
    follow(wait_for_finding(leader, "authority-rotation-unfinished"))
    wait_for_no_finding(leader, "authority-rotation-unfinished")
    cluster.remove(leaving)
    assert "conclave cluster token create" in follow(wait_for_finding(leader, "no-spare-node"))
    cluster.join()
    wait_for_no_finding(leader, "no-spare-node")


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
@LONG
def test_a_node_whose_full_disk_prevents_a_renewal_extends_its_certificate(tmp_path):
    with small_file_system(tmp_path / "disk", 400) as disk:
        node = Node(tmp_path, data=disk / "data", options=WATCHED, log_level="info")
        node.init()
        try:
            launch(node)
            space = os.statvfs(disk)
            with open(disk / "ballast", "wb") as ballast:
                os.posix_fallocate(ballast.fileno(), 0, space.f_bavail * space.f_frsize - (240 << 20))
            assert wait_for_finding(node, "disk-low", "node 1")["severity"] == "critical"
            jump(node, 28)
            wait_for(lambda: "the node certificate is extended" in node.log.read_text(), 30, "the extension")
            assert not findings.shown(node, "node-certificate-expiring")
            (disk / "ballast").unlink()
            wait_for_no_finding(node, "disk-low")
            wait_for(lambda: "the node certificate is renewed" in node.log.read_text(), 30, "the renewal")
        finally:
            node.kill()


def test_an_own_certificate_that_is_about_to_expire(make_node, tmp_path):
    authority = Authority(tmp_path)
    path, key = authority.issue()
    fresh, now = x509.load_pem_x509_certificate(path.read_bytes()), datetime.now(timezone.utc)
    builder = x509.CertificateBuilder(
        fresh.issuer, fresh.subject, fresh.public_key(), 2, extensions=list(fresh.extensions)
    ).not_valid_before(now - timedelta(days=80)).not_valid_after(now + timedelta(days=10))
    signer = serialization.load_pem_private_key((tmp_path / "authority.key").read_bytes(), None)
    path.write_bytes(builder.sign(signer, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))
    node = make_node().start(wait=False, options=[*WATCHED, "--tls-certificate-file", str(path), "--tls-key-file", str(key)])
    wait_for((node.data / "address").exists, 30, "the node to serve")

    assert wait_for_finding(node, "api-certificate-expiring", "node 1")["severity"] == "warning"
    authority.issue()
    node.process.send_signal(signal.SIGHUP)
    wait_for_no_finding(node, "api-certificate-expiring")


def test_the_manual_lists_every_code():
    sources = "".join(path.read_text() for path in (REPOSITORY / "Sources").rglob("*.swift") if "Finding" in path.read_text())
    codes = set(re.findall(r'"([a-z]+(?:-[a-z]+)+)",\s+(?:[^,\n"]*\? )?\.(?:critical|warning|advice)\b', sources))
    listed = set(re.findall(r"^\| `([a-z-]+)` \|", (REPOSITORY / "docs/run/status.md").read_text(), re.MULTILINE))
    assert "no-majority" in codes and codes - listed == set()
