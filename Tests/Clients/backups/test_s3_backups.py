"""Scheduled snapshots in S3: saving, pruning and restoring, also while the store fails."""

from __future__ import annotations

import json
import shutil
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.findings import wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.s3 import KEY_ID, Reply, Request, Responder, Store, error
from support.s3_backups import KEPT, PREFIX, Saver, only_for, snapshot
from support.snapshots import drill, schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit")

PART_BYTES = 8 << 20


def is_download(request: Request) -> bool:
    """Returns whether the request downloads an object, as opposed to a node's probe of the first byte."""
    return request.operation == "GetObject" and request.headers["range"] != "bytes=0-0"


@pytest.fixture(scope="module")
def shared_saver(s3_store: Store, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Saver]:
    made = Saver(s3_store, tmp_path_factory.mktemp("saver"))
    try:
        made.begin()
        yield made
    finally:
        made.node.end()
        made.proxy.end()
    assert s3_store.secret not in made.node.log.read_text()


@pytest.fixture
def saver(shared_saver: Saver) -> Iterator[Saver]:
    yield shared_saver
    shared_saver.clear_faults()
    # A drill may still be running.
    wait_for(lambda: not any((shared_saver.node.data / "snapshots").iterdir()), 30, "no snapshot on the node's disk")


# ---------------------------------------------------------------- normal operation


@LONG
def test_snapshots_are_uploaded_in_parts_read_back_drilled_and_pruned(saver: Saver) -> None:
    store = saver.store
    first = saver.names()[0]
    foreign = [f"{PREFIX}/notes.txt", f"{PREFIX}/{first}.bak", f"{PREFIX}/below/{first}", f"{PREFIX}-other/{first}"]
    for key in foreign:
        store.client.put_object(Bucket=saver.bucket, Key=key, Body=b"somebody else's")
    saver.proxy.seen.clear()
    new = [saver.save(), saver.save()]
    assert saver.names() == saver.list_with_cli() == new and set(foreign) < set(store.keys(saver.bucket))

    content = store.read(saver.bucket, f"{PREFIX}/{new[-1]}")
    assert len(content) > PART_BYTES and MARKER.encode() not in content
    requests = [request for request in saver.proxy.seen if new[-1] in request.target]
    parts = [request.headers for request in requests if request.operation == "UploadPart"]
    assert [int(part["content-length"]) for part in parts] == [PART_BYTES, len(content) - PART_BYTES]
    assert all("content-md5" in part for part in parts), "a bucket with Object Lock demands it"
    assert len([request for request in requests if is_download(request)]) >= 2

    def common_listing() -> dict | None:
        listing = snapshot("list", "--data-dir", saver.node.data)
        return listing if listing == snapshot("list", saver.url, *saver.proxy.flags) else None

    # A segment may be shipped between the two commands.
    node_listing = wait_for(common_listing, 30, "the node and the command to list the same")
    assert (node_listing["directory"], node_listing["snapshots"][0]["bytes"]) == (saver.url, len(content))
    report = json.loads(drill(saver.node).stdout)
    assert report.pop("entries") > 0
    assert report == {"file": f"{saver.url}/{new[-1]}", "secrets": 131, "values": 131}


def test_a_new_cluster_needs_only_the_store_and_the_seal_key(saver: Saver, tmp_path: Path) -> None:
    seal_key = shutil.copy(saver.node.data / "seal.key", tmp_path)
    variables = {
        "CONCLAVE_S3_ENDPOINT_URL": saver.proxy.url,
        "CONCLAVE_S3_CA_FILE": str(saver.store.authority.file),
        "AWS_ACCESS_KEY_ID": KEY_ID,
        "AWS_SECRET_ACCESS_KEY": saver.store.secret,
    }
    assert (
        snapshot("inspect", f"{saver.url}/", "--seal-key-file", seal_key, **variables)["file"]
        == f"{saver.url}/{saver.names()[-1]}"
    )
    restored = Node(tmp_path / "restored", options=["--seal-key-file", str(seal_key)])
    restored.secret_access_key = saver.node.secret_access_key
    assert (
        snapshot("restore", f"{saver.url}/", "--data-dir", restored.data, "--seal-key-file", seal_key, **variables)[
            "secrets"
        ]
        == 131
    )
    assert [path.name for path in restored.directory.iterdir()] == ["data"]
    try:
        assert restored.start().client().get_secret_value(SecretId="app/db")["SecretString"] == saver.value
    finally:
        restored.end()


