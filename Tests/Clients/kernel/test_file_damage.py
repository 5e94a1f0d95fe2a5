"""A node that passes its verification starts again, whichever file was damaged."""

from __future__ import annotations

import json
import os
import random
import re
import shutil
import ssl

import pytest

from support.damage import wait_until_repaired
from support.files import damage_byte, damage_command, damage_random_byte, data_files
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import START_SECONDS, new_name, new_value
from support.operator import conclave
from support.running import running_cluster
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")

STATE = "state/data.mdb"
# LMDB's locks are the running process's memory. A start initializes them again.
SHARED_MEMORY = "state/lock.mdb"
# Only the harness reads these.
ADDRESSES = ("address", "ops-address")


class Ledger(dict):
    """The acknowledged secrets."""

    def write(self, node, count=3, more=""):
        for _ in range(count):
            name, value = new_name(), new_value(more)
            node.client().create_secret(Name=name, SecretString=value)
            self[name] = value
        return self

    def check(self, *nodes):
        for node in nodes:
            assert {name: node.client().get_secret_value(SecretId=name)["SecretString"] for name in self} == self


@pytest.fixture
def cluster(tmp_path):
    with running_cluster(tmp_path, options=WATCHED) as made:
        yield made


def verify(node):
    """Returns the report on each node, by its id."""
    done = conclave("cluster", "verify", "--format", "json", "--data-dir", node.data)
    return {row["id"]: row for row in json.loads(done.stdout)["nodes"]}


def start_all(cluster):
    stopped = [node.start(same_port=True, wait=False) for node in cluster.nodes if not node.is_running]
    for node in stopped:
        node.wait_until_serving()
    cluster.wait_until_healthy()


def add_optional_files(node):
    assert conclave("cluster", "upgrade", "--hold", "--data-dir", node.data).returncode == 0
    (node.data / "closing").write_text("conclave-closing-1 open 0\n")


@LONG
@pytest.mark.parametrize("is_verified", [False, pytest.param(True, marks=LONG)], ids=["at the start", "verified"])
def test_two_logs_with_damaged_applied_entries_heal(cluster, is_verified):
    first, *others = cluster.nodes
    ledger = Ledger().write(first)
    ledger.check(*others)
    for number, node in enumerate(others):
        damage_command(node, number)
    if is_verified:
        assert [row.get("repaired_files") for row in verify(first).values()] == [
            None,
            *([f"{node.data}/log"] for node in others),
        ]
    for node in cluster.nodes:
        node.kill()
    # Both have kept their votes, so they need no undamaged node.
    for node in others:
        node.start(same_port=True, wait=False)
    for node in others:
        node.wait_until_serving()
    cluster.leader()
    ledger.write(others[0]).check(*others)
    assert f"{others[0].data}/log" in wait_for_finding(others[0], "file-repaired", "node 2")["text"]


@LONG
def test_a_running_node_rewrites_its_files(make_node):
    node = make_node().start()
    add_optional_files(node)
    ledger = Ledger().write(node)
    names = [
        name
        for name in data_files(node)
        if name not in (*ADDRESSES, "lock", "seal.key") and not name.startswith(("state/", "audit"))
    ]
    incarnation = (node.data / "incarnation").read_bytes()
    damaged_nodes = bytearray((node.data / "nodes").read_bytes())
    damaged_nodes[3] ^= 1
    for name in names:
        damage_byte(node.data / name, 3)
    report = verify(node)[1]
    assert report["result"] == "passed"
    # A new node may rewrite `nodes` first, when it updates its own record.
    repaired = {*report["repaired_files"], f"{node.data}/nodes"}
    assert repaired == {f"{node.data}/{re.sub('^log/.*', 'log', name)}" for name in names}
    assert (node.data / "nodes").read_bytes() != damaged_nodes
    assert (node.data / "incarnation").read_bytes() == incarnation
    assert "repaired_files" not in verify(node)[1]

    # A stop repairs the small files too.
    damage_byte(node.data / "keyring", 100)
    assert node.stop() == 0
    ledger.check(node.start())


@LONG
def test_check_names_a_file_that_cannot_be_repaired_and_the_procedure(make_node):
    node = make_node().start()
    assert node.stop() == 0
    for path in (node.data / name for name in ("keyring", "identity", "incarnation", "seal.key")):
        offset = path.stat().st_size - 5
        damage_byte(path, offset)
        done = conclave("operator", "check", "--data-dir", node.data)
        assert done.returncode == 1 and f"'{path}'" in done.stderr and "conclave cluster replace" in done.stderr
        damage_byte(path, offset)


