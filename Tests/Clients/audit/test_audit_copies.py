"""The audit trail survives its node: other nodes keep copies, which serve searches and repairs."""

from __future__ import annotations

import json
import re
import shutil

import pytest

from support.admin import admin_json, run_admin
from support.audit import AUDITED, records, verification_results, wait_for_records, wait_until_anchored
from support.audit_copies import (
    audited_cluster,
    copy_folders,
    file_containing,
    request_ids,
    restart,
    wait_until_copied,
    wait_until_packed,
)
from support.findings import wait_for_finding, wait_for_no_finding, warnings
from support.marks import LONG
from support.metrics import metrics
from support.node import new_name
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("audit")

# Every test must leave `cluster` with three nodes and an undamaged trail.
CLUSTER_OPTIONS = AUDITED


@pytest.fixture
def pair(tmp_path):
    yield from audited_cluster(tmp_path, 2)


def create_and_read_secret(node):
    """Creates a secret and reads it once. Returns its name and the read's request ID."""
    name = new_name()
    client = node.client()
    client.create_secret(Name=name, SecretString="x")
    return name, client.get_secret_value(SecretId=name)["ResponseMetadata"]["RequestId"]


def corrupt_record(file, name):
    """Changes one byte of the first record that contains `name`. Returns the file's new content."""
    with file.open("r+b") as opened:
        opened.seek(file.read_bytes().index(name.encode()))
        opened.write(b"#")
    return file.read_bytes().rstrip(b"\0")


def search(node, name, command="search", *options):
    return run_admin(node, "audit", command, "--secret", name, "--action", "GetSecretValue", *options)


def repair(node, *options):
    done = run_admin(node, "audit", "repair", *options)
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)["files"]


def is_intact(node):
    return run_admin(node, "audit", "verify").returncode == 0


@LONG
def test_repair_restores_a_damaged_original_and_a_damaged_copy(cluster):
    source, holder, _ = cluster.nodes
    name, request = create_and_read_secret(source)
    wait_until_copied(cluster, source, name)
    original = file_containing(source.data / "audit", name)
    copy = file_containing(copy_folders(cluster, source)[0], name)
    damaged = corrupt_record(original, name), corrupt_record(copy, name)
    done = conclave("audit", "verify", "--data-dir", holder.data)
    assert (
        done.returncode == 1
        and f"audit/{original.name}" in done.stdout
        and f"audit-copies/node-1/{copy.name}" in done.stdout
    )
    assert [it["state"] for it in verification_results(holder)[0]["copies"]] == ["damaged", "intact"]

    for node, file, content in zip((holder, source), (copy, original), reversed(damaged)):
        status, [outcome] = repair(node, "--dry-run", "--accept-data-loss")
        assert (status, outcome["state"]) == (1, "damaged")
        status, [outcome] = repair(node)
        assert (status, outcome["state"], outcome["node"]) == (0, "restored", 1)
        # The repair closes the file, which may be compressed before it is replaced.
        prefixes = {f"{file.stem}.records.damaged": content, f"{file.stem}.packed.damaged": b"conclave-packed2"}
        assert file.with_name(outcome["kept_as"]).read_bytes().startswith(prefixes[outcome["kept_as"]])
    later, _ = create_and_read_secret(source)
    assert is_intact(source) and repair(source) == (0, [])
    assert (
        len(records(holder, "--secret", name)) == 2
        and request_ids(search(holder, name)) == [request]
        and request_ids(search(holder, later))
    )
    assert len(records(holder, "--action", "RepairAuditTrail", "--outcome", "ok")) == 2

    # Copies are compressed like originals, and searches use them when the original is missing.
    wait_for(lambda: not original.exists() and not copy.exists(), 60, "the compression")
    original.with_suffix(".packed").unlink()
    copy.with_suffix(".packed").write_bytes(b"nothing")
    assert request_ids(search(holder, name)) == [request] and not is_intact(source)
    wait_for_finding(holder, "audit-copy-damaged", "node 2")
    assert [repair(node)[0] for node in (source, holder)] == [0, 0] and is_intact(source)
    wait_for_no_finding(holder, "audit-copy-damaged", "node 2")


