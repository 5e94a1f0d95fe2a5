"""The audit archive in S3 receives every record, also across failures of the store."""

# Tests take the imported fixtures as arguments, which ruff reports as redefinitions.
# ruff: noqa: F811

from __future__ import annotations

import gzip
import json
from typing import Callable

import pytest

from support.audit import records
from support.findings import WATCHED, wait_for_finding
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.s3 import Reply, Request, S3Proxy, Store, error
from support.s3_backups import call_many, only_for, proxy, store  # noqa: F401
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit")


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
