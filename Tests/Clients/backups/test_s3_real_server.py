"""SeaweedFS without the proxy: pagination, a change of leader, a very large state, and the audit archive."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

import pytest

from support.admin import admin_output
from support.cluster import Cluster
from support.findings import WATCHED, wait_for_finding
from support.marks import IS_LONG, LONG
from support.node import Node, new_token, new_value
from support.operator import conclave
from support.s3 import SeaweedFS
from support.s3_backups import call_many, snapshot
from support.snapshots import drill, schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups", "audit")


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
        return seaweed.keys(bucket, "conclave-")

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


@pytest.mark.real
def test_audit_archive_of_three_nodes_is_read_without_them(seaweed: SeaweedFS, tmp_path: Path) -> None:
    bucket = seaweed.new_bucket()
    archive = [f"s3://{bucket}/trail", *direct_flags(seaweed)]
    cluster = Cluster(tmp_path, options=["--audit-archive-url", *archive])
    try:
        leader, others = cluster.start(3).leader_and_others()
        for node in (*others, leader):
            call_many(node, "GetRandomPassword", 6_000, lambda _: {})
        wait_for(lambda: seaweed.keys(bucket), 60, "the first upload", every=0.5)
        expected = admin_output(leader, "audit", "export", "--action", "GetRandomPassword").splitlines()
        for node in (*others, leader):
            node.stop()
    finally:
        cluster.end()
    exported = conclave("audit", "export", *archive, "--action", "GetRandomPassword")
    assert exported.returncode == 0, exported.stderr
    assert len(expected) >= 18_000 and sorted(exported.stdout.splitlines()) == sorted(expected)
    verified = conclave("audit", "verify", *archive)
    assert verified.returncode == 0 and verified.stdout.count("no gaps") == 3, verified.stdout + verified.stderr

    seaweed.client.delete_object(Bucket=bucket, Key=seaweed.keys(bucket)[0])
    assert "Earlier records are not in the archive" in conclave("audit", "verify", *archive).stdout


@LONG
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