@LONG
def test_one_secret_can_be_restored_from_s3(saver: Saver) -> None:
    client = saver.node.client()
    for address in (f"{saver.url}/{saver.names()[0]}", f"{saver.url}/"):
        client.delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True)
        snapshot("restore-secret", "app/db", "--from", address, "--data-dir", saver.node.data, *saver.proxy.flags)
        assert client.get_secret_value(SecretId="app/db")["SecretString"] == saver.value
    # Without --from, the node reads the bucket with its own credentials.
    client.delete_secret(SecretId="app/db", ForceDeleteWithoutRecovery=True)
    start = snapshot("list", "--data-dir", saver.node.data)["ranges"][-1]["from"]
    snapshot("restore-secret", "app/db", "--at", start, "--data-dir", saver.node.data)
    assert client.get_secret_value(SecretId="app/db")["SecretString"] == saver.value


# ---------------------------------------------------------------- S3 failures


def drop_second_part(request: Request) -> Reply | None:
    return None if request.query.get("partNumber") == "2" else request.forward()


def corrupt_downloads(request: Request) -> Reply:
    reply = request.forward()
    if is_download(request):
        reply.body = reply.body[:-1] + bytes([reply.body[-1] ^ 1])
    return reply


@LONG
@pytest.mark.parametrize(
    "responder, reason",
    [
        pytest.param(lambda _: None, "no answer from https://", id="away"),
        pytest.param(drop_second_part, "cannot upload 's3://", id="cut"),
        pytest.param(
            only_for("CompleteMultipartUpload", lambda _: error(200, "InvalidPart")),
            "InvalidPart",
            id="error behind status 200",
        ),
        pytest.param(corrupt_downloads, "returns other bytes", id="altered"),
    ],
)
def test_failed_save_keeps_old_snapshots_and_leaves_no_partial_upload(
    saver: Saver, responder: Responder, reason: str
) -> None:
    before = saver.names()
    assert reason in saver.fail(responder)
    saver.clear_faults()
    assert saver.names() == saver.list_with_cli() == before and not saver.store.uploads(saver.bucket)


@LONG
def test_corrupt_object_is_deleted_later_if_the_first_delete_fails(saver: Saver) -> None:
    before = saver.names()
    reason = saver.fail(
        lambda request: (
            error(403, "AccessDenied") if request.operation == "DeleteObject" else corrupt_downloads(request)
        )
    )
    saver.clear_faults()
    [corrupt] = set(saver.names()) - set(before)
    assert corrupt in reason and "delete that object" in reason
    new = saver.save()
    assert saver.names() == [before[-1], new]


@LONG
def test_wrong_credentials_raise_a_finding_until_they_are_fixed(saver: Saver) -> None:
    saver.store.write_credentials("wrong")
    saver.fail(Request.forward)

    def text() -> str:
        return wait_for_finding(saver.node, "backup-failing")["text"]

    # Until the next check, the finding may still describe an earlier test's failure.
    wait_for(lambda: "SignatureDoesNotMatch" in text(), 30, "the finding to name the signature")
    assert "check the credentials" in text()
    saver.store.write_credentials(saver.store.secret)
    saver.save()
    wait_for_no_finding(saver.node, "backup-failing")


@LONG
def test_transient_failures_are_retried(saver: Saver) -> None:
    failed_operations = set()

    def fail_once(request: Request) -> Reply | None:
        if request.operation in failed_operations or request.operation not in ("UploadPart", "CompleteMultipartUpload"):
            return request.forward()
        failed_operations.add(request.operation)
        if request.operation == "UploadPart":
            return error(503, "SlowDown")
        # Complete the upload, but drop the response.
        request.forward()
        return None

    assert saver.save(fail_once) == saver.list_with_cli()[-1] and len(failed_operations) == 2


@LONG
@pytest.mark.parametrize(
    "reply", [error(200, "ServiceUnavailable"), Reply(200, {}, b" \n  ")], ids=["ServiceUnavailable", "only blanks"]
)
def test_a_completion_that_fails_after_status_200_is_retried(saver: Saver, reply: Reply) -> None:
    replies = [reply]
    new = saver.save(
        only_for("CompleteMultipartUpload", lambda request: replies.pop() if replies else request.forward())
    )
    assert new == saver.list_with_cli()[-1] and not replies