@LONG
def test_a_deleted_log_is_written_again_and_edits_are_kept(make_node):
    node = make_node(options=WATCHED).start()
    ledger = Ledger().write(node)
    for path in (node.data / "log").iterdir():
        path.unlink()
    for name, line in (("names", "node.example.org\n"), ("ca.pem", "# ours\n")):
        with (node.data / "tls" / name).open("a") as file:
            file.write(line)
    assert verify(node)[1]["repaired_files"] == [f"{node.data}/log"]
    assert f"rm '{node.data}/files-repaired'" in wait_for_finding(node, "file-repaired")["advice"]
    (node.data / "files-repaired").unlink()
    wait_for_no_finding(node, "file-repaired")
    ledger.write(node)

    (node.data / "log").rename(node.data / "moved")
    shutil.copytree(node.data / "moved", node.data / "log")
    assert "moved, deleted or replaced" in verify(node)[1]["reason"]
    node.kill()
    shutil.rmtree(node.data / "log")
    (node.data / "moved").rename(node.data / "log")
    ledger.check(node.start())


@LONG
@pytest.mark.parametrize(("name", "code"), [("seal.key", "seal-failing"), ("conclave.yaml", "file-damaged")])
def test_a_file_of_the_operator_fails_the_verification_and_is_not_rewritten(make_node, name, code):
    node = make_node(options=WATCHED)
    (node.data / "conclave.yaml").write_text("event-loops: 1\n")
    node.start(options=["--config", str(node.data / "conclave.yaml")])
    path = node.data / name
    damage_byte(path, 3)
    report = verify(node)[1]
    assert report["result"] == "damaged" and f"'{path}'" in report["reason"]
    assert wait_for_finding(node, code)["severity"] == "critical"
    node.still_serves()
    damage_byte(path, 3)
    wait_for_no_finding(node, code)
    assert verify(node)[1]["result"] == "passed"


def damage_unapplied_entry(node, ledger, scratch):
    """Leaves the node stopped, with a state from before the damaged entry."""
    assert node.stop() == 0
    shutil.copy(node.data / STATE, scratch / "earlier")
    ledger.write(node.start(same_port=True), 5)
    assert node.stop() == 0
    shutil.copy(scratch / "earlier", node.data / STATE)
    damage_command(node, -4)


@LONG
def test_a_node_that_may_lack_entries_does_not_vote_until_it_has_them(cluster, tmp_path):
    damaged, sound, absent = cluster.nodes
    ledger = Ledger()
    damage_unapplied_entry(damaged, ledger, tmp_path)
    for node in (sound, absent):
        node.kill()
    for node in (damaged, sound):
        node.start(same_port=True, wait=False)
    assert wait_for_finding(sound, "log-damaged", "node 1")["severity"] == "critical"
    assert cluster.current_leader() is None
    damaged.kill()
    refused = conclave("cluster", "recover", "--accept-data-loss", "--data-dir", damaged.data)
    assert refused.returncode == 1 and "node 2 may have more" in refused.stderr
    start_all(cluster)
    damaged.wait_until_serving()
    ledger.check(damaged)
    wait_for_no_finding(sound, "log-damaged")


