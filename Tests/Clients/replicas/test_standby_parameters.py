"""A standby rule replicates parameters with their versions, labels, tags and policies."""

from __future__ import annotations

import json
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.waiting import wait_for
from support.watch import Watcher

pytestmark = pytest.mark.about("replicas")


def ssm(node: Node) -> Any:
    return node.client(service="ssm")


def add_rule(regions: Regions, *options: str) -> None:
    regions.region_command(regions.home, "standby", "add", AWAY, *options)


def put(node: Node, name: str, value: str, **members: Any) -> None:
    ssm(node).put_parameter(Name=name, Value=value, Overwrite=True, **{"Type": "SecureString", **members})


def value_of(node: Node, name: str) -> str | None:
    found = ssm(node).get_parameters(Names=[name], WithDecryption=True)["Parameters"]
    return found[0]["Value"] if found else None


def wait_for_value(node: Node, name: str, value: str | None) -> None:
    wait_for(lambda: value_of(node, name) == value, ARRIVES_SECONDS, f"{name} to be {value} in {node.region}")


def history(node: Node, name: str) -> list[dict]:
    pages = ssm(node).get_paginator("get_parameter_history").paginate(Name=name, WithDecryption=True)
    return [version for page in pages for version in page["Parameters"]]


def values(node: Node, name: str) -> list[str]:
    return [version["Value"] for version in history(node, name)]


def tag(node: Node, name: str, value: str) -> None:
    ssm(node).add_tags_to_resource(ResourceType="Parameter", ResourceId=name, Tags=[{"Key": "team", "Value": value}])


def tags(node: Node, name: str) -> list[str]:
    found = ssm(node).list_tags_for_resource(ResourceType="Parameter", ResourceId=name)["TagList"]
    return [row["Value"] for row in found]


def replaced(regions: Regions, node: Node) -> list[dict]:
    rows: list[dict] = regions.region_json(node, "replaced", "list")["parameters"]
    return rows


def plan_of(node: Node, *arguments: str) -> str:
    return conclave("region", *arguments, "--dry-run", "--data-dir", node.data).stdout


def kept_days(row: dict) -> int:
    start, end = (datetime.fromisoformat(row[key].replace("Z", "+00:00")) for key in ("replaced_at", "deletion_date"))
    return (end - start).days


def account_of(node: Node) -> str:
    account: str = node.client(service="sts").get_caller_identity()["Account"]
    return account


def create_key(node: Node) -> str:
    kms = node.client(service="kms")
    key: str = kms.create_key()["KeyMetadata"]["KeyId"]
    kms.create_alias(AliasName="alias/prod", TargetKeyId=key)
    return key


def test_parameters_follow_as_read_only_replicas(standby: Regions) -> None:
    home, away = standby.home, standby.away
    for name in ("/prod/old", "/prod/taken", "/test/old"):
        put(home, name, "1")
    put(home, "/prod/old", "2", Description="second")
    ssm(home).label_parameter_version(Name="/prod/old", ParameterVersion=1, Labels=["stable"])
    tag(home, "/prod/old", "shop")
    put(away, "/prod/taken", "own")
    watcher = Watcher(away, ParameterPaths=["/prod"])
    add_rule(standby, "--prefix", "prod/")
    put(home, "/prod/new", "a,b", Type="StringList")
    wait_for_value(away, "/prod/new", "a,b")
    wait_for_value(away, "/prod/old:stable", "1")
    assert history(away, "/prod/old") == history(home, "/prod/old")
    assert tags(away, "/prod/old") == ["shop"]
    assert (value_of(away, "/prod/taken"), value_of(away, "/test/old")) == ("own", None)
    assert {change["Name"] for change in watcher.poll().json["ParameterChanges"]} == {"/prod/old", "/prod/new"}

    for change in (
        lambda: put(away, "/prod/old", "3"),
        lambda: tag(away, "/prod/old", "other"),
        lambda: ssm(away).label_parameter_version(Name="/prod/old", Labels=["next"]),
        lambda: ssm(away).unlabel_parameter_version(Name="/prod/old", ParameterVersion=1, Labels=["stable"]),
        lambda: ssm(away).delete_parameters(Names=["/prod/taken", "/prod/old"]),
    ):
        with pytest.raises(ClientError, match=f"ValidationException.*{HOME}"):
            change()
    assert value_of(away, "/prod/taken") == "own"

    ssm(home).delete_parameter(Name="/prod/old")
    wait_for_value(away, "/prod/old", None)
    (row,) = replaced(standby, away)
    assert kept_days(row) == 7
    standby.region_command(away, "replaced", "restore", row["arn"])
    put(away, "/prod/old", "3")
    assert values(away, "/prod/old") == ["1", "2", "3"]
    assert replaced(standby, away) == []


@LONG
def test_a_history_larger_than_a_batch_arrives(standby: Regions) -> None:
    def write(numbers: range) -> None:
        for number in numbers:
            put(standby.home, "/large", f"{number:08192}", Tier="Advanced")

    def wait_for_history(newest: int) -> None:
        # Gives each batch its own timeout, since a debug build on a busy machine needs seconds for one.
        for version in range(newest, newest - 100, -11):
            wait_for_value(standby.away, f"/large:{version}", f"{version - 1:08192}")
        standby.wait_until_delivered(standby.home)
        assert history(standby.away, "/large") == history(standby.home, "/large")

    write(range(105))
    add_rule(standby)
    wait_for_history(105)
    standby.region_command(standby.home, "pause", AWAY)
    write(range(105, 210))
    standby.region_command(standby.home, "resume", AWAY)
    wait_for_history(210)
    assert replaced(standby, standby.away) == []


