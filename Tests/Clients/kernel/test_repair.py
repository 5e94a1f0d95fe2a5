"""A node verifies its state file, never grants access because of corruption, and repairs itself from a peer."""

from __future__ import annotations

import json
import os
import random
import shutil

import pytest

from harness.program import read_status
from harness.state_file import PAGE_BYTES, StateFile
from support import audit, findings
from support.damage import (
    VALUE,
    AccessFixture,
    create_access_fixture,
    damage_report,
    hide_resource_policy,
    wait_until_repaired,
)
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
from support.keys import SHORT
from support.load import Load
from support.marks import IS_LONG, LONG
from support.node import START_SECONDS, new_name
from support.operator import conclave, refusal
from support.running import running_cluster
from support.waiting import wait_for
from test_ops import is_healthy

pytestmark = pytest.mark.about("kernel")


def destroy_initial_keys(node):
    """Rotates the cluster's keys, after which no node can rebuild its state from its log."""
    assert conclave("operator", "rotate-keys", "--data-dir", node.data).returncode == 0


@pytest.fixture(scope="module")
def shared_cluster(tmp_path_factory):
    with running_cluster(tmp_path_factory.mktemp("repair"), options=WATCHED) as made:
        guarded = create_access_fixture(made.nodes[0])
        destroy_initial_keys(made.nodes[0])
        yield made, guarded


@pytest.fixture
def healthy_cluster(shared_cluster):
    """The shared cluster and its test data, with the traces of earlier damage removed."""
    cluster, _ = shared_cluster
    cluster.wait_until_healthy()
    for node in cluster.nodes:
        (node.data / "state-damage").unlink(missing_ok=True)
        shutil.rmtree(node.data / "state.damaged", ignore_errors=True)
    return shared_cluster


def verify(node, *options):
    return conclave("cluster", "verify", *options, "--data-dir", node.data)


def verify_results(node):
    return {
        row["id"]: (row["result"], row["comparison"])
        for row in json.loads(verify(node, "--format", "json").stdout)["nodes"]
    }


@LONG
def test_healthy_cluster_verifies_as_equal_under_load(healthy_cluster):
    cluster, _ = healthy_cluster
    node = cluster.nodes[0]
    load = Load(cluster)
    load.goes_on()
    done = verify(node)
    load.end()
    assert done.returncode == 0 and done.stdout.count("verified, and equal") == 3, done.stdout
    summary = findings.status(node)["cluster"]["verification"]
    assert summary["comparison"] == "equal" and summary["unverified"] == []
    assert (
        f"Stored data: verified at {summary['verified_at']}; equal on all nodes."
        in conclave("status", "--data-dir", node.data).stdout
    )


def test_bit_flip_does_not_lift_a_deny_and_is_repaired_at_startup(healthy_cluster):
    cluster, guarded = healthy_cluster
    leader, (node, _) = cluster.leader_and_others()
    number = cluster.number(node)
    assert node.stop() == 0
    summary = findings.status(leader)["cluster"]["verification"]
    assert (summary["comparison"], summary["unverified"]) == ("not compared", [number])
    assert verify_results(leader)[number] == ("not verified", "not compared")
    hide_resource_policy(node)
    damaged = (node.data / "state" / "data.mdb").read_bytes()
    name = leader.client().create_secret(Name=new_name(), SecretString="meanwhile")["Name"]

    node.start(same_port=True)
    guarded.check(node)
    assert guarded.answer(node, guarded.root, name) == "meanwhile"
    assert (
        '"policies"' in damage_report(node)["cause"]
        and (node.data / "state.damaged" / "data.mdb").read_bytes() == damaged
    )
    finding = wait_for_finding(leader, "state-repaired", f"node {number}", seen_by=[node])
    assert finding["severity"] == "warning" and f"rm -r '{node.data}/state.damaged'" in finding["advice"]
    assert audit.wait_for_records(node, "StateRepaired")
    shutil.rmtree(node.data / "state.damaged")
    wait_for_no_finding(leader, "state-repaired", seen_by=[node])
    assert verify(node).returncode == 0


