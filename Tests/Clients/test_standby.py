"""A standby rule replicates present and future secrets, and callers do not notice it."""

from __future__ import annotations

from typing import Any

import pytest

from support.marks import LONG
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby import secret_value, standby, wait_for_value  # noqa: F401
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def test_a_rule_replicates_present_and_future_secrets(standby: Regions) -> None:  # noqa: F811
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
def test_a_requested_replica_returns_to_the_rule(standby: Regions) -> None:  # noqa: F811
    standby.region_command(standby.home, "standby", "add", AWAY)
    standby.create_replicated("db", "1")
    home = standby.home.client()
    home.remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[AWAY])
    assert standby.status("db") is None
    home.put_secret_value(SecretId="db", SecretString="2")
    wait_for_value(standby.away, "db", "2")


@LONG
def test_a_replica_waits_for_the_key_with_the_same_alias(standby: Regions) -> None:  # noqa: F811
    def create_key(kms: Any) -> str:
        key: str = kms.create_key()["KeyMetadata"]["KeyId"]
        kms.create_alias(AliasName="alias/prod", TargetKeyId=key)
        return key

    standby.region_command(standby.home, "standby", "add", AWAY)
    key = create_key(standby.home.client(service="kms"))
    standby.home.client().create_secret(Name="db", SecretString="1", KmsKeyId=key)
    standby.wait_until_delivered(standby.home)
    assert secret_value(standby.away, "db") is None
    create_key(standby.away.client(service="kms"))
    standby.region_command(standby.home, "standby", "add", AWAY)
    wait_for_value(standby.away, "db", "1")
    assert standby.away.client().describe_secret(SecretId="db")["KmsKeyId"] == "alias/prod"


@LONG
def test_a_promotion_reverses_the_rule(standby: Regions) -> None:  # noqa: F811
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
def test_a_rule_needs_shared_accounts(standby: Regions) -> None:  # noqa: F811
    standby.region_command(standby.home, "accounts", "leave")
    done = conclave("region", "standby", "add", AWAY, "--data-dir", standby.home.data)
    assert done.returncode != 0
    assert "do not share their accounts" in done.stderr
