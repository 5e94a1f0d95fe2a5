"""The audit trail when files are changed, nodes die, disks fill and sinks hang."""
from __future__ import annotations

import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress

import pytest

from harness.program import read_status
from support.audit import AUDITED, awaited, metrics, receiving, records, run, told, verdicts, wait_until_anchored
from support.certificates import Authority
from support.cluster import Cluster
from support.disk import small_file_system
from support.marks import LONG
from support.node import Node, new_name, new_token
from support.operator import conclave
from support.release import has_one_state
from support.waiting import wait_for
from support.wire import Closed

pytestmark = pytest.mark.about("audit")


@pytest.fixture
def audited(tmp_path):
    """A node that is not started yet."""
    node = Node(tmp_path / "node", options=AUDITED, log_level="info")
    node.init()
    yield node
    node.end()


def call(node, count=1):
    return [node.call("ListSecrets", {}).status for _ in range(count)][-1]


def split(content):
    """The beginning of a file, and its frames: so the first record is number 1."""
    assert content.startswith(b"conclave-audit-1")
    parts, offset = [content[:32]], 32
    while length := int.from_bytes(content[offset:offset + 4], "big"):
        parts.append(content[offset:offset + length + 21])
        offset += length + 21
    return parts


def first_bad(node):
    return [finding["record"] for finding in verdicts(node)[0]["findings"]][:1]


def overwrite(file, content):
    with file.open("r+b") as opened:
        opened.write(content)


def test_each_change_is_found_at_its_record(audited):
    call(audited.start(), 20)
    [file] = (audited.data / "audit").glob("*.records")
    good = split(file.read_bytes())
    edited = good[15].replace(b"conclave", b"Conclave").replace(b"root", b"toor")
    changes = {15: [*good[:15], edited, *good[16:]], 7: good[:7] + good[8:], 9: [*good[:9], good[10], good[9], *good[11:]], 12: good[:12]}
    for number, parts in changes.items():
        overwrite(file, b"".join(parts).ljust(sum(map(len, good)), b"\0"))
        assert first_bad(audited) == [number]
    [finding] = verdicts(audited)[0]["findings"]
    assert finding["file"] == file.name and finding["unchecked_through"] >= len(good)
    assert f"audit/{file.name}" in conclave("audit", "verify", "--data-dir", audited.data).stdout
    overwrite(file, b"".join(changes[15]))
    assert len(records(audited, "--action", "ListSecrets")) == 19
    overwrite(file, b"".join(good))
    assert first_bad(audited) == []

    audited.stop()
    wait_until_anchored(audited.start())
    wait_for(lambda: not file.exists(), 60, "the compression")
    packed = file.with_suffix(".packed")
    assert first_bad(audited) == []
    content = packed.read_bytes()
    assert content.startswith(b"conclave-packed2")
    overwrite(packed, content[:80] + bytes(8))
    assert first_bad(audited) == [1] and len(records(audited, "--action", "ListSecrets")) == 20
    overwrite(packed, bytes(16))
    [finding] = verdicts(audited)[0]["findings"]
    assert (finding["record"], finding["problem"], finding["file"]) == (1, "its file cannot be read", packed.name)
    packed.unlink()
    assert first_bad(audited) == [1] and run(audited, "audit", "verify").returncode == 1


@LONG
def test_a_file_that_is_missing_between_two_others_is_called_so(audited):
    for _ in range(2):
        call(audited.start(), 3)
        audited.stop()
    wait_until_anchored(audited.start())
    folder = audited.data / "audit"
    wait_for(lambda: len(list(folder.glob("*.records"))) == 1, 60, "the compression")
    [_, middle], [newest] = sorted(folder.glob("*.packed")), folder.glob("*.records")
    middle.unlink()
    [finding] = verdicts(audited)[0]["findings"]
    assert (finding["record"], finding["unchecked_through"]) == (int(middle.stem), int(newest.stem) - 1)
    assert (finding["problem"], finding["file"]) == ("its file is missing", middle.name)


@LONG
def test_an_older_copy_stays_found_while_the_trail_grows_over_it(audited):
    call(audited.start(), 10)
    [file] = (audited.data / "audit").glob("*.records")
    wait_until_anchored(audited)
    audited.kill()
    file.write_bytes(b"".join(split(file.read_bytes())[:6]))
    call(audited.start(), 30)
    awaited(audited, "AuditRecordsLost")
    audited.stop()
    assert first_bad(audited.start()) == [6]


