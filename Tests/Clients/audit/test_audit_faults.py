"""The audit trail under faults: modified files, killed nodes, full disks and stalled sinks."""

from __future__ import annotations

import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest

from harness.program import read_status
from support.admin import admin_json, run_admin
from support.audit import (
    AUDITED,
    block_audit_writes,
    force_new_file,
    records,
    verification_results,
    wait_for_records,
    wait_until_anchored,
)
from support.audit_sink import running_sink
from support.certificates import Authority
from support.cluster import Cluster
from support.disk import small_file_system
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name, new_token
from support.operator import conclave
from support.release import state_hashes_match
from support.review import moment
from support.waiting import wait_for
from support.wire import Closed

pytestmark = pytest.mark.about("audit")


@pytest.fixture
def audited_node(tmp_path):
    """An initialized node that has not been started."""
    node = Node(tmp_path / "node", options=AUDITED, log_level="info")
    node.init()
    yield node
    node.end()


def list_secrets_status(node, count=1):
    return [node.call("ListSecrets", {}).status for _ in range(count)][-1]


def split_frames(content):
    """Returns the file's header followed by its frames, so that record 1 has index 1."""
    assert content.startswith(b"conclave-audit-1")
    parts = [content[:32]]
    offset = 32
    while length := int.from_bytes(content[offset : offset + 4], "big"):
        parts.append(content[offset : offset + length + 21])
        offset += length + 21
    return parts


def first_bad_record(node):
    return [finding["record"] for finding in verification_results(node)[0]["findings"]][:1]


def overwrite(file, content):
    with file.open("r+b") as opened:
        opened.write(content)


@LONG
def test_verify_reports_the_first_modified_record(audited_node):
    list_secrets_status(audited_node.start(), 20)
    [file] = (audited_node.data / "audit").glob("*.records")
    good = split_frames(file.read_bytes())
    edited = good[15].replace(b"conclave", b"Conclave").replace(b"root", b"toor")
    changes = {
        15: [*good[:15], edited, *good[16:]],
        7: good[:7] + good[8:],
        9: [*good[:9], good[10], good[9], *good[11:]],
        12: good[:12],
    }
    for number, parts in changes.items():
        overwrite(file, b"".join(parts).ljust(sum(map(len, good)), b"\0"))
        assert first_bad_record(audited_node) == [number]
    [finding] = verification_results(audited_node)[0]["findings"]
    assert finding["file"] == file.name and finding["unchecked_through"] >= len(good)
    assert f"audit/{file.name}" in conclave("audit", "verify", "--data-dir", audited_node.data).stdout
    overwrite(file, b"".join(changes[15]))
    done = run_admin(audited_node, "audit", "export", "--action", "ListSecrets")
    assert (done.returncode, len(done.stdout.splitlines())) == (2, 19)
    overwrite(file, b"".join(good))
    assert first_bad_record(audited_node) == []

    audited_node.stop()
    wait_until_anchored(audited_node.start())
    wait_for(lambda: not file.exists(), 60, "the compression")
    packed = file.with_suffix(".packed")
    assert first_bad_record(audited_node) == []
    content = packed.read_bytes()
    assert content.startswith(b"conclave-packed2")
    overwrite(packed, content[:80] + bytes(8))
    assert first_bad_record(audited_node) == [1] and len(records(audited_node, "--action", "ListSecrets")) == 20
    overwrite(packed, bytes(16))
    [finding] = verification_results(audited_node)[0]["findings"]
    assert (finding["record"], finding["problem"], finding["file"]) == (1, "its file cannot be read", packed.name)
    packed.unlink()
    assert first_bad_record(audited_node) == [1] and run_admin(audited_node, "audit", "verify").returncode == 1


@LONG
def test_verify_reports_a_missing_file_between_two_others(audited_node):
    for _ in range(2):
        list_secrets_status(audited_node.start(), 3)
        audited_node.stop()
    wait_until_anchored(audited_node.start())
    folder = audited_node.data / "audit"
    wait_for(lambda: len(list(folder.glob("*.records"))) == 1, 60, "the compression")
    [_, middle] = sorted(folder.glob("*.packed"))
    [newest] = folder.glob("*.records")
    middle.unlink()
    [finding] = verification_results(audited_node)[0]["findings"]
    assert (finding["record"], finding["unchecked_through"]) == (int(middle.stem), int(newest.stem) - 1)
    assert (finding["problem"], finding["file"]) == ("its file is missing", middle.name)


