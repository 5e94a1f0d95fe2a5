"""Every node proves that it could take over the backup."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest

from support.cluster import Cluster
from support.failing_share import FailingShare, can_mount_shares
from support.findings import WATCHED, wait_for_finding, wait_for_no_finding, warnings
from support.marks import LONG
from support.node import Node, executable, new_value
from support.operator import conclave, refusal
from support.s3 import Reply, Request, S3Proxy, error
from support.s3_backups import only_for
from support.snapshots import schedule, wait_until_shipped
from support.waiting import wait_for

pytestmark = [pytest.mark.about("backups"), LONG]

OPTIONS = [*WATCHED, "--short-schedules", "true"]


def begin_backup(node: Node) -> None:
    schedule(node, "--every", "1d")
    wait_for(lambda: "proved_at" in schedule(node), 60, "the first snapshot", every=0.5)


@pytest.fixture
def public_folder() -> Iterator[Path]:
    """A folder that other users can reach, unlike pytest's."""
    with tempfile.TemporaryDirectory() as name:
        os.chmod(name, 0o755)
        yield Path(name)


@pytest.mark.skipif(not can_mount_shares(), reason="needs root and /dev/fuse")
def test_follower_with_another_uid_is_reported_until_the_advice_is_followed(public_folder: Path, request) -> None:
    share = FailingShare(public_folder / "mount", public_folder / "backup")
    request.addfinalizer(share.close)
    share.path.chmod(0o777)
    binary = shutil.copy(executable(), public_folder)
    cluster = Cluster(public_folder, binary, [*OPTIONS, "--snapshot-directory", str(share.path)])
    request.addfinalizer(cluster.end)
    cluster.start(2)

    def run_as(node: Node, uid: int) -> None:
        node.stop()
        subprocess.run(["chown", "-R", str(uid), node.data], check=True)
        node.user = uid
        node.start(same_port=True)
        cluster.wait_until_healthy()

    uids = dict(zip(cluster.nodes, (60_998, 60_999)))
    for node, uid in uids.items():
        run_as(node, uid)
    leader, [follower] = cluster.leader_and_others()
    subject = f"node {cluster.number(follower)}"
    begin_backup(leader)
    finding = wait_for_finding(leader, "backup-missing", subject, seen_by=[follower])
    assert f"belongs to uid {uids[leader]}, and this node runs as uid {uids[follower]}" in finding["text"]
    assert "usermod --uid UID" in finding["advice"] and f"chown -R UID '{share.path}'" in finding["advice"]

    # A readable snapshot proves nothing about the folder of changes.
    for snapshot in share.path.glob("*.snapshot"):
        snapshot.chmod(0o644)
    assert f"cannot write to '{share.path}/changes'" in schedule(follower)["node_problem"]

    for node in cluster.nodes:
        run_as(node, 60_850)
    subprocess.run(["chown", "-R", "60850", share.path], check=True)
    follower.client().create_secret(Name="later", SecretString=new_value())
    wait_until_shipped(follower)
    wait_for(lambda: not warnings(follower), 60, "the findings to end", every=1)
    assert not any("node_problem" in schedule(node) for node in cluster.nodes)
    wait_for(lambda: not list(share.backing.rglob("probe-*")), 10, "the probes to leave no file")


def test_follower_proves_its_right_to_write_and_leaves_nothing_in_the_bucket(
    s3_proxy: S3Proxy, tmp_path, request
) -> None:
    store = s3_proxy.store
    bucket = store.new_bucket()
    store.client.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    denied = {"CreateMultipartUpload"}

    def deny_probes(request: Request) -> Reply:
        is_denied = "/changes/probe-" in request.target and request.operation in denied
        return error(403, "AccessDenied") if is_denied else request.forward()

    def count(operation: str) -> int:
        return sum("/changes/probe-" in seen.target and seen.operation == operation for seen in list(s3_proxy.seen))

    s3_proxy.responder = deny_probes
    cluster = Cluster(tmp_path, options=[*OPTIONS, "--snapshot-url", f"s3://{bucket}/a", *s3_proxy.flags])
    request.addfinalizer(cluster.end)
    leader, [follower] = cluster.start(2).leader_and_others()
    begin_backup(leader)
    finding = wait_for_finding(leader, "backup-missing", f"node {cluster.number(follower)}", seen_by=[follower])
    assert f"cannot write to 's3://{bucket}/a/changes'" in finding["text"]

    denied = {"UploadPart", "AbortMultipartUpload"}
    wait_for(lambda: count("UploadPart") >= 2, 30, "two more probes")
    assert len(store.uploads(bucket)) == 1

    denied = set()
    wait_for_no_finding(leader, "backup-missing", seen_by=[follower])
    assert not store.uploads(bucket)
    versions = store.client.list_object_versions(Bucket=bucket, Prefix="a/changes/probe-")
    assert not versions.get("Versions") and not versions.get("DeleteMarkers")
    probes = count("CreateMultipartUpload")
    assert "node_problem" not in schedule(follower) and count("CreateMultipartUpload") == probes


def test_archived_snapshot_is_reported_and_a_restore_says_what_to_do(s3_proxy: S3Proxy, make_node, tmp_path) -> None:
    url = f"s3://{s3_proxy.store.new_bucket()}/a/"
    node = make_node(options=[*OPTIONS, "--snapshot-url", url, *s3_proxy.flags]).start()
    begin_backup(node)
    s3_proxy.responder = only_for(
        "GetObject", lambda get: error(403, "InvalidObjectState") if get.target.endswith(".snapshot") else get.forward()
    )
    text = wait_for_finding(node, "backup-missing")["text"]
    assert "cannot be restored" in text and "aws s3api restore-object" in text
    name = text.split("'")[1]
    restore = ["operator", "snapshot", "restore", "--seal-key-file", node.data / "seal.key", *s3_proxy.flags]
    for source in ([url], [url, "--at", "latest"], [name]):
        said = refusal(conclave(*restore, *source, "--data-dir", tmp_path / "new"))
        assert name in said and "aws s3api restore-object" in said
    s3_proxy.responder = Request.forward
    wait_for_no_finding(node, "backup-missing")