def test_damaged_leader_answers_503_steps_down_and_repairs_itself(healthy_cluster):
    cluster, guarded = healthy_cluster
    node = cluster.leader()
    pid = cluster.leader().pid
    guarded.check(node)
    node.pause()
    hide_resource_policy(node)
    node.resume()
    # Pipelined, since the node restarts one second after the first read has found the damage.
    reads = [
        node.sign("GetSecretValue", {"SecretId": "guarded"}, by=guarded.denied["by-resource"]),
        node.sign("GetSecretValue", {"SecretId": "other/01"}, by=guarded.root),
    ]
    with node.connect() as connection:
        connection.send(b"".join(read.render() for read in reads))
        assert [connection.read_answer().status for _ in reads] == [503, 503] and not is_healthy(node)
    wait_until_repaired(node)
    guarded.check(node)
    assert node.pid == pid and node.is_running
    cluster.wait_until_healthy()


def truncate(file):
    os.truncate(file.path, len(file.content) // 2)


DAMAGE_CASES = {
    "a user's row": lambda file: file.corrupt_value(file.row("identities", b"reader")),
    "a parameter's name": lambda file: file.flip_key(file.row("parameters")),
    "a key in the listing": lambda file: file.flip_key(file.rows["listing"][30]),
    "a secret's name": lambda file: file.flip_key(file.row("secrets", b"guarded")),
    "a value": lambda file: file.corrupt_value(file.rows["values"][1]),
    "a policy's text": lambda file: file.corrupt_value(file.row("policies")),
    "a zeroed page": lambda file: file.zero(file.row("secrets", b"other/20").page),
    "a zeroed header": lambda file: file.zero(0),
    "a truncated file": truncate,
    "an empty file": lambda file: os.truncate(file.path, 0),
    "a lost directory": lambda file: shutil.rmtree(file.path.parent),
}


@LONG
@pytest.mark.parametrize(
    "case", [case if case == "a zeroed header" else pytest.param(case, marks=LONG) for case in DAMAGE_CASES]
)
def test_each_kind_of_damage_is_repaired_before_the_node_serves(healthy_cluster, case):
    cluster, guarded = healthy_cluster
    node = cluster.leader_and_others()[1][0]
    assert node.stop() == 0
    DAMAGE_CASES[case](StateFile(node.data))
    node.start(same_port=True)
    assert "repair" in damage_report(node)
    guarded.check(node)
    assert (
        node.client(service="ssm").get_parameter(Name="/app/setting", WithDecryption=True)["Parameter"]["Value"]
        == "three"
    )


def test_node_restarts_and_repairs_itself_after_a_page_crashes_lmdb(healthy_cluster):
    cluster, guarded = healthy_cluster
    node = cluster.leader_and_others()[1][0]
    node.pause()
    file = StateFile(node.data)
    # Set the flag that marks a row with duplicates, which makes LMDB dereference a null pointer.
    file.flip(file.row("secrets", b"guarded").key_offset - 4, 2)
    node.resume()
    assert guarded.answer(node, guarded.root) == "down"
    wait_until_repaired(node)
    assert "crashed while it used its state file" in node.log.read_text()
    guarded.check(node)


@LONG
@pytest.mark.timeout(1200)
def test_random_damage_at_run_time_never_leaks_a_value_to_a_denied_caller(healthy_cluster):
    cluster, guarded = healthy_cluster
    node = cluster.leader_and_others()[1][0]
    for seed in range(40 if IS_LONG else 2):
        (node.data / "state-damage").unlink(missing_ok=True)
        # Restart to empty the caches, so that the node reads the rows from the file.
        assert node.stop() == 0
        node.start(same_port=True)
        node.pause()
        what = StateFile(node.data).damage_at_random(random.Random(seed))
        node.resume()
        for signer in guarded.denied.values():
            assert guarded.answer(node, signer) != VALUE, (seed, what)
        verify(node)

        def is_healthy_again():
            # A commit may have replaced the damaged page, and then there is nothing to repair.
            return node.is_running and verify(node).returncode == 0

        wait_for(is_healthy_again, START_SECONDS, f"a sound state after {what} (seed {seed})", every=0.3)
        node.wait_until_serving()
        guarded.check(node)


@LONG
def test_verification_detects_a_stale_page(healthy_cluster):
    cluster, guarded = healthy_cluster
    leader, (node, _) = cluster.leader_and_others()
    name = new_name()
    client = node.client()
    client.create_secret(Name=name, SecretString="a")
    client.describe_secret(SecretId=name)
    before = StateFile(node.data)
    client.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    assert verify(node).returncode == 0
    node.pause()
    now = StateFile(node.data)
    old = before.rows["values"][-1].page
    page = now.rows["values"][-1].page
    # Simulate a lost write: the page has the right page number, but older rows.
    now.write(page * PAGE_BYTES + 8, before.content[old * PAGE_BYTES + 8 : (old + 1) * PAGE_BYTES])
    node.resume()
    done = verify(leader)
    assert done.returncode == 1 and f"Node {cluster.number(node)}: damaged" in done.stdout
    wait_until_repaired(node)
    guarded.check(node)


def test_two_damaged_nodes_repair_from_the_intact_one_without_a_quorum(healthy_cluster):
    cluster, guarded = healthy_cluster
    source, *others = cluster.nodes
    for node in cluster.nodes:
        assert node.stop() == 0
    for node in others:
        hide_resource_policy(node)
        node.start(same_port=True, wait=False)
    wait_for(lambda: all(map(damage_report, others)), START_SECONDS, "the verdicts")
    if IS_LONG:
        wait_for(lambda: (others[0].data / "ops-address").exists(), START_SECONDS, "the health endpoint")
        wait_for(
            lambda: "it is damaged too" in verify(others[0]).stdout,
            START_SECONDS,
            "the other node in the answer",
            every=0.3,
        )
        wait_for(
            lambda: "is damaged too" in findings.findings_with_code(others[0], "state-damaged")[0]["text"],
            START_SECONDS,
            "the obstacle",
            every=0.5,
        )
        assert not is_healthy(others[0]) and guarded.answer(others[0], guarded.root) == "down"
    source.start(same_port=True)
    for node in others:
        wait_until_repaired(node)
        guarded.check(node)


@LONG
def test_recurring_damage_keeps_the_node_out_until_the_operator_picks_a_source(healthy_cluster):
    cluster, guarded = healthy_cluster
    leader, (node, _) = cluster.leader_and_others()
    number = cluster.number(node)
    source = cluster.number(leader)
    for waits in (True, False):
        assert node.stop() == 0
        hide_resource_policy(node)
        node.start(same_port=True, wait=waits)
    wait_for(
        lambda: "second time" in str(findings.findings_with_code(leader, "state-damaged")),
        START_SECONDS,
        "the finding",
        every=0.5,
    )
    assert wait_for_finding(leader, "state-damaged", f"node {number}")["severity"] == "critical"
    assert read_status(leader.data)["tolerated_losses"] == 0
    # The node stays marked as damaged across a restart, even after a second flip of the bit makes the file look intact.
    assert node.stop() == 0
    hide_resource_policy(node)
    node.start(same_port=True, wait=False)
    wait_for(lambda: verify_results(leader)[number][0] == "damaged", START_SECONDS, "the node to answer", every=0.5)
    assert "is damaged itself" in refusal(verify(leader, "--repair-from", number))
    unconfirmed = verify(leader, "--repair-from", source)
    assert unconfirmed.returncode == 1 and "nothing was changed" in unconfirmed.stderr
    assert verify(leader, "--repair-from", source, "--dry-run", "--accept-data-loss").returncode == 0
    assert "repair" not in damage_report(node)
    assert verify(leader, "--repair-from", source, "--accept-data-loss").returncode == 0
    wait_until_repaired(node)
    guarded.check(node)


@LONG
def test_single_node_recovers_from_its_log_or_once_the_file_is_intact_again(make_node):
    node = make_node(options=WATCHED).start()
    guarded = create_access_fixture(node)
    assert node.stop() == 0
    hide_resource_policy(node)
    node.start(wait=False)
    wait_until_repaired(node)
    guarded.check(node)
    assert "its own log" in wait_for_finding(node, "state-repaired")["text"]

    destroy_initial_keys(node)
    assert node.stop() == 0
    (node.data / "state-damage").unlink()
    hide_resource_policy(node)
    node.start(wait=False)
    assert "restore --salvage" in wait_for(
        lambda: "cannot be repaired" in node.log_tail(3) and node.log_tail(3), START_SECONDS, "the verdict"
    )
    assert "there is no node 9" in refusal(verify(node, "--repair-from", 9, "--accept-data-loss"))
    assert node.stop() == 0
    hide_resource_policy(node)
    guarded.check(node.start())


@LONG
def test_state_file_deleted_at_run_time_can_be_rewritten(make_node):
    node = make_node(options=WATCHED).start()
    guarded = create_access_fixture(node)
    destroy_initial_keys(node)
    shutil.rmtree(node.data / "state")
    assert "was deleted" in verify(node).stdout
    findings.run_advice(wait_for_finding(node, "state-deleted"), node)
    assert verify(node).returncode == 0
    node.kill()
    guarded.check(node.start())
    assert not damage_report(node)


@LONG
def test_single_node_detects_damage_in_the_background_and_advises_salvage(make_node):
    node = make_node(options=[*WATCHED, *SHORT]).start()
    guarded = create_access_fixture(node)
    destroy_initial_keys(node)
    assert verify(node).stdout == "Node 1: verified, and not compared with another node.\n"
    node.client().list_secrets()
    node.pause()
    file = StateFile(node.data)
    file.corrupt_value(file.rows["values"][20])
    node.resume()
    # The node refuses to save a snapshot of damaged state.
    saved = conclave("operator", "snapshot", "save", node.directory / "snapshot", "--data-dir", node.data)
    assert saved.returncode != 0 and not (node.directory / "snapshot").exists()
    wait_for(lambda: "cannot be repaired" in node.log.read_text(), START_SECONDS, "the verdict")
    advice = wait_for_finding(node, "state-damaged", "node 1")["advice"]
    assert "restore --salvage" in advice and not is_healthy(node) and guarded.answer(node, guarded.root) == "down"
    assert verify(node).returncode == 1
    assert node.stop() == 0
    assert "is damaged" in refusal(conclave("cluster", "recover", "--data-dir", node.data))


def hide_the_policy(node):
    """Makes the policies table look as if it had always been empty. No check of a single row can detect this damage."""
    file = StateFile(node.data)
    for page in file.pages[""]:
        start = page * PAGE_BYTES
        if (found := file.content.find(b"\x08\x00policies", start, start + PAGE_BYTES)) >= 0:
            file.write(found + 10, bytes(40) + b"\xff" * 8)


@LONG
@pytest.mark.timeout(300)
@pytest.mark.parametrize("damage", [hide_resource_policy, hide_the_policy])
def test_damaged_majority_does_not_overwrite_the_intact_node_during_an_upgrade(stored_case, damage):
    case = stored_case("three-nodes")
    (good, *bad), number = case.nodes, 1
    guarded = AccessFixture.from_keys(good, case.recorded["keys"])
    for node in bad:
        damage(node)
    cluster = case.start_cluster(*case.nodes)
    if damage is hide_the_policy:
        assert "The minority answers no clients" in wait_for_finding(bad[0], "state-differs")["text"]
        wait_for(lambda: guarded.answer(good, guarded.root) != "down", START_SECONDS, "an answer")
        assert guarded.answer(good, guarded.root) == "503" and not any(map(damage_report, cluster.nodes))
        assert verify_results(good)[number] == ("passed", "differs")
        assert good.stop() == 0
        good.start(same_port=True, wait=False)
        assert (
            wait_for(lambda: guarded.answer(good, guarded.root).replace("down", ""), START_SECONDS, "an answer")
            == "503"
        )
        wait_for(
            lambda: "serves no clients until" in verify(good, "--repair-from", number, "--dry-run").stdout,
            START_SECONDS,
            "the plan",
            every=0.3,
        )
        assert verify(good, "--repair-from", number, "--accept-data-loss").returncode == 0
    for node in bad:
        wait_until_repaired(node)
    cluster.wait_until_healthy()
    for node in cluster.nodes:
        node.wait_until_serving()
        guarded.check(node)
    assert not damage_report(good) and verify(good).returncode == 0
