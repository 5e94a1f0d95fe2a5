"""S3 settings: credentials, encryption, addressing, and the errors that wrong settings cause."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any, Callable

import pytest

from support.hosts import can_change_hosts, with_hosts
from support.marks import LONG
from support.node import Node
from support.operator import conclave, refusal
from support.s3 import ROLE, Reply, S3Proxy, Store, error
from support.s3_backups import only_for, snapshot
from support.snapshots import drill, schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit")


@LONG
def test_web_identity_works_without_an_access_key(
    make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy, tmp_path: Path
) -> None:
    bucket = s3_store.new_bucket()
    token = tmp_path / "token"
    token.write_text(s3_store.provider.token())
    node = make_node(options=["--snapshot-url", f"s3://{bucket}", *s3_proxy.endpoint_flags])
    node.start(environment={"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": str(token)})
    schedule(node, "--every", "1d")
    wait_for(lambda: "proved_at" in schedule(node), 60, "a snapshot and its drill", every=0.2)
    # Tasks that start together may each fetch credentials; later requests reuse them.
    seen_count = len(s3_proxy.seen)
    assert drill(node).returncode == 0
    assert s3_proxy.seen[seen_count:] and all(request.operation != "STS" for request in s3_proxy.seen[seen_count:])
    node.stop()
    calls = [request for request in s3_proxy.seen if request.operation != "STS"]
    assert all(request.headers.get("user-agent") for request in s3_proxy.seen), (
        "some firewalls refuse requests without one"
    )
    assert all("x-amz-security-token" in request.headers for request in calls)

    listing = [
        "list",
        f"s3://{bucket}",
        *s3_proxy.endpoint_flags,
        "--s3-role-arn",
        ROLE,
        "--s3-web-identity-token-file",
        token,
    ]
    assert [entry["file"] for entry in snapshot(*listing)["snapshots"]] == s3_store.keys(bucket, "conclave-")
    s3_proxy.responder = only_for("STS", lambda _: error(400, "InvalidIdentityToken"))
    assert f"STS at {s3_proxy.url} refuses: InvalidIdentityToken" in refusal(conclave("operator", "snapshot", *listing))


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
    wait_for(lambda: any(words in node.log.read_text() for words in outcomes), 60, "a snapshot and its drill")
    assert "proved_at" in wait_for(
        lambda: (status := schedule(node)).keys() & {"proved_at", "save_failure"} and status, 30, "the result"
    )
    node.stop()
    assert len(store.keys(bucket, "snapshots/conclave-")) == 1
    assert store.keys(bucket, "snapshots/changes/") and store.keys(bucket, "trail/")


@LONG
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
    make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy, options: list[str], required: dict
) -> None:
    s3_proxy.responder = lambda request: request.forward_to(request.target)
    save_and_archive(make_node(), s3_store, s3_store.new_bucket(), [*s3_proxy.flags, *options])
    for request in s3_proxy.seen:
        sent = {name: value for name, value in request.headers.items() if name.startswith(ENCRYPTION)}
        assert sent == (required if request.operation in ("CreateMultipartUpload", "PutObject") else {}), (
            request.operation
        )
        assert all(name in request.headers["authorization"] for name in sent), "S3 refuses unsigned x-amz- headers"


@LONG
def test_endpoint_url_may_have_a_path(make_node: Callable[..., Node], s3_store: Store, s3_proxy: S3Proxy) -> None:
    bucket = s3_store.new_bucket()
    path = "/storage/v1/s3"
    s3_proxy.responder = lambda request: request.forward_to(request.target.removeprefix(path))
    save_and_archive(
        make_node(), s3_store, bucket, ["--s3-endpoint-url", f"{s3_proxy.url}{path}/", *s3_proxy.flags[2:]]
    )
    assert all(request.target.startswith(f"{path}/{bucket}") for request in s3_proxy.seen)


@LONG
@pytest.mark.parametrize("path", ["", "/s3"], ids=["without a path", "with a path"])
def test_virtual_addressing_names_the_bucket_in_the_host(
    make_node: Callable[..., Node],
    s3_store: Store,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    request: pytest.FixtureRequest,
    path: str,
) -> None:
    if not can_change_hosts():
        pytest.skip("names for one process need root")
    bucket = s3_store.new_bucket()
    hosts = tmp_path / "hosts"
    hosts.write_text(f"127.0.0.1 localhost {bucket}.localhost\n")
    monkeypatch.setattr(s3_store, "certificate", s3_store.authority.issue("virtual", hosts=f"DNS:{bucket}.localhost"))
    gate = S3Proxy(s3_store)
    request.addfinalizer(gate.end)
    gate.responder = lambda sent: sent.forward_to(f"/{bucket}" + sent.target.removeprefix(path).replace("/?", "?"))
    endpoint = f"localhost:{gate.server_address[1]}"
    options = ["--s3-endpoint-url", f"https://{endpoint}{path}", *gate.flags[2:], "--s3-addressing-style", "virtual"]
    save_and_archive(make_node(), s3_store, bucket, options, through=with_hosts(hosts))
    assert all(
        sent.headers["host"] == f"{bucket}.{endpoint}" and sent.target.startswith(path) and bucket not in sent.target
        for sent in gate.seen
    )


@LONG
def test_a_refusal_names_the_setting_that_the_store_requires(s3_proxy: S3Proxy) -> None:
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
        s3_proxy.responder = lambda _, reply=reply: reply
        output = refusal(conclave("operator", "snapshot", "list", "s3://bucket", *s3_proxy.flags))
        assert message in output and advice in output


@LONG
def test_snapshot_commands_report_the_cause_of_s3_errors(s3_store: Store, s3_proxy: S3Proxy, tmp_path: Path) -> None:
    bucket = s3_store.new_bucket()
    key = tmp_path / "seal.key"
    key.write_bytes(os.urandom(32))
    key.chmod(0o600)
    for cluster in ("aaaaaaaa", "bbbbbbbb"):
        s3_store.client.put_object(
            Bucket=bucket, Key=f"two/conclave-{cluster}-1-20260101T000000Z.snapshot", Body=b"no snapshot"
        )
    # A restored copy began its own schedule on 31 January, while the original cluster kept saving snapshots.
    for name in ("1-20260201T000000Z", "697e0a00-20260202T000000Z"):
        s3_store.client.put_object(Bucket=bucket, Key=f"copied/conclave-aaaaaaaa-{name}.snapshot", Body=b"no snapshot")
    restore = ["--data-dir", tmp_path / "new", "--seal-key-file", key, *s3_proxy.flags]
    for arguments, reason in [
        (["list", "/mnt/backups", *s3_proxy.flags], "is neither a directory nor an address like s3://"),
        (["list", f"s3://{bucket}/a/../b", *s3_proxy.flags], "'..'"),
        (["list", "s3://no-such-bucket", *s3_proxy.flags], "NoSuchBucket"),
        (["list", f"s3://{bucket}", *s3_proxy.endpoint_flags], "no credentials for S3"),
        (
            [
                "list",
                f"s3://{bucket}",
                "--s3-endpoint-url",
                s3_proxy.url,
                "--s3-credentials-file",
                s3_store.credentials,
            ],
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
        s3_proxy.responder = lambda _, reply=reply: reply
        message = refusal(conclave("operator", "snapshot", "list", f"s3://{bucket}", *s3_proxy.flags))
        assert reason in message and "\x1b" not in message


@LONG
def test_check_rejects_invalid_s3_settings(s3_proxy: S3Proxy, tmp_path: Path) -> None:
    url = ["--snapshot-url", "s3://bucket"]
    for options, reason in [
        ([*url, "--snapshot-directory", tmp_path, *s3_proxy.flags], "exclude each other"),
        (["--snapshot-directory", "s3://bucket"], "give it as snapshot-url"),
        ([*url, "--s3-endpoint-url", s3_proxy.url.replace("https", "http")], "needs https"),
        (
            [
                "--audit-archive-url",
                "s3://bucket",
                *s3_proxy.endpoint_flags,
                "--s3-web-identity-token-file",
                tmp_path / "token",
            ],
            "give s3-role-arn",
        ),
        ([*url, *s3_proxy.flags, "--s3-addressing-style", "auto"], "neither path nor virtual"),
        (
            [*url, "--s3-endpoint-url", "https://127.0.0.1:9", *s3_proxy.flags[2:], "--s3-addressing-style", "virtual"],
            "needs a DNS name",
        ),
        (
            [*url, *s3_proxy.flags, "--s3-server-side-encryption", "aes256"],
            "not one of AES256, aws:kms and aws:kms:dsse",
        ),
        ([*url, *s3_proxy.flags, "--s3-kms-key-id", "key\rx-other:1"], "not the id or ARN of a key"),
        (
            [*url, *s3_proxy.flags, "--s3-server-side-encryption", "AES256", "--s3-kms-key-id", KMS_KEY],
            "does not go with",
        ),
        *(
            ([*url, "--s3-endpoint-url", s3_proxy.url + path], "is not an address like")
            for path in ("/a/../b", "/s3?a=b", "/a b", "/a%2Fb")
        ),
    ]:
        assert reason in refusal(conclave("operator", "check", "--data-dir", tmp_path, *options)), options