@LONG
def test_an_only_node_that_may_lack_entries_names_its_recovery(make_node, tmp_path):
    node = make_node(options=WATCHED).start()
    ledger = Ledger().write(node)
    damage_unapplied_entry(node, Ledger(), tmp_path)
    node.start(wait=False)
    assert "conclave cluster recover" in wait_for_finding(node, "log-damaged")["advice"]
    assert node.stop() == 0
    done = conclave("cluster", "recover", "--accept-data-loss", "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    ledger.write(node.start()).check(node)


@LONG
def test_a_leader_that_cannot_read_an_entry_sends_a_snapshot(cluster):
    leader, (behind, _) = cluster.leader_and_others()
    behind.kill()
    # More than the leader keeps in memory.
    ledger = Ledger().write(leader, 330, "x" * 60_000)
    damage_command(leader, -325)
    start_all(cluster)
    ledger.check(behind)
    assert leader.is_running
    wait_for(lambda: findings_with_code(leader, "file-repaired"), START_SECONDS, "the repair", every=0.5)


def kind_of(name):
    return re.sub(r"[0-9a-f]{16}|\d", "", name)


def damage_running_nodes(cluster, damage, nodes):
    asked = next(node for node in cluster.nodes if node not in nodes)
    wait_for(lambda: all(row["result"] == "passed" for row in verify(asked).values()), 60, "all links", every=0.5)
    for node in nodes:
        node.pause()
        damage(node)
        node.resume()
    numbers = {node: cluster.nodes.index(node) + 1 for node in nodes}
    reports = verify(asked)
    for node in nodes:
        report = reports[numbers[node]]
        if report["result"] != "passed" and damage.kind == STATE:
            wait_until_repaired(node)
        elif report["result"] != "passed":
            assert damage.kind == "seal.key" and "seal.key" in report["reason"], report
            damage.undo(node)
    for node in nodes:
        node.kill()


@LONG
def test_start_names_an_identity_whose_authority_has_a_damaged_key(own_node):
    own_node.stop()
    path = own_node.data / "identity"
    content = path.read_bytes()
    authority = re.findall(rb"(?s)-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----\n", content)[-1]
    certificate = bytearray(ssl.PEM_cert_to_DER_cert(authority.decode()))
    # The bit string of an uncompressed P-256 point.
    certificate[certificate.index(bytes.fromhex("03420004")) + 10] ^= 1
    path.write_bytes(content.replace(authority, ssl.DER_cert_to_PEM_cert(bytes(certificate)).encode()))
    own_node.start(wait=False)
    assert own_node.process.wait(START_SECONDS) == 1
    assert f"'{path}' holds a damaged certificate" in own_node.log.read_text()


def damage_stopped_nodes(cluster, damage, nodes):
    """A start heals the log and the state. Of another file it may say what is damaged, and the test puts that right."""
    for node in nodes:
        assert node.stop() == 0
        damage(node)
    if damage.kind.startswith(("log/", "state/", "audit")):
        return
    for node in nodes:
        logged = node.log.stat().st_size
        node.start(same_port=True, wait=False)

        def said(node=node, logged=logged):
            return node.log.read_bytes()[logged:].decode(errors="replace")

        wait_for(lambda: re.search("Error: .*\n|serving the|is closed, and waits", said()), START_SECONDS, "a result")
        if "Error: " in said():
            assert f"{node.data}/{damage.kind}'" in said().partition("Error: ")[2]
        node.kill()
        damage.undo(node)


class Damage:
    """Damages a random byte of a random file of one kind."""

    def __init__(self, kind, rng):
        self.kind, self.rng, self.originals = kind, rng, {}

    def __call__(self, node):
        if names := [name for name in data_files(node) if kind_of(name) == self.kind]:
            path = node.data / self.rng.choice(names)
            self.originals[node] = (path, path.read_bytes())
            print(path, damage_random_byte(path, self.rng))

    def undo(self, node):
        if node in self.originals:
            path, content = self.originals[node]
            path.write_bytes(content)


@LONG
@pytest.mark.timeout(1_200)
@pytest.mark.parametrize("harm", [damage_running_nodes, damage_stopped_nodes], ids=["running", "stopped"])
def test_a_damaged_byte_in_any_file_loses_no_write(cluster, harm):
    rng = random.Random(int(os.environ.get("CONCLAVE_SEED", 1)))
    for node in cluster.nodes:
        add_optional_files(node)
    ledger = Ledger().write(cluster.nodes[0])
    skipped = {*ADDRESSES, SHARED_MEMORY} if harm is damage_running_nodes else set(ADDRESSES)
    rounds = ["log/-.wal", "log/-.wal", STATE]
    # Listed again after each round, since restarts and repairs add files.
    while True:
        for node in cluster.nodes:
            node.pause()
            new_kinds = {kind_of(name) for name in data_files(node)} - skipped
            node.resume()
            rounds += sorted(new_kinds)
            skipped |= new_kinds
        if not rounds:
            break
        kind = rounds.pop(rng.randrange(len(rounds)))
        nodes = rng.sample(cluster.nodes, rng.choice([1, 2]))
        if kind == STATE:
            # A second repair within a day would wait for the operator.
            for node in nodes:
                (node.data / "state-damage").unlink(missing_ok=True)
        harm(cluster, Damage(kind, rng), nodes)
        start_all(cluster)
        ledger.write(nodes[0], 1).check(nodes[-1])
    ledger.check(*cluster.nodes)
