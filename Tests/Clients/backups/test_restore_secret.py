"""`conclave operator snapshot restore-secret` restores one secret from a snapshot into a running cluster."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from support.contents import all_secrets
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.snapshots import restore_secret

pytestmark = pytest.mark.about("backups")


@pytest.fixture
def snapshot(own_node: Node, tmp_path: Path) -> Path:
    """A snapshot of a node with two secrets: `db`, which has several versions, tags and a policy, and `empty`, which
    has no value.
    """
    client = own_node.client()
    tags = [{"Key": "team", "Value": "a"}, {"Key": "env", "Value": ""}]
    client.create_secret(Name="db", SecretString=new_value(), Description="the database", Tags=tags)
    for _ in range(3):
        client.put_secret_value(SecretId="db", SecretString=new_value())
    client.put_secret_value(SecretId="db", SecretBinary=b"\0\xff" * 30_000, VersionStages=["NEXT", "AWSPENDING"])
    client.update_secret_version_stage(
        SecretId="db", VersionStage="LIVE", MoveToVersionId=client.get_secret_value(SecretId="db")["VersionId"]
    )
    deny = {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:TagResource", "Resource": "*"}],
    }
    client.put_resource_policy(SecretId="db", ResourcePolicy=json.dumps(deny))
    client.create_secret(Name="empty")
    file = tmp_path / "snapshot"
    assert conclave("operator", "snapshot", "save", file, "--data-dir", own_node.data).returncode == 0
    return file


def visible_state(client: Any, name: str) -> dict:
    """Returns all that clients can see of a secret, except its dates, name and ARN."""
    found = all_secrets(client)[name]
    description = {
        member: value
        for member, value in found["description"].items()
        if not member.endswith("Date") and member not in ("ARN", "Name")
    }
    return {
        **found,
        "description": description,
        "versions": {version: labels for version, (labels, _) in found["versions"].items()},
    }


def test_deleted_secret_is_restored_completely(own_node: Node, snapshot: Path) -> None:
    client = own_node.client()
    before = visible_state(client, "db")
    arn = client.describe_secret(SecretId="db")["ARN"]
    client.delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)

    done = restore_secret(own_node, "db", snapshot, "--format", "json")
    assert done.returncode == 0, done.stderr
    assert json.loads(done.stdout) == {"arn": arn, "versions": 5} and MARKER not in done.stdout
    assert visible_state(client, "db") == before and client.describe_secret(SecretId=arn)["Name"] == "db"
    assert not list(own_node.data.glob("scratch*"))


@LONG
def test_existing_secret_can_be_restored_only_under_another_name(own_node: Node, snapshot: Path) -> None:
    client = own_node.client()
    before = visible_state(client, "db")
    client.put_secret_value(SecretId="db", SecretString="newer")
    error = refusal(restore_secret(own_node, "db", snapshot))
    assert "'db' exists" in error and "--as" in error
    assert restore_secret(own_node, "db", snapshot, "--as", "old/db").returncode == 0
    assert (
        visible_state(client, "old/db") == before and client.get_secret_value(SecretId="db")["SecretString"] == "newer"
    )
    assert restore_secret(own_node, "empty", snapshot, "--as", "none").returncode == 0
    assert "VersionIdsToStages" not in client.describe_secret(SecretId="none")


@LONG
def test_failed_restore_names_the_cause(own_node: Node, snapshot: Path, make_node: Any, tmp_path: Path) -> None:
    client = own_node.client()
    client.delete_secret(SecretId="db", RecoveryWindowInDays=7)
    assert "scheduled for deletion" in refusal(restore_secret(own_node, "db", snapshot))
    assert "no secret 'nothing'" in refusal(restore_secret(own_node, "nothing", snapshot))
    assert "cannot be the name" in refusal(restore_secret(own_node, "db", snapshot, "--as", "a b"))
    assert "cannot open" in refusal(restore_secret(own_node, "db", tmp_path / "missing"))
    intact = snapshot.read_bytes()
    snapshot.write_bytes(intact[:-1])
    assert "is incomplete" in refusal(restore_secret(own_node, "db", snapshot))
    snapshot.write_bytes(intact)
    other = make_node().start()
    assert "is of cluster" in refusal(restore_secret(other, "db", snapshot))
