"""`conclave operator undo` and `restore-secret --at` put secrets and parameters back in a running cluster."""

from __future__ import annotations

import json
import os
import time
from pathlib import Path

import pytest

from support.admin import admin_output
from support.audit import records
from support.functions import Invocation, register, user_clients
from support.identities import client_with_credentials, document
from support.marks import IS_LONG, LONG
from support.node import MARKER, Node, new_value
from support.operator import conclave, refusal
from support.undo import POLICY, TAGS, moment, parameter_value, put, secret_value, undo, undo_arguments, undo_at_prompt
from support.waiting import wait_for

pytestmark = pytest.mark.about("backups")


@LONG
def test_one_command_undoes_a_script_that_damaged_many_secrets_and_parameters(backed_up: Node) -> None:
    count = 200 if IS_LONG else 60
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    values = {f"app/{number}": new_value() for number in range(count)}
    arns = {}
    for name, value in values.items():
        arns[name] = sm.create_secret(Name=name, SecretString=value, Tags=TAGS)["ARN"]
        sm.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
        put(ssm, f"/{name}", value, Tags=TAGS)
    since = moment()
    names = list(values)
    for name in names[: count // 2] * 2:
        sm.put_secret_value(SecretId=name, SecretString="bad")
        put(ssm, f"/{name}", "bad")
    for name in names[count // 2 :]:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
        ssm.delete_parameter(Name=f"/{name}")
    damaged_at = moment()

    unconfirmed = conclave(*undo_arguments(backed_up, since))
    assert unconfirmed.returncode == 1 and "--yes" in unconfirmed.stderr
    assert f"{count} to revert, {count} to recreate, 0 left alone" in unconfirmed.stdout
    assert MARKER not in unconfirmed.stdout
    assert len(undo(backed_up, since, "--dry-run")) == 2 * count and secret_value(backed_up, "app/0") == "bad"

    assert [item["result"] for item in undo(backed_up, since).values()] == ["done"] * 2 * count
    for name, value in values.items():
        assert secret_value(backed_up, arns[name]) == value == parameter_value(backed_up, f"/{name}")
        assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == POLICY
        assert sm.describe_secret(SecretId=name)["Tags"] == TAGS
        assert ssm.list_tags_for_resource(ResourceType="Parameter", ResourceId=f"/{name}")["TagList"] == TAGS
    trail = json.dumps(records(backed_up, "--action", "UndoChange"))
    assert arns["app/0"] in trail and f":parameter/{names[-1]}" in trail and f"uid:{os.getuid()}" in trail
    assert undo(backed_up, since) == {}

    assert {item["action"] for item in undo(backed_up, damaged_at, "--prefix", "app/0").values()} == {"revert"}
    assert secret_value(backed_up, "app/0") == "bad" == parameter_value(backed_up, "/app/0")
    assert secret_value(backed_up, "app/1") == values["app/1"]


@LONG
def test_undo_restores_labels_and_deletions_and_lists_the_rest(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    kms = backed_up.client(service="kms")
    key, later_key = (kms.create_key()["KeyMetadata"]["Arn"] for _ in range(2))
    first = {}
    for name in ("scheduled", "labelled", "reused", "tagged", "rekeyed", "rotated", "full"):
        first[name] = sm.create_secret(Name=name, SecretString="good")["VersionId"]
    sm.create_secret(Name="locked", SecretString="good", KmsKeyId=key)
    sm.update_secret_version_stage(SecretId="labelled", VersionStage="LIVE", MoveToVersionId=first["labelled"])
    for name in ("/p/deleted", "/p/full"):
        put(ssm, name, "old", KeyId=later_key)
        put(ssm, name, "good", KeyId=later_key)
    ssm.label_parameter_version(Name="/p/deleted", ParameterVersion=1, Labels=["old"])
    function = register(backed_up)
    since = moment()

    sm.put_secret_value(SecretId="scheduled", SecretString="bad")
    sm.delete_secret(SecretId="scheduled")
    sm.put_secret_value(SecretId="labelled", SecretString="bad", VersionStages=["LIVE"])
    sm.tag_resource(SecretId="tagged", Tags=TAGS)
    sm.update_secret(SecretId="rekeyed", KmsKeyId=later_key)
    sm.put_resource_policy(SecretId="rekeyed", ResourcePolicy=POLICY)
    sm.rotate_secret(SecretId="rotated", RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    for _ in range(4):
        Invocation(backed_up, function.split(":")[-1]).perform_step("rotated").end()
    for name in ("reused", "rekeyed", "locked", "rotated"):
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    for name in ("reused", "created"):
        sm.create_secret(Name=name, SecretString="new")
    for _ in range(99):
        sm.put_secret_value(SecretId="full", SecretString="bad")
        put(ssm, "/p/full", "bad")
    ssm.delete_parameter(Name="/p/deleted")
    kms.disable_key(KeyId=key)
    admin_output(backed_up, "operator", "rotate-keys")

    items = undo(backed_up, since)
    left = {name: item["notes"][0] for name, item in items.items() if item["action"] == "leave"}
    assert left.keys() == {"reused", "created", "tagged", "locked"}, items
    assert (
        "disabled" in left["locked"] and "used again" in left["reused"] and secret_value(backed_up, "reused") == "new"
    )
    assert [secret_value(backed_up, name) for name in ("scheduled", "rekeyed", "full")] == ["good"] * 3
    assert secret_value(backed_up, "labelled", VersionStage="LIVE") == "good"
    assert sm.get_resource_policy(SecretId="rekeyed")["ResourcePolicy"] == POLICY
    assert sm.list_secret_version_ids(SecretId="rekeyed")["Versions"][0]["KmsKeyIds"] == [later_key]
    rotated = sm.describe_secret(SecretId="rotated")
    assert secret_value(backed_up, "rotated") == "rotated" and not rotated["RotationEnabled"]
    assert (rotated["RotationLambdaARN"], rotated["RotationRules"]["AutomaticallyAfterDays"]) == (function, 30)
    assert [parameter_value(backed_up, f"/p/{name}") for name in ("deleted:2", "deleted:old")] == ["good", "old"]
    assert parameter_value(backed_up, "/p/full") == "good" and items["/p/full"]["evicts"] == "2"
    assert {item["action"] for item in undo(backed_up, since).values()} == {"leave"}
    admin_output(backed_up, "cluster", "verify")


def test_undo_of_a_principal_keeps_the_changes_of_others(backed_up: Node) -> None:
    sm = backed_up.client()
    script = user_clients(backed_up, "secretsmanager:*")
    for name in ("before", "after", "deleted", "other"):
        sm.create_secret(Name=name, SecretString="first")
    since = moment()
    for name in ("before", "other"):
        sm.put_secret_value(SecretId=name, SecretString="wanted")
    for name in ("before", "after"):
        script().put_secret_value(SecretId=name, SecretString="bad")
    script().delete_secret(SecretId="deleted", ForceDeleteWithoutRecovery=True)
    sm.put_secret_value(SecretId="after", SecretString="wanted")

    items = undo(backed_up, since, "--principal", script("sts").get_caller_identity()["Arn"])
    assert {name: item["action"] for name, item in items.items()} == {
        "before": "revert",
        "after": "leave",
        "deleted": "recreate",
    }
    assert [secret_value(backed_up, name) for name in ("before", "after", "other")] == ["wanted"] * 3


@LONG
@pytest.mark.parametrize("source", [[], ["--versions-only"]], ids=["backup", "versions"])
def test_a_name_selects_one_caller_and_is_refused_if_shared(backed_up: Node, source: list[str]) -> None:
    iam = backed_up.client(service="iam")
    trust = document("sts:AssumeRole", Principal={"AWS": backed_up.account})
    role = iam.create_role(RoleName="deploy", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="deploy", PolicyName="all", PolicyDocument=document("*", Resource="*"))
    user = user_clients(backed_up, "*")
    arn = user("sts").get_caller_identity()["Arn"]
    name = arn.rpartition("/")[2]
    session = user("sts").assume_role(RoleArn=role, RoleSessionName=name)["Credentials"]
    for secret in ("a", "b"):
        backed_up.client().create_secret(Name=secret, SecretString="good")
    since = moment()
    user().put_secret_value(SecretId="a", SecretString="bad")
    client_with_credentials(backed_up, session).put_secret_value(SecretId="b", SecretString="bad")

    done = conclave(*undo_arguments(backed_up, since, *source, "--yes", "--principal", name))
    assert done.returncode == 1 and "matches 2 callers" in done.stderr and arn in done.stderr
    undo(backed_up, since, *source, "--principal", "Deploy")
    assert [secret_value(backed_up, secret) for secret in ("a", "b")] == ["bad", "good"]


@LONG
def test_a_role_matches_its_sessions(backed_up: Node) -> None:
    iam = backed_up.client(service="iam")
    trust = document("sts:AssumeRole", Principal={"AWS": backed_up.account})
    role = iam.create_role(RoleName="deploy", Path="/ci/", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="deploy", PolicyName="all", PolicyDocument=document("*", Resource="*"))
    session = user_clients(backed_up, "sts:*")("sts").assume_role(RoleArn=role, RoleSessionName="job")["Credentials"]
    backed_up.client().create_secret(Name="shop/db", SecretString="good")
    put(backed_up.client(service="ssm"), "/shop/url", "good")
    since = moment()
    client_with_credentials(backed_up, session).delete_secret(SecretId="shop/db", ForceDeleteWithoutRecovery=True)
    client_with_credentials(backed_up, session).create_secret(Name="shop/report", SecretString="new")
    put(client_with_credentials(backed_up, session, "ssm"), "/shop/url", "bad")

    done = conclave(*undo_arguments(backed_up, since, "--yes", "--prefix", "shop/", "--principal", role))
    assert done.stdout.splitlines() == [
        "ACTION    KIND       NAME         DETAILS",
        "revert    parameter  /shop/url    value",
        "recreate  secret     shop/db",
        "leave     secret     shop/report  it was created since",
        "",
        f"Back to {since.replace('+00:00', 'Z')}: 1 to revert, 1 to recreate, 1 left alone.",
        "Restored 2 of 2.",
    ]


@LONG
def test_a_change_after_the_plan_is_kept(backed_up: Node) -> None:
    sm = backed_up.client()
    ssm = backed_up.client(service="ssm")
    for name in ("changed", "deleted", "unchanged"):
        sm.create_secret(Name=name, SecretString="good")
    put(ssm, "/p", "good")
    since = moment()
    for name in ("changed", "unchanged"):
        sm.put_secret_value(SecretId=name, SecretString="bad")
    sm.delete_secret(SecretId="deleted", ForceDeleteWithoutRecovery=True)
    put(ssm, "/p", "bad")
    with undo_at_prompt(backed_up, since) as (process, confirm):
        sm.put_secret_value(SecretId="changed", SecretString="newer")
        sm.create_secret(Name="deleted", SecretString="newer")
        put(ssm, "/p", "newer")
        confirm()
        output = process.stdout.read()
        assert process.wait() == 1 and "clients changed 3 of the items" in process.stderr.read()
    assert output.count("conflict") == 3 and "Restored 1 of 4." in output
    assert [secret_value(backed_up, name) for name in ("changed", "deleted", "unchanged")] == ["newer", "newer", "good"]
    assert parameter_value(backed_up, "/p") == "newer"


@LONG
def test_the_same_command_finishes_an_interrupted_undo(backed_up: Node) -> None:
    sm = backed_up.client()
    names = [f"s{number:02}" for number in range(20)]
    for name in names:
        sm.create_secret(Name=name, SecretString="old")
        sm.put_resource_policy(SecretId=name, ResourcePolicy=POLICY)
        for number in range(20):
            sm.put_secret_value(SecretId=name, SecretString=f"{number}")
    time.sleep(5)  # The duration below must end between the writes and the deletions.
    deleted_at = time.monotonic()
    for name in names:
        sm.delete_secret(SecretId=name, ForceDeleteWithoutRecovery=True)
    since = f"{int(time.monotonic() - deleted_at) + 5}s"
    with undo_at_prompt(backed_up, since) as (_, confirm):
        confirm()
        wait_for(lambda: sm.list_secrets()["SecretList"], 60, "the first secret", every=0.01)
    for entry in sm.list_secrets(MaxResults=100)["SecretList"]:
        assert not entry.get("SecretVersionsToStages") or "ResourcePolicy" in sm.get_resource_policy(
            SecretId=entry["ARN"]
        )

    assert {item["action"] for item in undo(backed_up, since).values()} == {"recreate"}
    for name in names:
        assert [secret_value(backed_up, name, VersionStage=label) for label in ("AWSCURRENT", "AWSPREVIOUS")] == [
            "19",
            "18",
        ]
        assert len(sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True, MaxResults=100)["Versions"]) == 21
        assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == POLICY
    assert not list(backed_up.data.glob("unfinished*"))


@LONG
def test_restore_secret_at_a_time_and_a_damaged_backup(backed_up: Node, tmp_path: Path) -> None:
    ssm = backed_up.client(service="ssm")
    backed_up.client().create_secret(Name="db", SecretString="good")
    put(ssm, "/app/url", "good", Tags=TAGS)
    at = moment()
    backed_up.client().put_secret_value(SecretId="db", SecretString="bad")
    ssm.delete_parameter(Name="/app/url")
    restore = ("operator", "snapshot", "restore-secret")
    admin_output(backed_up, *restore, "db", "--at", "latest", "--as", "latest")
    admin_output(backed_up, *restore, "db", "--at", at, "--as", "then")
    admin_output(backed_up, *restore, "/app/url", "--at", at, "--from", tmp_path / "backups")
    assert [secret_value(backed_up, name) for name in ("latest", "then")] == ["bad", "good"]
    assert parameter_value(backed_up, "/app/url") == "good"
    assert "--as" in refusal(conclave(*restore, "/app/url", "--at", at, "--data-dir", backed_up.data))

    listing = json.loads(admin_output(backed_up, "operator", "snapshot", "list", "--format", "json"))
    first_saved_at = listing["snapshots"][-1]["saved_at"]
    assert f"Back to {listing['ranges'][0]['from']}:" in conclave(*undo_arguments(backed_up, first_saved_at)).stdout
    assert "is outside the backup" in conclave(*undo_arguments(backed_up, "1d", "--yes")).stderr
    for segment in (tmp_path / "backups" / "changes").glob("*-log-*"):
        segment.write_bytes(segment.read_bytes()[:-1])
    done = conclave(*undo_arguments(backed_up, at, "--yes"))
    assert done.returncode == 1 and "-log-" in done.stderr and "--versions-only" in done.stderr
    assert undo(backed_up, at, "--versions-only")["db"]["result"] == "done"


def test_undo_without_a_backup_uses_the_version_history(own_node: Node) -> None:
    sm = own_node.client()
    ssm = own_node.client(service="ssm")
    for name in ("overwritten", "scheduled", "destroyed"):
        sm.create_secret(Name=name, SecretString="good")
    put(ssm, "/app/url", "good")
    since = moment()
    for value in ("bad", "worse"):
        sm.put_secret_value(SecretId="overwritten", SecretString=value)
        put(ssm, "/app/url", value)
    sm.delete_secret(SecretId="scheduled")
    sm.delete_secret(SecretId="destroyed", ForceDeleteWithoutRecovery=True)

    assert "needs a backup" in undo(own_node, since)["destroyed"]["notes"][0]
    assert [secret_value(own_node, name) for name in ("overwritten", "scheduled")] == ["good", "good"]
    assert parameter_value(own_node, "/app/url") == "good"
    assert {item["action"] for item in undo(own_node, since).values()} == {"leave"}
    assert "future" in refusal(conclave(*undo_arguments(own_node, "2999-01-01T00:00:00Z")))
    assert "no pattern" in conclave(*undo_arguments(own_node, since, "--principal", "arn:*")).stderr
    assert "--prefix is empty" in conclave(*undo_arguments(own_node, since, "--prefix", "")).stderr
