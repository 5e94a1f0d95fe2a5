"""A standby rule replicates present and future secrets, and callers do not notice it."""

from __future__ import annotations

from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.findings import findings_with_code, wait_for_finding, wait_for_no_finding
from support.marks import LONG
from support.metrics import metrics
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby import secret_value, wait_for_value
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def create_key(kms: Any) -> str:
    key: str = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/prod", TargetKeyId=key)
    return key


def wait_for_deleted_date(node: Node, name: str, date: object) -> None:
    wait_for(
        lambda: node.client().describe_secret(SecretId=name).get("DeletedDate") == date,
        ARRIVES_SECONDS,
        f"the deletion of {name} to follow",
    )


def test_a_rule_replicates_present_and_future_secrets(standby: Regions) -> None:
    home = standby.home.client()
    for name in ("prod/old", "prod/taken", "test/old"):
        home.create_secret(Name=name, SecretString="1")
    standby.away.client().create_secret(Name="prod/taken", SecretString="own")
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "prod/")
    home.create_secret(Name="prod/new", SecretString="2")
    wait_for_value(standby.away, "prod/old", "1")
    wait_for_value(standby.away, "prod/new", "2")
    standby.wait_until_delivered(standby.home)
    assert secret_value(standby.away, "test/old") is None
    assert secret_value(standby.away, "prod/taken") == "own"
    assert not {"ReplicationStatus", "PrimaryRegion"} & home.describe_secret(SecretId="prod/new").keys()

    home.delete_secret(SecretId="prod/new", ForceDeleteWithoutRecovery=True)
    wait_for_value(standby.away, "prod/new", None)
    assert len(standby.region_json(standby.away, "replaced", "list")["secrets"]) == 1

    assert standby.region_json(standby.home, "standby", "remove", AWAY)["rules"] == []
    home.put_secret_value(SecretId="prod/old", SecretString="3")
    wait_for_value(standby.away, "prod/old", "3")


@LONG
def test_a_requested_replica_returns_to_the_rule(standby: Regions) -> None:
    standby.region_command(standby.home, "standby", "add", AWAY)
    standby.create_replicated("db", "1")
    home = standby.home.client()
    home.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[AWAY])
    assert standby.status("db") is None
    home.put_secret_value(SecretId="db", SecretString="2")
    wait_for_value(standby.away, "db", "2")


@LONG
def test_a_replica_waits_for_the_key_with_the_same_alias(standby: Regions) -> None:
    standby.region_command(standby.home, "standby", "add", AWAY)
    key = create_key(standby.home.client(service="kms"))
    standby.home.client().create_secret(Name="db", SecretString="1", KmsKeyId=key)
    standby.wait_until_delivered(standby.home)
    assert secret_value(standby.away, "db") is None
    create_key(standby.away.client(service="kms"))
    wait_for_value(standby.away, "db", "1")
    assert standby.away.client().describe_secret(SecretId="db")["KmsKeyId"] == "alias/prod"


def test_a_promotion_reverses_the_rule(standby: Regions) -> None:
    standby.region_command(standby.home, "standby", "add", AWAY)
    standby.home.client().create_secret(Name="old", SecretString="1")
    wait_for_value(standby.away, "old", "1")
    wait_for(lambda: standby.region_json(standby.away, "standby", "list")["rules"], ARRIVES_SECONDS, "the rule")
    standby.region_command(standby.away, "promote", "--from", HOME, "--accept-data-loss")
    standby.away.client().put_secret_value(SecretId="old", SecretString="2")
    standby.wait_until_delivered(standby.away)
    standby.region_command(standby.home, "rejoin", AWAY, "--accept-data-loss")
    wait_for_value(standby.home, "old", "2")
    standby.away.client().create_secret(Name="new", SecretString="3")
    wait_for_value(standby.home, "new", "3")


@LONG
def test_a_rule_needs_shared_accounts(standby: Regions) -> None:
    standby.region_command(standby.home, "accounts", "leave")
    done = conclave("region", "standby", "add", AWAY, "--data-dir", standby.home.data)
    assert done.returncode != 0
    assert "do not share their accounts" in done.stderr


@LONG
def test_a_new_rule_warns_until_the_standby_follows_the_accounts(standby: Regions) -> None:
    standby.region_command(standby.away, "accounts", "leave")

    def add_rule() -> str:
        return standby.region_command(standby.home, "standby", "add", AWAY)

    assert f"conclave region accounts follow {HOME}" in add_rule()
    standby.region_command(standby.away, "accounts", "follow", HOME)
    wait_for(lambda: "accounts follow" not in add_rule(), ARRIVES_SECONDS, "the warning to end")


@LONG
@pytest.mark.parametrize("is_key_disabled", [False, True])
def test_a_scheduled_deletion_follows(standby: Regions, is_key_disabled: bool) -> None:
    home = standby.home.client()
    away_key = create_key(standby.away.client(service="kms"))
    home.create_secret(Name="db", SecretString="1", KmsKeyId=create_key(standby.home.client(service="kms")))
    standby.region_command(standby.home, "standby", "add", AWAY)
    wait_for_value(standby.away, "db", "1")
    if is_key_disabled:
        standby.away.client(service="kms").disable_key(KeyId=away_key)
    home.delete_secret(SecretId="db")
    wait_for_deleted_date(standby.away, "db", home.describe_secret(SecretId="db")["DeletedDate"])
    with pytest.raises(ClientError, match="marked for deletion"):
        secret_value(standby.away, "db")
    home.restore_secret(SecretId="db")
    wait_for_deleted_date(standby.away, "db", None)