@LONG
def test_rollback_stays_detected_after_new_records_are_written(audited_node):
    list_secrets_status(audited_node.start(), 10)
    [file] = (audited_node.data / "audit").glob("*.records")
    wait_until_anchored(audited_node)
    audited_node.kill()
    file.write_bytes(b"".join(split_frames(file.read_bytes())[:6]))
    list_secrets_status(audited_node.start(), 30)
    wait_for_records(audited_node, "AuditRecordsLost")
    audited_node.stop()
    assert first_bad_record(audited_node.start()) == [6]


@LONG
def test_anchor_that_only_the_log_has_reveals_a_rollback(audited_node):
    audited_node.start()
    [file] = (audited_node.data / "audit").glob("*.records")
    [state] = audited_node.data.rglob("data.mdb")

    def anchor_without_commit():
        before = state.read_bytes()
        list_secrets_status(audited_node)
        wait_until_anchored(audited_node)
        return state.read_bytes() == before

    wait_for(anchor_without_commit, 30, "an anchor that leaves the state's file alone")
    audited_node.kill()
    kept = split_frames(file.read_bytes())[:-1]
    file.write_bytes(b"".join(kept))
    wait_for_records(audited_node.start(), "AuditRecordsLost")
    assert first_bad_record(audited_node) == [len(kept)]


def write_until_killed(node):
    """Runs load, kills the node and returns the IDs of the answered requests. The load is heavy enough that anchors are
    sent along with the writes.
    """
    answered = []

    def work():
        with suppress(Closed, OSError):
            while True:
                name = new_name()
                for operation in ("CreateSecret", "GetSecretValue"):
                    answer = node.call(
                        operation,
                        {"Name": name, "SecretId": name, "SecretString": "x", "ClientRequestToken": new_token()},
                    )
                    answered.append(answer.headers["x-amzn-requestid"])

    with ThreadPoolExecutor(8) as pool:
        for _ in range(8):
            pool.submit(work)
        try:
            wait_for(lambda: len(answered) > 600, 60, "some load")
        finally:
            node.kill()
    return answered


def audited_secret_names(node):
    return [
        record["requestParameters"]["name"] for record in records(node, "--action", "CreateSecret", "--outcome", "ok")
    ]


def test_every_response_and_write_has_one_record_after_a_kill(audited_node):
    answered = write_until_killed(audited_node.start())
    assert set(answered) <= {record["requestID"] for record in records(audited_node.start())}
    existing = sorted(audited_node.client().get_paginator("list_secrets").paginate().search("SecretList[].Name"))
    wait_for(lambda: sorted(audited_secret_names(audited_node)) == existing, 60, "a record for each secret", every=0.3)
    assert first_bad_record(audited_node) == []


@LONG
def test_killed_follower_clears_pending_records_without_duplicates(tmp_path):
    cluster = Cluster(tmp_path, options=AUDITED)
    try:
        leader, (follower, _) = cluster.start().leader_and_others()
        answered = write_until_killed(follower)
        existing = sorted(leader.client().get_paginator("list_secrets").paginate().search("SecretList[].Name"))
        follower.start()
        wait_for(lambda: run_admin(leader, "audit", "search").returncode == 0, 60, "the follower to answer")
        wait_for(lambda: sorted(audited_secret_names(leader)) == existing, 60, "a record for each secret", every=0.3)
        assert set(answered) <= {record["requestID"] for record in records(leader)}
        # The state is hashed at every 64th log entry, so a restarted node has no hash until the next such entry.
        client = leader.client()
        for _ in range(64):
            client.create_secret(Name=new_name())
        wait_for(lambda: state_hashes_match(read_status(leader.data)), 60, "one state", every=0.2)
        assert [verdict["state"] for verdict in verification_results(leader)] == ["intact"] * 3
    finally:
        cluster.end()


