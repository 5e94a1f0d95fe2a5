"""Under a standby rule, promotions, restores and conflicts neither lose nor leak secrets and parameters."""

from __future__ import annotations

import json
from datetime import datetime
from pathlib import Path

import pytest

from support.audit import records
from support.findings import findings_with_code
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby import secret_value, stale_client
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def create(node: Node, name: str, value: str) -> None:
    """Creates a secret and a parameter with that name."""
    node.client().create_secret(Name=name, SecretString=value)
    node.client(service="ssm").put_parameter(Name=name, Value=value, Type="SecureString")


def delete(node: Node, name: str) -> None:
    node.client().delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    node.client(service="ssm").delete_parameter(Name=name)


def values(node: Node, name: str) -> tuple[str | None, str | None]:
    found = stale_client(node, "ssm").get_parameters(Names=[name], WithDecryption=True)["Parameters"]
    return secret_value(node, name, is_stale=True), found[0]["Value"] if found else None


def wait_for_values(node: Node, name: str, value: str | None) -> None:
    wait_for(lambda: values(node, name) == (value, value), ARRIVES_SECONDS, f"{name} to be {value} in {node.region}")


def recovery_days(regions: Regions, node: Node, name: str) -> list[int]:
    listed = regions.region_json(node, "replaced", "list", "--prefix", name)
    return [
        (datetime.fromisoformat(row["deletion_date"]) - datetime.fromisoformat(row["replaced_at"])).days
        for row in listed["secrets"] + listed["parameters"]
    ]


def wait_for_findings(node: Node, code: str, count: int) -> list[dict]:
    wait_for(lambda: len(findings_with_code(node, code)) == count, 40, f"{count} of {code}", every=0.5)
    return findings_with_code(node, code)


def promotion_plan(regions: Regions, *options: str) -> str:
    return conclave("region", "promote", "--from", HOME, "--dry-run", *options, "--data-dir", regions.away.data).stdout