@LONG
def test_more_parameters_than_a_batch_are_replicated_and_promoted(standby: Regions) -> None:
    client = ssm(standby.home)
    for number in range(300):
        client.put_parameter(Name=f"/many/{number}", Value="1", Type="String")
    add_rule(standby)
    promote = ("promote", "--from", HOME)
    wait_for(
        lambda: "300 parameters" in plan_of(standby.away, *promote),
        ARRIVES_SECONDS,
        "all parameters",
        every=0.3,
    )
    standby.home.kill()
    assert "300 parameters" in standby.region_command(standby.away, *promote, "--accept-data-loss")
    assert "Promotion 1 already took over" in standby.region_command(standby.away, *promote, "--accept-data-loss")


@LONG
def test_versions_wait_for_the_key_with_the_same_alias(standby: Regions) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    put(home, "/db", "1")
    wait_for_value(away, "/db", "1")
    put(home, "/db", "2", KeyId=create_key(home))
    tag(home, "/db", "shop")
    wait_for(lambda: tags(away, "/db") == ["shop"], ARRIVES_SECONDS, "the tag")
    assert values(away, "/db") == ["1"]
    put(home, "/db", "3", KeyId="alias/aws/ssm")
    wait_for_value(away, "/db", "3")
    standby.wait_until_delivered(home)
    assert values(away, "/db") == ["1", "3"]
    create_key(away)
    add_rule(standby)
    wait_for_value(away, "/db:2", "2")
    assert [version["KeyId"] for version in history(away, "/db")] == ["alias/aws/ssm", "alias/prod", "alias/aws/ssm"]


@LONG
def test_a_replica_expires_only_after_a_promotion(standby: Regions) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    expiry = (datetime.now(timezone.utc) + timedelta(seconds=6)).strftime("%Y-%m-%dT%H:%M:%SZ")
    policies = json.dumps([{"Type": "Expiration", "Version": "1.0", "Attributes": {"Timestamp": expiry}}])
    put(home, "/trial", "1", Tier="Advanced", Policies=policies)
    wait_for_value(away, "/trial", "1")
    standby.cut()
    # The standby's own parameter shows when its enforcer has passed the time.
    put(away, "/own", "1", Tier="Advanced", Policies=policies)
    wait_for_value(away, "/own", None)
    assert history(away, "/trial")[0]["Policies"][0]["PolicyType"] == "Expiration"
    assert "parameter/trial has expired" in plan_of(away, "promote", "--from", HOME)
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    wait_for_value(away, "/trial", None)


@pytest.mark.parametrize("discards_history", [False, True])
def test_promotion_and_rejoin(standby: Regions, discards_history: bool) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    for name in ("/diverged", "/same"):
        put(home, name, "1")
    wait_for_value(away, "/same", "1")
    standby.wait_until_delivered(home)
    standby.region_command(home, "pause", AWAY)
    put(home, "/diverged", "lost")
    assert standby.region_json(away, "promote", "--from", HOME, "--accept-data-loss")["parameters"] == 2
    for name in ("/diverged", "/same"):
        put(away, name, "2")
    standby.wait_until_delivered(away)
    with pytest.raises(ClientError, match=AWAY):
        put(home, "/same", "stale")
    standby.region_command(home, "resume", AWAY)
    plan = json.loads(plan_of(home, "rejoin", AWAY, "--format", "json"))["parameters"]
    assert "never arrived stays in" in plan_of(home, "rejoin", AWAY)
    assert {row["name"]: row["lost_versions"] for row in plan} == {"diverged": [2], "same": []}
    standby.region_command(home, "rejoin", AWAY, "--accept-data-loss", *["--discard-history"] * discards_history)
    for name in ("/diverged", "/same"):
        wait_for(lambda name=name: values(home, name) == ["1", "2"], ARRIVES_SECONDS, f"{name} to follow")
    rows = replaced(standby, home)
    assert [kept_days(row) for row in rows] == ([] if discards_history else [30])
    if discards_history:
        return
    refused = conclave("region", "replaced", "restore", rows[0]["arn"], "--data-dir", home.data)
    assert f"'conclave region pause {HOME}' in {AWAY}, run 'conclave region standby detach'" in refused.stderr
    standby.region_command(away, "pause", HOME)
    standby.region_command(home, "standby", "detach", "/diverged", "--account", account_of(home))
    ssm(home).delete_parameter(Name="/diverged")
    standby.region_command(home, "replaced", "restore", rows[0]["arn"])
    standby.region_command(away, "resume", HOME)
    standby.wait_until_delivered(away)
    assert values(home, "/diverged") == ["1", "lost"]


@LONG
def test_a_detached_parameter_is_not_overwritten(standby: Regions) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    put(home, "/db", "1")
    wait_for_value(away, "/db", "1")
    detach = ("standby", "detach", "/db", "--account", account_of(away))
    standby.region_command(away, *detach)
    assert "no replica" in conclave("region", *detach, "--data-dir", away.data).stderr
    put(away, "/db", "own")
    put(home, "/db", "2")
    standby.wait_until_delivered(home)
    ssm(home).delete_parameter(Name="/db")
    standby.wait_until_delivered(home)
    assert values(away, "/db") == ["1", "own"]


@LONG
def test_a_restored_standby_catches_up(standby: Regions) -> None:
    home, away = standby.home, standby.away
    add_rule(standby)
    put(home, "/db", "1")
    wait_for_value(away, "/db", "1")
    snapshot = standby.directory / "snapshot"
    assert conclave("operator", "snapshot", "save", snapshot, "--data-dir", away.data).returncode == 0
    for value in "23":
        put(home, "/db", value)
    standby.wait_until_delivered(home)
    standby.restore(away, snapshot)
    standby.region_command(away, "resume", HOME)
    wait_for(lambda: values(away, "/db") == ["1", "2", "3"], ARRIVES_SECONDS, "the lost versions")