def all_agree_on_leader(node):
    seen = json.loads(run_admin(node, "cluster", "status").stdout)
    return "leader" in seen and all(row.get("leader") == seen["leader"] for row in seen["nodes"])


@LONG
def test_leader_that_cannot_audit_steps_down_and_its_loss_is_reported(tmp_path):
    cluster = Cluster(tmp_path, options=AUDITED)
    try:
        leader, others = cluster.start().leader_and_others()
        number = cluster.number(leader)
        for node in cluster.nodes:
            list_secrets_status(node)
        attributes = [{"AttributeKey": "EventName", "AttributeValue": "ListSecrets"}]
        assert len(others[0].client(service="cloudtrail").lookup_events(LookupAttributes=attributes)["Events"]) == 3

        block_audit_writes(leader)
        wait_for(
            lambda: list_secrets_status(leader) == 503 and metrics(leader)["conclave_audit_failing"], 60, "a refusal"
        )
        wait_for(lambda: cluster.leader() is not leader, 60, "another leader")
        # Until all nodes follow the new leader, the cluster is degraded regardless of its audit trails.
        wait_for(lambda: all_agree_on_leader(leader), 60, "all to follow the new leader")
        status = conclave("cluster", "status", "--data-dir", leader.data)
        assert status.returncode == 1 and f"Node {number} cannot write its audit trail" in status.stdout
        # This event reaches no trail, and its node never returns.
        wait_for(lambda: run_admin(leader, "operator", "account", "create").returncode == 0, 60, "an account")
        wait_until_anchored(leader)
        count = metrics(leader)["conclave_audit_records_total"]
        wait_for(lambda: metrics(leader)["conclave_audit_uncopied_records"] == 0, 60, "a copy")
        leader.kill()
        [lost] = [it for it in verification_results(others[0]) if it["state"] != "intact"]
        assert (lost["node"], lost["missing_records"], max(it["last_record"] for it in lost["copies"])) == (
            number,
            0,
            count,
        )
        assert run_admin(others[0], "audit", "search").returncode == 2
        wait_for(lambda: run_admin(others[0], "cluster", "remove", "--node", number).returncode == 0, 60, "the removal")
        assert "addendum" in wait_for_records(others[0], "CreateAccount")[0]
    finally:
        cluster.end()


@LONG
def test_on_failure_continue_counts_missed_records(audited_node):
    audited_node.start(options=["--audit-on-failure", "continue"])
    before_failure = moment()
    assert list_secrets_status(audited_node) == 200
    obstacle = block_audit_writes(audited_node)
    wait_for(
        lambda: list_secrets_status(audited_node) == 200 and metrics(audited_node)["conclave_audit_failing"],
        60,
        "the failure",
    )
    assert list_secrets_status(audited_node, 5) == 200
    obstacle.rmdir()

    def is_gap_fully_recorded():
        recorded_count = sum(
            int(gap["additionalEventData"]["count"]) for gap in wait_for_records(audited_node, "AuditGap")
        )
        return recorded_count == metrics(audited_node)["conclave_audit_missed_records_total"] >= 6

    wait_for(is_gap_fully_recorded, 60, "the count")
    search = ("audit", "search", "--since", "1h")
    assert run_admin(audited_node, *search).returncode == 2
    assert run_admin(audited_node, *search, "--until", before_failure).returncode == 0
    assert first_bad_record(audited_node) == []


@LONG
def test_full_disk_uses_the_reserve_and_then_refuses_calls(audited_node):
    with ExitStack() as stack:
        disk = stack.enter_context(small_file_system(audited_node.data / "audit", 32))
        stack.callback(audited_node.end)
        audited_node.start()
        wait_for((disk / "spare-4").exists, 60, "the reserve")
        with suppress(OSError):
            (disk / "ballast").write_bytes(bytes(32 << 20))
        # Each start uses up one reserved file.
        for _ in range(4):
            audited_node.kill()
            assert list_secrets_status(audited_node.start()) == 200
        force_new_file(audited_node)
        wait_for(lambda: audited_node.call("GetRandomPassword", {}).status == 503, 60, "a refusal")
        assert audited_node.call("CreateSecret", {"Name": "refused", "ClientRequestToken": new_token()}).status == 503
        (disk / "ballast").unlink()
        wait_for(lambda: list_secrets_status(audited_node) == 200, 60, "an answer")
        assert (
            len(records(audited_node, "--action", "ListSecrets", "--outcome", "ok")) == 5
            and first_bad_record(audited_node) == []
        )
        assert audited_node.call("ListSecrets", {}).json["SecretList"] == []