@LONG
@pytest.mark.parametrize(
    "status, code",
    [
        (400, "KMS.DisabledException"),
        pytest.param(403, "InvalidObjectState", marks=LONG),
        pytest.param(403, "AccessDenied", marks=LONG),
    ],
)
def test_an_unreadable_snapshot_does_not_stop_later_ones(saver: Saver, status: int, code: str) -> None:
    last = saver.names()[-1]
    logged = len(saver.node.log.read_text())
    new = saver.save(
        only_for("GetObject", lambda request: error(status, code) if last in request.target else request.forward())
    )
    assert saver.names() == [last, new]
    warnings = [
        line
        for line in saver.node.log.read_text()[logged:].splitlines()
        if '"level":"warning"' in line and code in line
    ]
    assert warnings


@LONG
def test_undeletable_snapshot_does_not_block_pruning_of_others(saver: Saver) -> None:
    locked = saver.names()[0]
    responder = only_for(
        "DeleteObject", lambda request: error(403, "AccessDenied") if locked in request.target else request.forward()
    )
    new = [saver.save(responder) for _ in range(KEPT + 1)]
    assert saver.names() == [locked, *new[-KEPT:]]
    assert locked in wait_for_finding(saver.node, "backup-not-pruned")["text"]
    saver.save()
    assert len(saver.names()) == KEPT


@LONG
def test_the_upload_of_a_killed_node_is_aborted_by_the_next_save(saver: Saver) -> None:
    before = saver.names()
    is_killed = threading.Event()
    foreign = f"{PREFIX}/conclave-ffffffff-1-20200101T000000Z.snapshot"
    upload = saver.store.client.create_multipart_upload(Bucket=saver.bucket, Key=foreign)

    def kill(request: Request) -> Reply | None:
        if request.query.get("partNumber") != "2":
            return request.forward()
        saver.node.kill()
        is_killed.set()
        return None

    saver.proxy.responder = kill
    schedule(saver.node, "--every", "1s")
    assert is_killed.wait(60)
    assert saver.list_with_cli() == before and len(saver.store.uploads(saver.bucket)) == 2
    # The node starts even without its S3 credentials file.
    saver.store.credentials.unlink()
    saver.node.start()
    assert "No such file" in wait_for(
        lambda: schedule(saver.node).get("save_failure"), 30, "the schedule to rest", every=0.2
    )
    saver.clear_faults()
    saver.save()
    assert saver.store.uploads(saver.bucket) == [foreign]
    saver.store.client.abort_multipart_upload(Bucket=saver.bucket, Key=foreign, UploadId=upload["UploadId"])


@LONG
def test_failed_pruning_raises_a_finding(saver: Saver) -> None:
    while len(saver.names()) <= KEPT:
        saver.save(only_for("DeleteObject", lambda _: error(403, "AccessDenied")))
    assert "cannot delete 's3://" in wait_for_finding(saver.node, "backup-not-pruned")["text"]
    saver.save()
    wait_for_no_finding(saver.node, "backup-not-pruned")
    assert len(saver.names()) == KEPT


@LONG
def test_failed_download_leaves_no_files(saver: Saver, tmp_path: Path) -> None:
    def cut(request: Request) -> Reply | None:
        return None if request.headers.get("range", "").startswith(f"bytes={PART_BYTES}-") else request.forward()

    restore = [
        "restore",
        f"{saver.url}/",
        "--data-dir",
        tmp_path / "new",
        "--seal-key-file",
        saver.node.data / "seal.key",
        *saver.proxy.flags,
    ]
    for responder, reason in ((cut, "cannot download 's3://"), (corrupt_downloads, "altered")):
        saver.proxy.responder = responder
        assert reason in refusal(conclave("operator", "snapshot", *restore))
        assert not list(tmp_path.iterdir())
    assert f"'{saver.url}/{saver.names()[-1]}' cannot be restored" in refusal(drill(saver.node))


@LONG
def test_hanging_store_blocks_neither_clients_nor_shutdown(saver: Saver) -> None:
    before = saver.names()
    is_hanging = threading.Event()
    is_over = threading.Event()

    def hang(_: Request) -> None:
        is_hanging.set()
        is_over.wait(120)

    try:
        saver.proxy.responder = only_for("UploadPart", hang)
        schedule(saver.node, "--every", "1s")
        assert is_hanging.wait(60)
        saver.node.client().put_secret_value(SecretId="large/0", SecretString=new_value())
        wait_for_finding(saver.node, "backup-overdue")
        began = time.monotonic()
        assert saver.node.stop() == 0 and time.monotonic() - began < 10
        saver.proxy.responder = hang
        saver.node.start()
        assert "does not answer in time" in wait_for_finding(saver.node, "backup-failing")["text"]
        wait_for_finding(saver.node, "backup-missing")
        assert saver.names() == before
    finally:
        is_over.set()
    saver.save()
    assert not saver.store.uploads(saver.bucket)