def write_until_killed(node):
    """The ids of the requests that were answered. They are enough for anchors that go along with the writes."""
    answered = []

    def work():
        with suppress(Closed, OSError):
            while True:
                name = new_name()
                for operation in ("CreateSecret", "GetSecretValue"):
                    answer = node.call(operation, {"Name": name, "SecretId": name, "SecretString": "x", "ClientRequestToken": new_token()})
                    answered.append(answer.headers["x-amzn-requestid"])

    with ThreadPoolExecutor(8) as pool:
        for _ in range(8):
            pool.submit(work)
        try:
            wait_for(lambda: len(answered) > 600, 60, "some load")
        finally:
            node.kill()
    return answered


def made(node):
    return [record["requestParameters"]["name"] for record in records(node, "--action", "CreateSecret", "--outcome", "ok")]


def test_after_a_kill_each_answer_and_each_write_has_one_record(audited):
    answered = write_until_killed(audited.start())
    assert set(answered) <= {record["requestID"] for record in records(audited.start())}
    there = sorted(audited.client().get_paginator("list_secrets").paginate().search("SecretList[].Name"))
    wait_for(lambda: sorted(made(audited)) == there, 60, "a record for each secret", every=0.3)
    assert first_bad(audited) == []


@LONG
def test_a_busy_follower_pays_its_debts_and_leaves_each_write_one_record(tmp_path):
    cluster = Cluster(tmp_path, options=AUDITED)
    try:
        leader, (follower, _) = cluster.start().leader_and_others()
        answered = write_until_killed(follower)
        there = sorted(leader.client().get_paginator("list_secrets").paginate().search("SecretList[].Name"))
        follower.start()
        wait_for(lambda: run(leader, "audit", "search").returncode == 0, 60, "the follower to answer")
        wait_for(lambda: sorted(made(leader)) == there, 60, "a record for each secret", every=0.3)
        assert set(answered) <= {record["requestID"] for record in records(leader)}
        # A node has a hash from the first 64th entry after its start on.
        client = leader.client()
        for _ in range(64):
            client.create_secret(Name=new_name())
        wait_for(lambda: has_one_state(read_status(leader.data)), 60, "one state", every=0.2)
        assert [verdict["state"] for verdict in verdicts(leader)] == ["intact"] * 3
    finally:
        cluster.end()


def end_file(node):
    """The node leaves a file whose length has changed."""
    os.truncate(max((node.data / "audit").glob("*.records")), 5 << 20)


def block(node):
    """Leaves the trail no place to write to, until the result is deleted."""
    obstacle = node.data / "audit" / "next"
    obstacle.mkdir()
    end_file(node)
    return obstacle


def all_follow(node):
    seen = json.loads(run(node, "cluster", "status").stdout)
    return "leader" in seen and all(row.get("leader") == seen["leader"] for row in seen["nodes"])


@LONG
def test_a_leader_that_cannot_write_steps_aside_and_a_lost_node_is_missed(tmp_path):
    cluster = Cluster(tmp_path, options=AUDITED)
    try:
        leader, others = cluster.start().leader_and_others()
        number = cluster.number(leader)
        for node in cluster.nodes:
            call(node)
        asked = [{"AttributeKey": "EventName", "AttributeValue": "ListSecrets"}]
        assert len(others[0].client(service="cloudtrail").lookup_events(LookupAttributes=asked)["Events"]) == 3

        block(leader)
        wait_for(lambda: call(leader) == 503 and metrics(leader)["conclave_audit_failing"], 60, "a refusal")
        wait_for(lambda: cluster.leader() is not leader, 60, "another leader")
        # Until all follow the new leader, the cluster is degraded whatever its trails do.
        wait_for(lambda: all_follow(leader), 60, "all to follow the new leader")
        shown = conclave("cluster", "status", "--data-dir", leader.data)
        assert shown.returncode == 1 and f"Node {number} cannot write its audit trail" in shown.stdout
        # This act is in no trail, and its node never comes back.
        wait_for(lambda: run(leader, "account", "create").returncode == 0, 60, "an account")
        wait_until_anchored(leader)
        count = metrics(leader)["conclave_audit_records_total"]
        wait_for(lambda: metrics(leader)["conclave_audit_uncopied_records"] == 0, 60, "a copy")
        leader.kill()
        [lost] = [it for it in verdicts(others[0]) if it["state"] != "intact"]
        assert (lost["node"], lost["missing_records"], max(it["last_record"] for it in lost["copies"])) == (number, 0, count)
        assert run(others[0], "audit", "search").returncode == 2
        wait_for(lambda: run(others[0], "cluster", "remove", "--node", number).returncode == 0, 60, "the removal")
        assert "addendum" in awaited(others[0], "CreateAccount")[0]
    finally:
        cluster.end()


def test_a_node_that_continues_counts_the_gap(audited):
    obstacle = block(audited.start(options=["--audit-on-failure", "continue"]))
    wait_for(lambda: call(audited) == 200 and metrics(audited)["conclave_audit_failing"], 60, "the failure")
    assert call(audited, 5) == 200
    obstacle.rmdir()

    def is_all_admitted():
        admitted = sum(int(gap["additionalEventData"]["count"]) for gap in awaited(audited, "AuditGap"))
        return admitted == metrics(audited)["conclave_audit_missed_records_total"] >= 6

    wait_for(is_all_admitted, 60, "the count")
    assert first_bad(audited) == []


