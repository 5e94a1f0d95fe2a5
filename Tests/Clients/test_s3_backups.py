"""Scheduled snapshots and the audit archive in S3, commands that take an s3:// URL, and S3 failures."""

from __future__ import annotations

import gzip
import json
import os
import shutil
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, Callable

import pytest

from s3_saver import KEPT, PREFIX, Saver, snapshot
from support.audit import records
from support.cluster import Cluster
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding
from support.hosts import can_change_hosts, with_hosts
from support.marks import IS_LONG, LONG
from support.node import MARKER, Node, new_token, new_value
from support.operator import conclave, refusal
from support.s3 import KEY_ID, ROLE, STORES, Reply, Request, Responder, S3Proxy, SeaweedFS, Store, error
from support.waiting import wait_for
from test_backups import drill, schedule

pytestmark = pytest.mark.about("backups", "audit")

PART_BYTES = 8 << 20


@pytest.fixture(scope="module", params=STORES)
def store(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Store]:
    made = request.param(tmp_path_factory.mktemp("store"))
    yield made
    made.end()
    shutil.rmtree(made.folder / "data", ignore_errors=True)


@pytest.fixture
def proxy(store: Store) -> Iterator[S3Proxy]:
    made = S3Proxy(store)
    yield made
    made.end()


def call_many(node: Node, operation: str, count: int, members: Callable[[int], dict]) -> None:
    def call(numbers: range) -> None:
        with node.connect(timeout=120) as connection:
            for start in range(0, len(numbers), 16):
                requests = [node.sign(operation, members(number)).render() for number in numbers[start : start + 16]]
                connection.send(b"".join(requests))
                assert all(connection.read_answer().status == 200 for _ in requests)

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(call, (range(start, count, 16) for start in range(16))))


# Applies the fault handler to one S3 operation, and forwards all other requests.
def only_for(operation: str, responder: Responder) -> Responder:
    return lambda request: responder(request) if request.operation == operation else request.forward()


def is_download(request: Request) -> bool:
    """Returns whether the request downloads an object, as opposed to a node's probe of the first byte."""
    return request.operation == "GetObject" and request.headers["range"] != "bytes=0-0"


@pytest.fixture(scope="module")
def shared_saver(store: Store, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Saver]:
    made = Saver(store, tmp_path_factory.mktemp("saver"))
    try:
        made.begin()
        yield made
    finally:
        made.node.end()
        made.proxy.end()
    assert store.secret not in made.node.log.read_text()


@pytest.fixture
def saver(shared_saver: Saver) -> Iterator[Saver]:
    yield shared_saver
    shared_saver.clear_faults()
    assert not list((shared_saver.node.data / "snapshots").iterdir()), (
        "a snapshot on its way was left on the node's disk"
    )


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

    node_listing = snapshot("list", "--data-dir", saver.node.data)
    assert node_listing == snapshot("list", saver.url, *saver.proxy.flags)
    assert (node_listing["directory"], node_listing["snapshots"][0]["bytes"]) == (saver.url, len(content))
    assert json.loads(drill(saver.node).stdout) == {"file": f"{saver.url}/{new[-1]}", "secrets": 131, "values": 131}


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