@LONG
def test_damage_without_an_intact_copy_remains_until_accepted(cluster):
    source = cluster.nodes[1]
    name, request = create_and_read_secret(source)
    wait_until_copied(cluster, source, name)
    for folder in (source.data / "audit", *copy_folders(cluster, source)):
        corrupt_record(file_containing(folder, name), name)
    status, [outcome] = repair(source)
    assert (status, outcome["state"]) == (1, "damaged") and "no node that answers has a good copy" in outcome["reason"]
    assert not list((source.data / "audit").glob("*.damaged"))
    assert repair(source, "--accept-data-loss")[0] == 0
    assert verification_results(source)[1]["accepted"] == [outcome["first_record"]] and records(
        source, "--action", "AuditLossAccepted"
    )
    for command in ("search", "export"):
        done = search(source, name, command)
        assert (done.returncode, request_ids(done)) == (0, [request]) and "an operator has accepted" in done.stderr
    wait_for(lambda: is_intact(source), 30, "the copies to get that record", every=0.5)


@pytest.mark.parametrize("loss", ["the end of a file", "the whole disk"])
@LONG
def test_copies_keep_records_that_their_node_has_lost(cluster, loss):
    other, _, source = cluster.nodes
    kept, kept_request = create_and_read_secret(source)
    name, request = create_and_read_secret(source)
    wait_until_copied(cluster, source, name)
    wait_until_anchored(source)
    file = file_containing(source.data / "audit", name)

    def lose():
        if loss == "the whole disk":
            shutil.rmtree(file.parent)
        else:
            file.write_bytes(file.read_bytes().partition(name.encode())[0])

    restart(cluster, source, change=lose)
    later, later_request = create_and_read_secret(source)
    wait_until_copied(cluster, source, later)
    for command in ("search", "export"):
        assert [request_ids(search(other, it, command)) for it in (kept, name, later)] == [
            [kept_request],
            [request],
            [later_request],
        ]
    events = [record["eventID"] for record in records(other)]
    assert len(events) == len(set(events))
    wait_for(lambda: verification_results(other)[2]["state"] == "damaged", 30, "the loss to be anchored", every=0.3)
    assert {it["state"] for it in verification_results(other)[2]["copies"] if it["lost_by_node"]} == {"intact"}
    status, outcomes = repair(source)
    assert status == 0 and {it["state"] for it in outcomes} == {"accepted"} and is_intact(other)

    # The intact file that starts at the first lost record's number is still verified.
    wait_until_copied(cluster, source, create_and_read_secret(source)[0])
    wait_until_packed(file.parent)
    [good] = file.parent.glob(f"{outcomes[-1]['first_record']:016}.packed")
    good.rename(source.data / "away")
    assert not is_intact(other)
    (source.data / "away").rename(good)