def test_a_forced_deletion_frees_the_name_and_stays_recoverable(standby: Regions) -> None:
    home = standby.home.client()
    standby.region_command(standby.home, "standby", "add", AWAY)
    for name in ("prod/db", "test/db"):
        home.create_secret(Name=name, SecretString="old")
        wait_for_value(standby.away, name, "old")
        home.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    home.create_secret(Name="test/db", SecretString="new")
    wait_for_value(standby.away, "test/db", "new")
    standby.wait_until_delivered(standby.home)
    assert len(standby.region_json(standby.away, "replaced", "list")["secrets"]) == 2
    (row,) = standby.region_json(standby.away, "replaced", "list", "--prefix", "prod/")["secrets"]
    window = datetime.fromisoformat(row["deletion_date"]) - datetime.fromisoformat(row["replaced_at"])
    assert window == timedelta(days=7)
    standby.region_command(standby.away, "replaced", "restore", row["arn"])
    assert secret_value(standby.away, "prod/db") == "old"


@LONG
def test_a_name_conflict_is_a_finding_until_it_is_resolved(standby: Regions) -> None:
    home = standby.home.client()
    away = standby.away.client()
    standby.region_command(standby.home, "standby", "add", AWAY)
    away.create_secret(Name="taken", SecretString="own")
    arns = [home.create_secret(Name=name, SecretString="1")["ARN"] for name in ("taken", "detached")]
    wait_for_value(standby.away, "detached", "1")
    away.stop_replication_to_replica(SecretId="detached")
    for arn in arns:
        assert "--force-overwrite" in wait_for_finding(standby.home, "standby-name-conflict", arn)["advice"]
    assert not findings_with_code(standby.home, "standby-replica-failed")
    assert metrics(standby.home)[f'conclave_standby_failed_replicas{{region="{AWAY}"}}'] == 2
    assert "0 replicated" in standby.region_command(standby.home, "standby", "list")
    with pytest.raises(ClientError, match="primary/standalone secret"):
        home.stop_replication_to_replica(SecretId="taken")

    away.delete_secret(SecretId="taken", ForceDeleteWithoutRecovery=True)
    home.replicate_secret_to_regions(
        SecretId="detached", AddReplicaRegions=[{"Region": AWAY}], ForceOverwriteReplicaSecret=True
    )
    wait_for_value(standby.away, "taken", "1")
    wait_for_no_finding(standby.home, "standby-name-conflict")
    standby.wait_for_status("detached", "InSync")
    assert "2 replicated, 0 waiting, 0 failed" in standby.region_command(standby.home, "standby", "list")


@LONG
def test_a_replica_changes_its_key_with_its_kind(standby: Regions) -> None:
    home = standby.home.client()
    away = standby.away.client()
    away_key = create_key(standby.away.client(service="kms"))
    standby.region_command(standby.home, "standby", "add", AWAY)
    home.create_secret(Name="db", SecretString="1")
    wait_for_value(standby.away, "db", "1")
    home.replicate_secret_to_regions(SecretId="db", AddReplicaRegions=[{"Region": AWAY, "KmsKeyId": away_key}])
    standby.wait_for_status("db", "InSync")
    standby.away.client(service="kms").disable_key(KeyId=away_key)
    with pytest.raises(ClientError, match="DecryptionFailure"):
        away.get_secret_value(SecretId="db")
    home.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[AWAY])
    standby.wait_until_delivered(standby.home)
    assert secret_value(standby.away, "db") == "1"

    standby.region_command(standby.home, "standby", "remove", AWAY)
    home.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[AWAY])
    wait_for_value(standby.away, "db", None)
    assert "PrimaryRegion" not in home.describe_secret(SecretId="db")


@LONG
@pytest.mark.parametrize("side", ["home", "away"])
def test_a_rule_survives_a_restore(standby: Regions, tmp_path: Path, side: str) -> None:
    node = getattr(standby, side)
    standby.region_command(standby.home, "standby", "add", AWAY)
    standby.home.client().create_secret(Name="old", SecretString="1")
    wait_for_value(standby.away, "old", "1")
    assert conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", node.data).returncode == 0
    standby.home.client().put_secret_value(SecretId="old", SecretString="2")
    standby.home.client().create_secret(Name="later", SecretString="3")
    standby.wait_until_delivered(standby.home)

    standby.restore(node, tmp_path / "snapshot")
    if side == "home":
        assert conclave("operator", "resume", "--yes", "--keep-restored", "--data-dir", node.data).returncode == 0
    else:
        standby.region_command(node, "resume", HOME)
    standby.home.client().create_secret(Name="new", SecretString="4")
    wait_for_value(standby.away, "new", "4")
    wait_for_value(standby.away, "old", "1" if side == "home" else "2")
    wait_for_value(standby.away, "later", "3")