def test_deletions_after_a_promotion_reach_the_former_primary(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    for name in ("early", "recreated", "late", "kept"):
        create(home, name, "1")
    wait_for_values(away, "kept", "1")
    regions.wait_until_delivered(home)
    regions.cut()
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    delete(away, "early")
    delete(away, "recreated")
    create(away, "recreated", "2")
    regions.heal()
    wait_for_values(home, "early", None)
    regions.wait_until_delivered(away)
    delete(away, "late")
    wait_for_values(home, "late", None)
    wait_for(
        lambda: "taken over 1 secret and 1 parameter." in wait_for_findings(home, "region-rejoin-needed", 1)[0]["text"],
        40,
        "the finding to count only what is left",
    )
    deleted = [row["arn"] for row in regions.region_json(home, "rejoin", AWAY, "--dry-run")["deleted"]]
    assert len(deleted) == 6 and not any(":secret:kept" in arn or arn.endswith("/kept") for arn in deleted)
    plan = regions.region_command(home, "rejoin", AWAY, "--dry-run")
    assert all(arn in plan for arn in deleted)
    regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    regions.region_command(away, "standby", "add", HOME)
    wait_for_values(home, "recreated", "2")
    for name in ("early", "recreated", "late"):
        assert recovery_days(regions, home, name) == [30, 30]
    assert values(home, "kept") == ("1", "1")
    assert values(away, "early") == (None, None)


@LONG
def test_a_promotion_shows_the_rules_and_exports_nothing_that_existed(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    create(away, "own", "1")
    wait_for(lambda: "all names in all accounts" in promotion_plan(regions), ARRIVES_SECONDS, "the rule")
    plan = json.loads(promotion_plan(regions, "--format", "json"))["plan"]
    regions.region_command(home, "standby", "add", AWAY, "--prefix", "more/")
    wait_for(lambda: '"more/"' in promotion_plan(regions), ARRIVES_SECONDS, "the second rule")
    assert json.loads(promotion_plan(regions, "--format", "json"))["plan"] != plan
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    wait_for_findings(home, "region-rejoin-needed", 1)
    regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    create(away, "new", "2")
    wait_for_values(home, "new", "2")
    regions.wait_until_delivered(away)
    assert values(home, "own") == (None, None)
    check = ("region", "standby", "check", "--data-dir", away.data)
    wait_for(lambda: "no rule covers: 2." in " ".join(conclave(*check).stdout.split()), 40, "the check", every=0.5)
    regions.region_command(away, "standby", "add", HOME)
    wait_for_values(home, "own", "1")


@LONG
def test_a_rule_creates_no_replica_in_an_account_that_the_sender_does_not_share(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    regions.region_command(away, "standby", "add", HOME)
    create(away, "old", "1")
    wait_for_values(home, "old", "1")
    regions.wait_until_delivered(away)
    regions.region_command(away, "accounts", "leave")
    create(away, "new", "1")
    away.client().put_secret_value(SecretId="old", SecretString="2")
    wait_for(lambda: secret_value(home, "old") == "2", ARRIVES_SECONDS, "the existing replica to follow")
    (finding,) = wait_for_findings(away, "standby-replica-failed", 1)
    assert "do not share their accounts: 2." in finding["text"]
    assert values(home, "new") == (None, None)


@LONG
@pytest.mark.parametrize("side", ["home", "away"])
def test_a_restore_reports_replicas_without_a_primary(regions: Regions, side: str) -> None:
    home = regions.home
    away = regions.away
    node = getattr(regions, side)
    snapshot = regions.directory / "snapshot"
    for name in ("kept", "deleted"):
        create(home, name, "1")
        wait_for_values(away, name, "1")
    assert conclave("operator", "snapshot", "save", snapshot, "--data-dir", node.data).returncode == 0
    orphan = "created" if side == "home" else "deleted"
    if side == "home":
        create(home, orphan, "1")
    else:
        delete(home, orphan)
    regions.wait_until_delivered(home)
    regions.restore(node, snapshot)
    regions.region_command(node, "resume", AWAY if side == "home" else HOME)
    assert all(orphan in finding["subject"] for finding in wait_for_findings(away, "standby-replica-orphaned", 2))
    assert promotion_plan(regions).count("and is taken over too") == 2
    create(home, orphan, "2")
    wait_for_values(away, orphan, "2")
    assert recovery_days(regions, away, orphan) == [30, 30]
    wait_for_findings(away, "standby-replica-orphaned", 0)


@LONG
def test_the_advice_for_a_taken_name_loses_nothing(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    kms = home.client(service="kms")
    kms.create_alias(AliasName="alias/prod", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    create(away, "taken", "own")
    home.client().create_secret(Name="taken", SecretString="1", KmsKeyId="alias/prod")
    home.client(service="ssm").put_parameter(Name="taken", Value="1", Type="String")
    findings = sorted(wait_for_findings(home, "standby-name-conflict", 2), key=lambda finding: finding["subject"])
    secret_advice, parameter_advice = (finding["advice"] for finding in findings)
    assert f"Region={AWAY},KmsKeyId=alias/prod" in secret_advice
    assert "remove-regions-from-replication" in secret_advice
    assert "cannot be undone" in parameter_advice

    home.client().create_secret(Name="db", SecretString="old")
    wait_for(lambda: secret_value(away, "db") == "old", ARRIVES_SECONDS, "the replica")
    home.client().delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    home.client().create_secret(Name="db", SecretString="new")
    wait_for(lambda: secret_value(away, "db") == "new", ARRIVES_SECONDS, "the new replica")
    (row,) = regions.region_json(away, "replaced", "list")["secrets"]
    refused = conclave("region", "replaced", "restore", row["arn"], "--data-dir", away.data)
    assert "StopReplicationToReplica" in refused.stderr
    regions.region_command(home, "pause", AWAY)
    away.client().stop_replication_to_replica(SecretId="db")
    away.client().delete_secret(SecretId="db", ForceDeleteWithoutRecovery=True)
    regions.region_command(away, "replaced", "restore", row["arn"])
    assert secret_value(away, "db") == "old"


@LONG
def test_retries_of_a_failed_parameter_are_not_audited(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    assert conclave("audit", "enable", "--data-dir", away.data).returncode == 0
    create(away, "taken", "own")
    create(home, "taken", "1")
    regions.wait_until_delivered(home)
    regions.region_command(home, "standby", "add", AWAY)
    regions.wait_until_delivered(home)
    create(home, "last", "1")

    def received() -> str:
        return json.dumps(records(away, "--action", "ReplicationReceived"))

    wait_for(lambda: "parameter/last" in received(), 60, "the last record", every=0.3)
    assert "taken" not in received()


@LONG
@pytest.mark.parametrize("blocked", ["current version", "older version"])
def test_retries_of_an_existing_parameter_replica_are_audited_only_if_they_change_it(
    regions: Regions, blocked: str
) -> None:
    home = regions.home
    away = regions.away
    ssm = home.client(service="ssm")
    assert conclave("audit", "enable", "--data-dir", away.data).returncode == 0
    create(home, "db", "1")
    wait_for_values(away, "db", "1")
    kms = home.client(service="kms")
    kms.create_alias(AliasName="alias/prod", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    regions.region_command(home, "pause", AWAY)
    ssm.put_parameter(Name="db", Value="2", Type="SecureString", KeyId="alias/prod", Overwrite=True)
    if blocked == "older version":
        ssm.put_parameter(Name="db", Value="3", Type="SecureString", KeyId="alias/aws/ssm", Overwrite=True)
    ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId="db", Tags=[{"Key": "team", "Value": "shop"}])
    regions.region_command(home, "resume", AWAY)
    regions.wait_until_delivered(home)
    for _ in range(2):
        regions.region_command(home, "standby", "add", AWAY)
        wait_for(
            lambda: regions.region_json(home, "standby", "list")["progress"][0].get("checked") is None,
            ARRIVES_SECONDS,
            "the retry to be queued",
            every=0.3,
        )
        regions.wait_until_delivered(home)
    create(home, "last", "1")

    def received() -> str:
        return json.dumps(records(away, "--action", "ReplicationReceived"))

    wait_for(lambda: "parameter/last" in received(), 60, "the last record", every=0.3)
    assert received().count("parameter/db") == 2


def refusal(node: Node, *arguments: str) -> str:
    done = conclave("region", *arguments, "--data-dir", node.data)
    assert done.returncode != 0, done.stdout
    return done.stderr


@LONG
def test_commands_in_the_wrong_region_name_the_right_one(regions: Regions) -> None:
    away = regions.away
    wait_for(lambda: regions.region_json(away, "standby", "list")["rules"], ARRIVES_SECONDS, "the rule")
    for command in (("standby", "add"), ("standby", "remove"), ("rejoin",)):
        assert f"own region; run this command on a node of {HOME}" in refusal(away, *command, AWAY)
    assert f"'conclave region standby remove {AWAY}' there" in refusal(away, "standby", "remove", HOME)
    assert "no such rule" in refusal(away, "standby", "remove", HOME, "--prefix", "other/")
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    backwards = conclave("region", "rejoin", HOME, "--accept-data-loss", "--data-dir", away.data)
    assert backwards.returncode == 1 and f"on a node there: conclave region rejoin {AWAY}" in backwards.stdout


@LONG
def test_advice_follows_the_steps_of_a_failover(regions: Regions) -> None:
    home = regions.home
    away = regions.away
    create(home, "db", "1")
    wait_for_values(away, "db", "1")
    switch_over = f"conclave region switch-over --to {AWAY}"
    wait_for(lambda: switch_over in promotion_plan(regions), ARRIVES_SECONDS, "the suggestion", every=0.3)
    regions.region_command(home, "pause", AWAY)
    home.kill()
    assert switch_over not in promotion_plan(regions)
    assert "region promote" in wait_for_findings(away, "region-unreachable", 1)[0]["text"]
    regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    assert f"Promotion 1 already took over from region {HOME}" in promotion_plan(regions)
    wait_for(
        lambda: f"region rejoin {AWAY}" in wait_for_findings(away, "region-unreachable", 1)[0]["text"],
        ARRIVES_SECONDS,
        "the advice to change",
    )
    assert f"region rejoin {AWAY}" in wait_for_findings(away, "region-unreachable", 1)[0]["advice"]

    away.client().put_secret_value(SecretId="db", SecretString="2")
    regions.start(home)
    regions.wait_until_delivered(away)
    resume = f"conclave region resume {AWAY}"
    assert resume in regions.region_command(home, "rejoin", AWAY, "--dry-run")
    for _ in range(2):
        assert resume in regions.region_command(home, "rejoin", AWAY, "--accept-data-loss")
    assert resume in wait_for_findings(away, "region-not-rejoined", 1)[0]["text"]
    regions.region_command(home, "resume", AWAY)
    wait_for(lambda: secret_value(home, "db", is_stale=True) == "2", ARRIVES_SECONDS, "the former primary to follow")


@LONG
def test_no_switch_over_is_suggested_from_a_paused_or_restored_primary(regions: Regions, tmp_path: Path) -> None:
    home = regions.home
    away = regions.away
    switch_over = f"conclave region switch-over --to {AWAY}"
    create(home, "db", "1")
    wait_for_values(away, "db", "1")
    snapshot = tmp_path / "snapshot"
    assert conclave("operator", "snapshot", "save", snapshot, "--data-dir", home.data).returncode == 0
    wait_for(lambda: switch_over in promotion_plan(regions), ARRIVES_SECONDS, "the suggestion", every=0.3)
    regions.region_command(away, "pause", HOME)
    assert switch_over not in promotion_plan(regions)
    regions.region_command(away, "resume", HOME)
    regions.restore(home, snapshot)
    plan = promotion_plan(regions)
    assert "This is plan" in plan and switch_over not in plan
