"""A backup stays restorable, and cheap, in a store that loses files, throttles or refuses some requests."""

from __future__ import annotations

import time
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import unquote

import pytest

from support import seals
from support.continuous import Backup
from support.findings import WATCHED, findings_with_code, wait_for_finding
from support.keys import SHORT
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal
from support.s3 import Reply, Request, S3Proxy, Store, error
from support.s3_backups import only_for
from support.snapshots import drill, schedule, wait_until_shipped
from support.undo import moment, undo_arguments
from support.waiting import wait_for
from test_continuous_backup import snapshot_names, write_and_ship

pytestmark = [pytest.mark.about("backups"), LONG, pytest.mark.timeout(300)]


def wait_for_first_drill(node: Node) -> None:
    wait_for(lambda: schedule(node).get("proved_at"), 60, "the first drill", every=0.3)


def write(backup: Backup, name: str) -> None:
    backup.original.client().create_secret(Name=name, SecretString=name)
    wait_until_shipped(backup.original)


# ---------------------------------------------------------------- lost files


@pytest.mark.parametrize("fault", ["missing segment", "cut segment", "cut snapshot"])
def test_a_lost_file_is_healed_by_a_snapshot(backup: Backup, fault: str) -> None:
    node = backup.original
    wait_for_first_drill(node)
    node.stop()
    node.start(options=SHORT)
    segment = write_and_ship(backup, "a")
    write(backup, "b")
    before = snapshot_names(backup)
    file = segment if "segment" in fault else Path(backup.place, before[0])
    if "missing" in fault:
        file.unlink()
    else:
        file.write_bytes(file.read_bytes()[:-1])

    wait_for(lambda: snapshot_names(backup) != before, 30, "a new snapshot", every=0.5)
    write(backup, "c")
    assert ("missing" if "missing" in fault else file.name) in wait_for_finding(node, "backup-incomplete")["text"]
    assert backup.restored_contents("latest").keys() == set("abc")
    for span in backup.listing()["ranges"]:
        seals.stdout_of(backup.try_restore("--at", span["to"]))


@pytest.mark.parametrize("mode", ["--continuous", "--no-continuous"])
@pytest.mark.parametrize("fault", ["moved", "cut"])
def test_a_snapshot_that_was_lost_while_the_node_was_down_is_replaced(backup: Backup, fault: str, mode: str) -> None:
    node = backup.original
    wait_for_first_drill(node)
    schedule(node, mode)
    node.client().create_secret(Name="a", SecretString="a")
    node.stop()
    [name] = snapshot_names(backup)
    if fault == "moved":
        Path(backup.place).rename(backup.directory / "former")
        Path(backup.place).mkdir()
    else:
        Path(backup.place, name).write_bytes(b"conclave")
    node.start(options=SHORT)
    wait_for(lambda: set(snapshot_names(backup)) - {name}, 30, "a new snapshot", every=0.5)
    assert backup.restored_contents("latest") == {"a": "a"}


def test_reads_cause_one_upload_a_minute_and_delay_no_drill_or_undo(backup: Backup) -> None:
    node = backup.original
    wait_for_first_drill(node)
    write(backup, "a")
    since, count = moment(), len(backup.files("log"))

    def read_for(seconds: int) -> None:
        for _ in range(seconds):
            node.client().get_secret_value(SecretId="a")
            time.sleep(1)

    read_for(15)
    assert len(backup.files("log")) <= count + 1
    seals.stdout_of(drill(node))
    read_for(4)
    seals.stdout_of(conclave(*undo_arguments(node, since, "--dry-run")))


# ---------------------------------------------------------------- buckets


@pytest.fixture
def bucket(s3_store: Store, s3_proxy: S3Proxy, tmp_path: Path) -> Iterator[Backup]:
    """A backup in S3 that has the secret `a` among its changes."""
    url = f"s3://{s3_store.new_bucket()}/backup"
    node = Node(tmp_path / "original", options=[*WATCHED, "--snapshot-url", url, *s3_proxy.flags])
    node.init()
    made = Backup(node.start(), url, tmp_path, s3_proxy.flags)
    try:
        schedule(node, "--every", "1d")
        wait_for_first_drill(node)
        write(made, "a")
        yield made
    finally:
        made.end()


def keys(store: Store, bucket: Backup, part: str = "") -> list[str]:
    return sorted(key for key in store.keys(bucket.place.split("/")[2]) if part in key)


def refuse(operation: str, refused_keys: list[str], proxy: S3Proxy, reply: Reply) -> None:
    proxy.responder = only_for(
        operation, lambda request: reply if unquote(request.target).endswith(tuple(refused_keys)) else request.forward()
    )