def test_records_survive_the_loss_of_their_node_and_removal_of_all_copy_holders(cluster):
    first, second, lost = cluster.nodes
    name, request = create_and_read_secret(lost)
    wait_until_copied(cluster, lost, name)
    admin_json(first, "operator", "rotate-keys")
    lost.kill()
    shutil.rmtree(lost.data)

    # While the lost node is still a member, search results are marked as incomplete.
    done = search(first, name)
    assert (done.returncode, request_ids(done)) == (2, [request])
    assert (
        "Records of node 3 may be missing: it does not answer, and the copy of its trail ends with record "
        in done.stderr
    )
    cluster.join([first.peer_address])
    done = run_admin(first, "cluster", "replace", "--node", 3, "--with", 4)
    assert (
        done.returncode == 0
        and "Node 3 cannot hand over its audit trail. The copy of its records ends with record" in done.stderr
    )
    cluster.nodes.remove(lost)
    done = search(first, name)
    assert (done.returncode, request_ids(done)) == (0, [request]) and "Node 3 was removed at" in done.stderr
    assert "Node 3" not in search(first, name, "search", "--until", "2020-01-01").stderr

    # A running node that is removed hands over its newest records and the copies that only it holds.
    for old in (first, second):
        cluster.join()
        cluster.wait_until_healthy()
        number = cluster.number(old)
        asked = cluster.nodes[-1]
        last, last_request = create_and_read_secret(old)
        done = run_admin(asked, "cluster", "remove", "--node", number)
        assert (done.returncode, done.stderr) == (0, "")
        old.end()
        cluster.nodes.remove(old)
        assert request_ids(search(asked, last)) == [last_request]

    node = cluster.nodes[-1]
    assert request_ids(search(node, name, "export")) == [request]
    done = run_admin(node, "secret", "usage", name)
    # The slow tests above leave accepted losses in this cluster's trail.
    assert done.returncode == (2 if "lacks records" in done.stderr else 0)
    [usage] = json.loads(done.stdout)["secrets"]
    assert [reading["reads"] for reading in usage["readings"]] == [1]
    asked = [{"AttributeKey": "ResourceName", "AttributeValue": name}]
    events = (
        node.client(service="cloudtrail")
        .get_paginator("lookup_events")
        .paginate(LookupAttributes=asked, PaginationConfig={"PageSize": 1})
    )
    assert [event["EventName"] for event in events.search("Events[]")].count("GetSecretValue") == 1
    assert (
        is_intact(node)
        and [verdict["state"] for verdict in verification_results(node)] == ["removed"] * 3 + ["intact"] * 3
    )


@LONG
def test_copies_have_their_own_size_limit_and_copy_failures_fail_no_call(pair):
    source, holder = pair.nodes
    name, request = create_and_read_secret(source)
    restart(pair, source)
    [folder] = copy_folders(pair, source)
    wait_for(lambda: metrics(holder)["conclave_audit_copy_bytes"], 60, "the compression", every=0.2)
    restart(pair, holder, "--audit-copy-keep-bytes", "1")
    [deletion] = wait_for_records(holder, "AuditCopiesDeleted")[:1]
    assert deletion["additionalEventData"]["reason"] == "size"
    wait_for(lambda: not list(folder.glob("*.packed")), 30, "the deletion")
    assert request_ids(search(holder, name)) == [request] and is_intact(holder)

    # Replace the folder with a regular file, so that no copy can be created.
    folder.parent.rename(holder.data / "away")
    folder.parent.write_text("")
    name, request = create_and_read_secret(source)
    wait_for_finding(holder, "audit-copy-failing", "node 2")
    wait_for_finding(source, "audit-not-copied", "node 1")
    assert (
        metrics(holder)["conclave_audit_copy_failing"] == 1 and metrics(source)["conclave_audit_uncopied_records"] > 0
    )
    assert create_and_read_secret(holder) and create_and_read_secret(source)
    folder.parent.unlink()
    (holder.data / "away").rename(folder.parent)
    wait_for_no_finding(holder, "audit-copy-failing", "node 2")
    wait_for_no_finding(source, "audit-not-copied", "node 1")
    assert not [finding for finding in warnings(source) if finding["code"].startswith("audit")] and is_intact(holder)

    # Removing a node reports the records that could not be copied.
    restart(pair, holder, "--audit-copy-keep-bytes", "0")
    create_and_read_secret(source)
    # The count of missing records comes from the anchor.
    wait_until_anchored(source)
    done = run_admin(holder, "cluster", "remove", "--node", 1)
    assert done.returncode == 0 and "No other node could copy the audit records" in done.stderr
    assert re.search(
        r"[Aa]t least \d+ (records|later ones) are missing", search(holder, name).stderr
    )  # The holder may have a partial copy.