@LONG
def test_on_a_full_disk_the_reserve_is_used_and_then_calls_are_refused(audited):
    with ExitStack() as stack:
        disk = stack.enter_context(small_file_system(audited.data / "audit", 32))
        stack.callback(audited.end)
        audited.start()
        wait_for((disk / "spare-4").exists, 60, "the reserve")
        with suppress(OSError):
            (disk / "ballast").write_bytes(bytes(32 << 20))
        # Each start takes a new file.
        for _ in range(4):
            audited.kill()
            assert call(audited.start()) == 200
        end_file(audited)
        wait_for(lambda: audited.call("GetRandomPassword", {}).status == 503, 60, "a refusal")
        assert audited.call("CreateSecret", {"Name": "refused", "ClientRequestToken": new_token()}).status == 503
        (disk / "ballast").unlink()
        wait_for(lambda: call(audited) == 200, 60, "an answer")
        assert len(records(audited, "--action", "ListSecrets", "--outcome", "ok")) == 5 and first_bad(audited) == []
        assert audited.call("ListSecrets", {}).json["SecretList"] == []


@LONG
def test_a_disk_that_is_full_has_room_for_the_record_of_a_deletion(audited):
    with ExitStack() as stack:
        disk = stack.enter_context(small_file_system(audited.data / "audit", 40))
        stack.callback(audited.end)
        audited.start().stop()
        wait_until_anchored(audited.start())
        wait_for(lambda: (disk / "spare-last").exists() and len(list(disk.glob("*.records"))) == 1, 60, "the compression")
        audited.stop()
        for spare in disk.glob("spare-?"):
            spare.unlink()
        with suppress(OSError):
            (disk / "ballast").write_bytes(bytes(40 << 20))
        audited.start(options=["--audit-keep-bytes", "1"], wait=False)
        wait_for(lambda: not (disk / f"{1:016}.packed").exists(), 60, "the deletion")
        audited.wait_until_serving()
        assert first_bad(audited) == []


@LONG
def test_nothing_is_deleted_before_the_sinks_have_it(audited, tmp_path):
    authority = Authority(tmp_path)
    (tmp_path / "header").write_text("Bearer word\n")
    with receiving(authority) as receiver:
        audited.options += [
            "--audit-sink", f"https://{receiver.address}/in", "--audit-sink-authorization-file", str(tmp_path / "header"),
            "--audit-syslog", receiver.address, "--audit-ca-file", str(authority.file), "--audit-keep-bytes", "1"]
        secret = audited.start().client().create_secret(Name="changed", SecretString="x")
        audited.stop()
        wait_until_anchored(audited.start())
        wait_for(lambda: metrics(audited)["conclave_audit_compressed_bytes"], 60, "the compression", every=0.2)
        kept = records(audited)
        assert kept[0]["conclave"]["record"] == 1

        receiver.refusals = 1
        receiver.willing.set()
        wait_for(lambda: verdicts(audited)[0]["first_record"] > 1, 90, "the deletion", every=0.3)
        assert first_bad(audited) == [] and records(audited, "--action", "AuditRecordsDeleted")
        wait_for(lambda: all(record in receiver.posted and record in receiver.logged for record in kept), 60, "all records")
        event = next(line for line in receiver.posted if line.get("detail-type") == "Secret Label Updated")
        assert event["detail"] == {"name": "changed", "labelUpdated": "AWSCURRENT", "versionId": secret["VersionId"]}

        # What was confirmed is not sent again.
        audited.stop()
        position = int((audited.data / "audit" / "forwarded-sink").read_text().split()[0])
        audited.start()
        wait_for(lambda: [line.get("eventName") for line in receiver.posted].count("StartLogging") >= 3, 60, "the next records")
        assert position > 1 and not records(audited, "--action", "AuditRecordsNotForwarded")


@LONG
def test_a_restore_is_on_record(audited, tmp_path):
    wait_until_anchored(audited.start())
    told(audited, "operator", "snapshot", "save", tmp_path / "snapshot")
    assert records(audited, "--action", "SaveSnapshot")
    audited.stop()
    key = shutil.move(audited.data / "seal.key", tmp_path)
    shutil.rmtree(audited.data)
    told(audited, "operator", "snapshot", "restore", tmp_path / "snapshot", "--seal-key-file", key)
    awaited(audited.start(options=["--seal-key-file", key]), "ClusterRestored")
    assert [verdict["state"] for verdict in verdicts(audited)] == ["removed", "intact"]