def test_unreadable_old_files_do_not_stop_shipping(bucket: Backup, s3_store: Store, s3_proxy: S3Proxy) -> None:
    bucket.original.stop()
    refuse("GetObject", keys(s3_store, bucket), s3_proxy, error(400, "KMS.DisabledException"))
    bucket.original.start()
    write(bucket, "b")
    write(bucket, "c")
    assert bucket.restored_contents("latest").keys() == set("abc")


def test_a_new_leader_retries_the_comparison_with_its_log(bucket: Backup, s3_store: Store, s3_proxy: S3Proxy) -> None:
    node = bucket.original
    node.stop()
    segments = keys(s3_store, bucket, "-log-")
    refuse("GetObject", segments, s3_proxy, error(500, "InternalError"))
    node.start()
    wait_for(lambda: "InternalError" in schedule(node).get("lag", {}).get("failure", ""), 30, "a failed read")
    assert keys(s3_store, bucket, "-log-") == segments
    # A lasting failure does not stop shipping either.
    write(bucket, "b")


def test_a_restore_waits_out_throttling_of_every_kind_of_request(
    bucket: Backup, s3_store: Store, s3_proxy: S3Proxy
) -> None:
    bucket.original.kill()
    end = bucket.listing()["ranges"][-1]["to"]
    refusals_left = {"list-type": 5, ".snapshot": 3, "-keys-": 3, "-base-": 3, keys(s3_store, bucket, "-log-")[-1]: 3}

    def throttle(request: Request) -> Reply:
        for part, count in refusals_left.items():
            if count and part in request.target:
                refusals_left[part] -= 1
                return error(503, "SlowDown")
        return request.forward()

    s3_proxy.responder = throttle
    assert bucket.restored_contents(end) == {"a": "a"}
    assert not any(refusals_left.values())


def test_only_a_lost_file_makes_a_restore_advise_an_earlier_time(
    bucket: Backup, s3_store: Store, s3_proxy: S3Proxy
) -> None:
    bucket.original.kill()
    for status, code, is_loss in [
        (500, "InternalError", False),
        (403, "AccessDenied", False),
        (404, "NoSuchKey", True),
    ]:
        refuse("GetObject", keys(s3_store, bucket, "-log-")[-1:], s3_proxy, error(status, code))
        message = refusal(bucket.try_restore("--at", "latest"))
        assert ("give --at" in message, "run the command again" in message) == (is_loss, not is_loss)


def test_refused_uploads_cause_no_listings(bucket: Backup, s3_proxy: S3Proxy) -> None:
    s3_proxy.responder = only_for("PutObject", lambda _: error(403, "QuotaExceeded"))
    s3_proxy.seen.clear()
    bucket.original.client().create_secret(Name="b", SecretString="b")

    def count(operation: str) -> int:
        return sum(request.operation == operation for request in list(s3_proxy.seen))

    wait_for(lambda: count("PutObject") >= 3, 60, "three attempts")
    # One periodic check of the store may fall into that time.
    assert count("ListObjectsV2") <= 5
    s3_proxy.responder = Request.forward
    wait_until_shipped(bucket.original)


def test_a_held_file_does_not_stop_pruning(bucket: Backup, s3_store: Store, s3_proxy: S3Proxy) -> None:
    held, *others = keys(s3_store, bucket, "-log-")
    refuse("DeleteObject", [held], s3_proxy, error(403, "AccessDenied"))
    schedule(bucket.original, "--every", "2s", "--keep", 1)
    assert others
    wait_for(lambda: not set(others) & set(keys(s3_store, bucket)), 30, "the later files to go", every=0.5)


def test_a_bucket_may_require_conditional_writes_and_report_missing_objects(
    bucket: Backup, s3_store: Store, s3_proxy: S3Proxy
) -> None:
    def strict(request: Request) -> Reply:
        if (
            request.operation in ("PutObject", "CompleteMultipartUpload")
            and request.headers.get("if-none-match") != "*"
        ):
            return error(403, "AccessDenied")
        reply = request.forward()
        return error(404, "NoSuchKey") if request.operation == "DeleteObject" else reply

    node = bucket.original
    old = set(keys(s3_store, bucket, "-log-") + keys(s3_store, bucket, ".snapshot"))
    s3_proxy.responder = strict
    schedule(node, "--every", "2s", "--keep", 1)
    wait_for(lambda: not old & set(keys(s3_store, bucket)), 30, "the old files to go", every=0.5)
    schedule(node, "--every", "1d")
    write(bucket, "b")
    assert bucket.restored_contents("latest").keys() == set("ab")
    assert not findings_with_code(node, "backup-not-pruned")