@LONG
def test_full_disk_still_has_room_to_record_a_deletion(audited_node):
    with ExitStack() as stack:
        disk = stack.enter_context(small_file_system(audited_node.data / "audit", 40))
        stack.callback(audited_node.end)
        audited_node.start().stop()
        wait_until_anchored(audited_node.start())
        wait_for(
            lambda: (disk / "spare-last").exists() and len(list(disk.glob("*.records"))) == 1, 60, "the compression"
        )
        audited_node.stop()
        for spare in disk.glob("spare-?"):
            spare.unlink()
        with suppress(OSError):
            (disk / "ballast").write_bytes(bytes(40 << 20))
        audited_node.start(options=["--audit-keep-bytes", "1"], wait=False)
        wait_for(lambda: not (disk / f"{1:016}.packed").exists(), 60, "the deletion")
        audited_node.wait_until_serving()
        assert first_bad_record(audited_node) == []


@LONG
def test_records_are_not_deleted_until_forwarded(audited_node, tmp_path):
    authority = Authority(tmp_path)
    (tmp_path / "header").write_text("Bearer word\n")
    with running_sink(authority) as receiver:
        audited_node.options += [
            "--audit-sink",
            f"https://{receiver.address}/in",
            "--audit-sink-authorization-file",
            str(tmp_path / "header"),
            "--audit-syslog",
            receiver.address,
            "--audit-ca-file",
            str(authority.file),
            "--audit-keep-bytes",
            "1",
        ]
        secret = audited_node.start().client().create_secret(Name="changed", SecretString="x")
        audited_node.stop()
        wait_until_anchored(audited_node.start())
        wait_for(lambda: metrics(audited_node)["conclave_audit_compressed_bytes"], 60, "the compression", every=0.2)
        kept = records(audited_node)
        assert kept[0]["conclave"]["record"] == 1

        receiver.refusals = 1
        receiver.accepting.set()
        wait_for(lambda: verification_results(audited_node)[0]["first_record"] > 1, 90, "the deletion", every=0.3)
        assert first_bad_record(audited_node) == [] and records(audited_node, "--action", "AuditRecordsDeleted")
        wait_for(
            lambda: all(record in receiver.posted and record in receiver.logged for record in kept), 60, "all records"
        )
        event = next(line for line in receiver.posted if line.get("detail-type") == "Secret Label Updated")
        assert event["detail"] == {"name": "changed", "labelUpdated": "AWSCURRENT", "versionId": secret["VersionId"]}

        # Acknowledged records are not sent again.
        audited_node.stop()
        position = int((audited_node.data / "audit" / "forwarded-sink").read_text().split()[0])
        audited_node.start()
        wait_for(
            lambda: [line.get("eventName") for line in receiver.posted].count("StartLogging") >= 3,
            60,
            "the next records",
        )
        assert position > 1 and not records(audited_node, "--action", "AuditRecordsNotForwarded")


@LONG
def test_snapshot_restore_is_audited(audited_node, tmp_path):
    wait_until_anchored(audited_node.start())
    admin_json(audited_node, "operator", "snapshot", "save", tmp_path / "snapshot")
    assert records(audited_node, "--action", "SaveSnapshot")
    audited_node.stop()
    key = shutil.move(audited_node.data / "seal.key", tmp_path)
    shutil.rmtree(audited_node.data)
    admin_json(audited_node, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
    wait_for_records(audited_node.start(options=["--seal-key-file", key]), "ClusterRestored")
    assert [verdict["state"] for verdict in verification_results(audited_node)] == ["removed", "intact"]