def test_web_identity_works_without_an_access_key(
    make_node: Callable[..., Node], store: Store, proxy: S3Proxy, tmp_path: Path
) -> None:
    bucket = store.new_bucket()
    token = tmp_path / "token"
    token.write_text(store.provider.token())
    node = make_node(options=["--snapshot-url", f"s3://{bucket}", *proxy.endpoint_flags])
    node.start(environment={"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)})
    schedule(node, "--every", "1d")
    wait_for(lambda: "proved_at" in schedule(node), 30, "a snapshot and its drill", every=0.2)
    node.stop()
    calls = [request for request in proxy.seen if request.operation != "STS"]
    assert all(request.headers.get("user-agent") for request in proxy.seen), (
        "some firewalls refuse requests without one"
    )
    assert all("x-amz-security-token" in request.headers for request in calls) and len(proxy.seen) - len(
        calls
    ) <= 3 < len(calls)

    listing = [
        "list",
        f"s3://{bucket}",
        *proxy.endpoint_flags,
        "--s3-role-arn",
        ROLE,
        "--s3-web-identity-token-file",
        token,
    ]
    assert [entry["file"] for entry in snapshot(*listing)["snapshots"]] == store.keys(bucket)
    proxy.responder = only_for("STS", lambda _: error(400, "InvalidIdentityToken"))
    assert f"STS at {proxy.url} refuses: InvalidIdentityToken" in refusal(conclave("operator", "snapshot", *listing))


# ---------------------------------------------------------------- stores with special requirements

ENCRYPTION = "x-amz-server-side-encryption"
KMS_KEY = "arn:aws:kms:us-east-1:123456789012:alias/backups"


def save_and_archive(node: Node, store: Store, bucket: str, options: list[str], **start: Any) -> None:
    """Runs the node until it has saved and drilled a snapshot, and archived its records."""
    node.start(
        options=["--snapshot-url", f"s3://{bucket}/snapshots", "--audit-archive-url", f"s3://{bucket}/trail", *options],
        **start,
    )
    schedule(node, "--every", "1d")
    outcomes = ("restored the newest snapshot as a test", '"level":"error"')
    wait_for(lambda: any(words in node.log.read_text() for words in outcomes), 30, "a snapshot and its drill")
    assert "proved_at" in wait_for(
        lambda: (status := schedule(node)).keys() & {"proved_at", "save_failure"} and status, 30, "the result"
    )
    node.stop()
    assert len(store.keys(bucket, "snapshots/")) == 1 and store.keys(bucket, "trail/")


@pytest.mark.parametrize(
    "options, required",
    [
        pytest.param(
            ["--s3-kms-key-id", KMS_KEY], {ENCRYPTION: "aws:kms", f"{ENCRYPTION}-aws-kms-key-id": KMS_KEY}, id="key"
        ),
        pytest.param(["--s3-server-side-encryption", "AES256"], {ENCRYPTION: "AES256"}, id="AES256", marks=LONG),
        pytest.param(
            ["--s3-server-side-encryption", "aws:kms:dsse", "--s3-kms-key-id", KMS_KEY],
            {ENCRYPTION: "aws:kms:dsse", f"{ENCRYPTION}-aws-kms-key-id": KMS_KEY},
            id="dsse",
            marks=LONG,
        ),
    ],
)
def test_only_requests_that_create_an_object_ask_for_encryption(
    make_node: Callable[..., Node], store: Store, proxy: S3Proxy, options: list[str], required: dict
) -> None:
    proxy.responder = lambda request: request.forward_to(request.target)
    save_and_archive(make_node(), store, store.new_bucket(), [*proxy.flags, *options])
    for request in proxy.seen:
        sent = {name: value for name, value in request.headers.items() if name.startswith(ENCRYPTION)}
        assert sent == (required if request.operation in ("CreateMultipartUpload", "PutObject") else {}), (
            request.operation
        )
        assert all(name in request.headers["authorization"] for name in sent), "S3 refuses unsigned x-amz- headers"


@LONG
def test_endpoint_url_may_have_a_path(make_node: Callable[..., Node], store: Store, proxy: S3Proxy) -> None:
    bucket = store.new_bucket()
    path = "/storage/v1/s3"
    proxy.responder = lambda request: request.forward_to(request.target.removeprefix(path))
    save_and_archive(make_node(), store, bucket, ["--s3-endpoint-url", f"{proxy.url}{path}/", *proxy.flags[2:]])
    assert all(request.target.startswith(f"{path}/{bucket}") for request in proxy.seen)


@LONG
@pytest.mark.parametrize("path", ["", "/s3"], ids=["without a path", "with a path"])
def test_virtual_addressing_names_the_bucket_in_the_host(
    make_node: Callable[..., Node],
    store: Store,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    request: pytest.FixtureRequest,
    path: str,
) -> None:
    if not can_change_hosts():
        pytest.skip("names for one process need root")
    bucket = store.new_bucket()
    hosts = tmp_path / "hosts"
    hosts.write_text(f"127.0.0.1 localhost {bucket}.localhost\n")
    monkeypatch.setattr(store, "certificate", store.authority.issue("virtual", hosts=f"DNS:{bucket}.localhost"))
    gate = S3Proxy(store)
    request.addfinalizer(gate.end)
    gate.responder = lambda sent: sent.forward_to(f"/{bucket}" + sent.target.removeprefix(path).replace("/?", "?"))
    endpoint = f"localhost:{gate.server_address[1]}"
    options = ["--s3-endpoint-url", f"https://{endpoint}{path}", *gate.flags[2:], "--s3-addressing-style", "virtual"]
    save_and_archive(make_node(), store, bucket, options, through=with_hosts(hosts))
    assert all(
        sent.headers["host"] == f"{bucket}.{endpoint}" and sent.target.startswith(path) and bucket not in sent.target
        for sent in gate.seen
    )


def test_a_refusal_names_the_setting_that_the_store_requires(proxy: S3Proxy) -> None:
    denial = (
        f"User: {ROLE}/{'session' * 9} is not authorized to perform: s3:PutObject on "
        f"resource: arn:aws:s3:::bucket/{'folder/' * 12} "
        "with an explicit deny in a resource-based policy"
    )
    for code, message, advice in [
        ("AccessDenied", denial, "set s3-server-side-encryption or s3-kms-key-id"),
        (
            "SecondLevelDomainForbidden",
            "Please use virtual hosted style to access",
            "set s3-addressing-style to virtual",
        ),
        (
            "PathStyleDomainForbidden",
            "The bucket must be addressed using COS virtual-styled domain",
            "set s3-addressing-style to virtual",
        ),
    ]:
        reply = Reply(403, {}, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())
        proxy.responder = lambda _, reply=reply: reply
        output = refusal(conclave("operator", "snapshot", "list", "s3://bucket", *proxy.flags))
        assert message in output and advice in output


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
    finding = wait_for_finding(saver.node, "backup-failing")
    assert "SignatureDoesNotMatch" in finding["text"] and "check the credentials" in finding["text"]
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
    assert bool(warnings) == (code != "InvalidObjectState"), (
        "an archived snapshot is in order, and an unreadable one is not"
    )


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


# ---------------------------------------------------------------- bad input


def test_snapshot_commands_report_the_cause_of_s3_errors(store: Store, proxy: S3Proxy, tmp_path: Path) -> None:
    bucket = store.new_bucket()
    key = tmp_path / "seal.key"
    key.write_bytes(os.urandom(32))
    key.chmod(0o600)
    for cluster in ("aaaaaaaa", "bbbbbbbb"):
        store.client.put_object(
            Bucket=bucket, Key=f"two/conclave-{cluster}-1-20260101T000000Z.snapshot", Body=b"no snapshot"
        )
    # A restored copy began its own schedule on 31 January, while the original cluster kept saving snapshots.
    for name in ("1-20260201T000000Z", "697e0a00-20260202T000000Z"):
        store.client.put_object(Bucket=bucket, Key=f"copied/conclave-aaaaaaaa-{name}.snapshot", Body=b"no snapshot")
    restore = ["--data-dir", tmp_path / "new", "--seal-key-file", key, *proxy.flags]
    for arguments, reason in [
        (["list", "/mnt/backups", *proxy.flags], "is not an address like s3://"),
        (["list", f"s3://{bucket}/a/../b", *proxy.flags], "'..'"),
        (["list", "s3://no-such-bucket", *proxy.flags], "NoSuchBucket"),
        (["list", f"s3://{bucket}", *proxy.endpoint_flags], "no credentials for S3"),
        (
            ["list", f"s3://{bucket}", "--s3-endpoint-url", proxy.url, "--s3-credentials-file", store.credentials],
            "s3-ca-file",
        ),
        (["restore", f"s3://{bucket}/two", *restore], "end the address with '/'"),
        (["restore", f"s3://{bucket}/none/", *restore], "has no scheduled snapshot"),
        (["restore", f"s3://{bucket}/two/", *restore], "several clusters"),
        (["restore", f"s3://{bucket}/copied/", *restore], "its restored copy"),
        (["restore", f"s3://{bucket}/two/conclave-aaaaaaaa-1-20260101T000000Z.snapshot", *restore], "not a snapshot"),
        (["save", f"s3://{bucket}/monday", "--data-dir", tmp_path], "only scheduled snapshots go to S3"),
    ]:
        assert reason in refusal(conclave("operator", "snapshot", *arguments)), arguments
    assert list(tmp_path.iterdir()) == [key]
    for reply, reason in [
        (Reply(200, {}, b"<html>Sign in</html>"), "does not answer as S3 does"),
        (error(403, "A\x1b[2J\nB"), "refuses: A"),
    ]:
        proxy.responder = lambda _, reply=reply: reply
        message = refusal(conclave("operator", "snapshot", "list", f"s3://{bucket}", *proxy.flags))
        assert reason in message and "\x1b" not in message


def test_check_rejects_invalid_s3_settings(proxy: S3Proxy, tmp_path: Path) -> None:
    url = ["--snapshot-url", "s3://bucket"]
    for options, reason in [
        ([*url, "--snapshot-directory", tmp_path, *proxy.flags], "exclude each other"),
        (["--snapshot-directory", "s3://bucket"], "give it as snapshot-url"),
        ([*url, "--s3-endpoint-url", proxy.url.replace("https", "http")], "needs https"),
        ([*url, *proxy.endpoint_flags, "--s3-credentials-file", tmp_path / "missing"], "No such file"),
        (
            [
                "--audit-archive-url",
                "s3://bucket",
                *proxy.endpoint_flags,
                "--s3-web-identity-token-file",
                tmp_path / "token",
            ],
            "give s3-role-arn",
        ),
        ([*url, *proxy.flags, "--s3-addressing-style", "auto"], "neither path nor virtual"),
        (
            [*url, "--s3-endpoint-url", "https://127.0.0.1:9", *proxy.flags[2:], "--s3-addressing-style", "virtual"],
            "needs a DNS name",
        ),
        ([*url, *proxy.flags, "--s3-server-side-encryption", "aes256"], "not one of AES256, aws:kms and aws:kms:dsse"),
        ([*url, *proxy.flags, "--s3-kms-key-id", "key\rx-other:1"], "not the id or ARN of a key"),
        ([*url, *proxy.flags, "--s3-server-side-encryption", "AES256", "--s3-kms-key-id", KMS_KEY], "does not go with"),
        *(
            ([*url, "--s3-endpoint-url", proxy.url + path], "is not an address like")
            for path in ("/a/../b", "/s3?a=b", "/a b", "/a%2Fb")
        ),
    ]:
        assert reason in refusal(conclave("check", "--data-dir", tmp_path, *options)), options


# ---------------------------------------------------------------- the audit archive


def archived_records(store: Store, bucket: str) -> list[dict]:
    return [
        json.loads(line) for key in store.keys(bucket) for line in gzip.decompress(store.read(bucket, key)).splitlines()
    ]


def test_archive_gets_every_record_across_an_outage_and_a_shutdown(
    make_node: Callable[..., Node], store: Store, proxy: S3Proxy
) -> None:
    bucket = store.new_bucket()
    proxy.responder = lambda _: error(403, "AccessDenied")
    node = make_node().start(options=["--audit-archive-url", f"s3://{bucket}/trail", *proxy.flags])
    node.client().create_secret(Name="app/db", SecretString=new_value())
    wait_for(lambda: "cannot be forwarded" in node.log.read_text(), 30, "a failed upload")
    proxy.responder = Request.forward
    wait_for(lambda: "forwarded again" in node.log.read_text(), 60, "the archive")
    count = len(store.keys(bucket))
    for _ in range(20):
        node.client().get_secret_value(SecretId="app/db")
    exported = records(node)
    assert len(store.keys(bucket)) == count, "records wait for a batch"
    node.stop()

    events = archived_records(store, bucket)
    assert events[: len(exported)] == exported and events[-1]["eventName"] == "StopLogging"
    assert [event["conclave"]["record"] for event in events] == list(range(1, len(events) + 1))
    assert store.keys(bucket)[0].startswith(
        f"trail/{node.region}/{events[0]['eventTime'][:10].replace('-', '/')}/node-1-0000000000000001-"
    )
    assert MARKER not in json.dumps(events)


@LONG
def test_write_once_archive_continues_after_a_lost_response(
    make_node: Callable[..., Node], store: Store, proxy: S3Proxy
) -> None:
    bucket = store.new_bucket()
    stored = set()

    def write_once(request: Request) -> Reply | None:
        if request.target in stored:
            return error(403, "AccessDenied")
        stored.add(request.target)
        reply = request.forward()
        return reply if len(stored) > 1 else None

    proxy.responder = only_for("PutObject", write_once)
    node = make_node().start(options=["--audit-archive-url", f"s3://{bucket}", *proxy.flags])
    wait_for(lambda: len(stored) > 1 or "cannot be forwarded" in node.log.read_text(), 30, "the retry")
    assert "cannot be forwarded" not in node.log.read_text()
    node.stop()
    [retry] = [key for key in store.keys(bucket) if "-retry-" in key]
    assert store.read(bucket, retry) == store.read(bucket, retry.partition("-retry-")[0] + ".jsonl.gz")
    events = archived_records(store, bucket)
    assert "StopLogging" in [event["eventName"] for event in events]
    assert {event["conclave"]["record"] for event in events} == set(range(1, events[-1]["conclave"]["record"] + 1))


@LONG
def test_failing_archive_raises_a_finding_and_the_backlog_is_sent_in_batches(
    make_node: Callable[..., Node], store: Store, proxy: S3Proxy
) -> None:
    node = make_node(options=WATCHED).start()
    bucket = "created-later"
    call_many(node, "GetRandomPassword", 12_000, lambda _: {})
    node.stop()
    options = ["--audit-archive-url", f"s3://{bucket}", *proxy.flags]
    proxy.responder = lambda _: error(404, "NoSuchBucket")
    finding = wait_for_finding(node.start(options=options), "audit-not-forwarded", "archive of node 1")
    assert "create the bucket" in finding["text"] and "'audit-archive-url'" in finding["advice"]
    node.stop()
    store.client.create_bucket(Bucket=bucket)
    proxy.responder = Request.forward
    node.start(options=options)
    wait_for(lambda: len(archived_records(store, bucket)) > 12_000, 120, "the backlog", every=1)
    node.stop()
    numbers = [event["conclave"]["record"] for event in archived_records(store, bucket)]
    assert numbers == list(range(1, len(numbers) + 1)) and 3 <= len(store.keys(bucket)) <= 6


# ---------------------------------------------------------------- tests that need a real S3 server


@pytest.fixture
def seaweed(tmp_path: Path) -> Iterator[SeaweedFS]:
    made = SeaweedFS(tmp_path / "seaweed")
    yield made
    made.end()


def direct_flags(seaweed: SeaweedFS) -> list[str]:
    """Returns the flags that connect to SeaweedFS directly, without the fault-injecting proxy."""
    return [
        "--s3-endpoint-url",
        seaweed.url,
        "--s3-ca-file",
        str(seaweed.authority.file),
        "--s3-credentials-file",
        str(seaweed.credentials),
    ]


@pytest.mark.real
def test_snapshot_list_follows_s3_pagination(seaweed: SeaweedFS) -> None:
    bucket = seaweed.new_bucket()
    names = [f"conclave-ffffffff-1-20200101T00{number // 60:02}{number % 60:02}Z.snapshot" for number in range(1_010)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: seaweed.client.put_object(Bucket=bucket, Key=name), names))
    assert [
        entry["file"] for entry in snapshot("list", f"s3://{bucket}", *direct_flags(seaweed))["snapshots"]
    ] == names[::-1]


@pytest.mark.real
def test_new_leader_continues_backups_and_a_store_outage_raises_a_finding(seaweed: SeaweedFS, tmp_path: Path) -> None:
    bucket = seaweed.new_bucket()

    def object_keys() -> list[str]:
        return seaweed.keys(bucket)

    cluster = Cluster(tmp_path, options=[*WATCHED, "--snapshot-url", f"s3://{bucket}", *direct_flags(seaweed)])
    try:
        leader, others = cluster.start(3).leader_and_others()
        leader.client().create_secret(Name="app/db", SecretString=new_value())
        schedule(leader, "--every", "1s", "--keep", "3")
        wait_for(object_keys, 30, "a snapshot", every=0.5)
        leader.kill()
        last = object_keys()[-1]
        wait_for(lambda: object_keys()[0] > last, 60, "the next leader to save and prune", every=0.5)
        schedule(others[0], "--every", "1d")
        for node in others:
            assert json.loads(wait_for(lambda node=node: drill(node).stdout, 30, "a drill", every=0.5))["secrets"] == 1
        assert not seaweed.uploads(bucket)
        seaweed.process.kill()
        assert "Connection refused" in wait_for_finding(others[0], "backup-missing", seen_by=others)["text"]
    finally:
        cluster.end()


@pytest.mark.skipif(not IS_LONG, reason="./Tests/run --real --long has it")
@pytest.mark.real
@pytest.mark.timeout(7_200)
def test_a_million_secrets_stream_in_bounded_memory(make_node: Callable[..., Node], seaweed: SeaweedFS) -> None:
    """Set CONCLAVE_LONG_SECRETS to use a different number of secrets."""
    count = int(os.environ.get("CONCLAVE_LONG_SECRETS", 1_000_000))
    bucket = seaweed.new_bucket()
    node = make_node(
        log_level="info", options=["--audit", "false", "--snapshot-url", f"s3://{bucket}", *direct_flags(seaweed)]
    )
    node.start()
    call_many(
        node,
        "CreateSecret",
        count,
        lambda n: {"Name": f"many/{n:07}", "ClientRequestToken": new_token(), "SecretString": f"{n:0256}"},
    )
    node.stop()
    before = node.start().memory()
    schedule(node, "--every", "1d")

    def growth_until(message: str) -> int:
        samples = []

        def is_logged() -> bool:
            samples.append(node.memory())
            log = node.log.read_text()
            assert '"level":"error"' not in log, node.log_tail()
            return message in log

        wait_for(is_logged, 1_800, message)
        return max(samples) - before

    began = time.monotonic()
    saving = growth_until("saved a snapshot and read it back")
    seconds = time.monotonic() - began
    drilling = growth_until("restored the newest snapshot as a test")
    [saved] = snapshot("list", "--data-dir", node.data)["snapshots"]
    print(
        f"{count} secrets, {saved['bytes'] >> 20} MiB in {seconds:.0f} s: {saving >> 20} MiB "
        f"more to save, {drilling >> 20} MiB to drill"
    )
    # The bound is far above the size of one part, because the allocator keeps freed parts for each thread.
    assert max(saving, drilling) < 192 << 20 < saved["bytes"]
