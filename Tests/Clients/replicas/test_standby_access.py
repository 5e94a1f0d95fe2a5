"""A standby replica is never easier to read than its primary."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.explain import READ, explain
from support.findings import findings_with_code, wait_for_finding
from support.identities import client_with_credentials
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.region_advice import run_aws_advice
from support.regions import ARRIVES_SECONDS, AWAY, HOME, THIRD, Regions, share_accounts
from support.standby import secret_value, wait_for_value
from support.standby_access import (
    ALLOW_ALL,
    call,
    create_key,
    create_user,
    error_code,
    policy,
    wait_for_decryption,
    wait_for_read,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def key_policy(node: Node, via_region: str) -> str:
    root = {"AWS": node.client(service="sts").get_caller_identity()["Arn"]}
    via = {"StringEquals": {"kms:ViaService": f"secretsmanager.{via_region}.amazonaws.com"}}
    return policy(
        {"Effect": "Allow", "Principal": root, "Action": "kms:*", "Resource": "*"},
        {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "kms:Decrypt", "Resource": "*", "Condition": via},
    )


def test_a_deny_on_the_primary_holds_on_every_read_path(standby: Regions) -> None:
    home = standby.home.client()
    away = standby.away
    deny = {"Effect": "Deny", "Action": "*", "Resource": f"arn:aws:secretsmanager:{HOME}:*:secret:denied-*"}
    user = create_user(standby, "app", ALLOW_ALL, deny)
    cursor = call(away, user, "WatchSecrets", Prefixes=[""], WaitSeconds=0)["Cursor"]
    assert f"user/app, the inline policy own treats {HOME} and {AWAY} differently" in standby.region_command(
        standby.home, "standby", "add", AWAY
    )
    for name in ("denied", "denied-gone", "open"):
        home.create_secret(Name=name, SecretString="1")
        wait_for_value(away, name, "1")
    home.delete_secret(SecretId="denied-gone", ForceDeleteWithoutRecovery=True)
    wait_for_value(away, "denied-gone", None)

    client = client_with_credentials(away, user)
    assert client.get_secret_value(SecretId="open")["SecretString"] == "1"
    with pytest.raises(ClientError, match=f"explicit deny.*primary of this standby replica, in {HOME}"):
        client.get_secret_value(SecretId="denied")
    for operation in (client.describe_secret, client.list_secret_version_ids, client.stop_replication_to_replica):
        assert error_code(operation, SecretId="denied") == "AccessDeniedException"
    batch = client.batch_get_secret_value(SecretIdList=["denied", "open"])
    assert [value["Name"] for value in batch["SecretValues"]] == ["open"]
    ssm = client_with_credentials(away, user, "ssm")
    assert error_code(ssm.get_parameter, Name="/aws/reference/secretsmanager/open", WithDecryption=True) is None
    assert error_code(ssm.get_parameter, Name="/aws/reference/secretsmanager/denied", WithDecryption=True)
    changes = call(away, user, "WatchSecrets", Prefixes=[""], Cursor=cursor, WaitSeconds=0)["Changes"]
    assert [change["Name"] for change in changes] == ["open"]

    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    assert client.get_secret_value(SecretId="denied")["SecretString"] == "1"


@LONG
def test_an_allow_must_hold_in_both_regions(standby: Regions) -> None:
    standby.region_command(standby.home, "standby", "add", AWAY)
    standby.home.client().create_secret(Name="by-rule", SecretString="1")
    standby.create_replicated("requested", "1")
    wait_for_value(standby.away, "by-rule", "1")
    restrictions: list[dict] = [
        {"Resource": f"arn:aws:secretsmanager:{AWAY}:*:secret:*"},
        {"Resource": "*", "Condition": {"StringEquals": {"aws:RequestedRegion": AWAY}}},
        {"Resource": "*", "Condition": {"ArnLike": {"secretsmanager:SecretId": f"arn:aws:secretsmanager:{AWAY}:*:*"}}},
    ]
    for number, restriction in enumerate(restrictions):
        user = create_user(standby, f"user{number}", {"Effect": "Allow", "Action": "secretsmanager:*", **restriction})
        read = client_with_credentials(standby.away, user).get_secret_value
        assert error_code(read, SecretId="by-rule") == "AccessDeniedException"
        assert error_code(read, SecretId="requested") is None
        found = json.dumps(call(standby.away, user, "SearchSecrets", Text="e"))
        assert "requested" in found and "by-rule" not in found
        assert explain(standby.away, user["Arn"], READ, "requested")["decision"] == "allowed"
        answer = explain(standby.away, user["Arn"], READ, "by-rule")
        assert answer["decision"] == "implicit_deny" and f":{HOME}:" in answer["notes"][0]
    for name in ("requested", "by-rule"):
        readers = conclave("access", "who-can", name, "--data-dir", standby.away.data)
        assert (readers.returncode, "user/user" in readers.stdout) == (0, name == "requested"), readers.stderr
    assert len(standby.region_json(standby.home, "standby", "add", AWAY)["warnings"]) == len(restrictions)


@LONG
def test_values_are_withheld_until_the_standby_has_the_new_key(standby: Regions) -> None:
    home = standby.home.client()
    standby.region_command(standby.home, "standby", "add", AWAY)
    home.create_secret(Name="db", SecretString="1")
    wait_for_value(standby.away, "db", "1")
    key = create_key(standby.home, "alias/prod", Policy=key_policy(standby.home, HOME))
    home.update_secret(SecretId="db", KmsKeyId=key)
    wait_for_read(standby.away, "db", "DecryptionFailure")

    run_aws_advice(standby, standby.home, wait_for_finding(standby.home, "standby-key-missing"))
    wait_for_read(standby.away, "db", None)
    assert standby.away.client().describe_secret(SecretId="db")["KmsKeyId"] == "alias/prod"
    assert standby.region_json(standby.home, "standby", "add", AWAY)["warnings"] == []

    kms = standby.home.client(service="kms")
    kms.disable_key(KeyId=key)
    wait_for_read(standby.away, "db", "DecryptionFailure")
    with pytest.raises(ClientError, match="InvalidRequestException.*cannot become independent"):
        standby.away.client().stop_replication_to_replica(SecretId="db")
    kms.enable_key(KeyId=key)
    wait_for_read(standby.away, "db", None)
    kms.delete_alias(AliasName="alias/prod")
    wait_for_read(standby.away, "db", "DecryptionFailure")
    assert "no alias" in wait_for_finding(standby.home, "standby-key-unmatched")["text"]
    standby.region_command(standby.away, "promote", "--from", HOME, "--accept-data-loss")
    assert secret_value(standby.away, "db") == "1"


@LONG
def test_versions_under_different_keys_wait(standby: Regions) -> None:
    home = standby.home.client()
    for node in standby.nodes:
        create_key(node, "alias/prod")
    old = home.create_secret(Name="db", SecretString="1", KmsKeyId="alias/prod")["VersionId"]
    home.update_secret_version_stage(SecretId="db", VersionStage="kept", MoveToVersionId=old)
    for value in "23":
        home.put_secret_value(SecretId="db", SecretString=value)
    home.update_secret(SecretId="db", KmsKeyId="alias/aws/secretsmanager")
    standby.region_command(standby.home, "standby", "add", AWAY)
    assert "labelled versions" in wait_for_finding(standby.home, "standby-key-unmatched")["text"]
    assert secret_value(standby.away, "db") is None
    home.update_secret_version_stage(SecretId="db", VersionStage="kept", RemoveFromVersionId=old)
    wait_for_value(standby.away, "db", "3")


@LONG
def test_keys_that_differ_are_reported(standby: Regions) -> None:
    for node in standby.nodes:
        create_key(node, "alias/counterpart", Policy=key_policy(node, node.region))
        create_key(node, "alias/copied", Policy=key_policy(node, HOME))
        create_key(node, "alias/granted")
    create_key(standby.home, "alias/other", Policy=key_policy(standby.home, HOME))
    create_key(standby.away, "alias/other")
    away_kms = standby.away.client(service="kms")
    granted = away_kms.describe_key(KeyId="alias/granted")["KeyMetadata"]["KeyId"]
    user = create_user(standby, "app", ALLOW_ALL)
    away_kms.create_grant(KeyId=granted, GranteePrincipal=user["Arn"], Operations=["Decrypt"])

    warnings = standby.region_json(standby.home, "standby", "add", AWAY)["warnings"]
    assert [warning.split()[3] for warning in warnings] == ["alias/copied", "alias/granted", "alias/other"]
    assert "treats" in warnings[0] and "different grants" in warnings[1] and "different policy" in warnings[2]

    code = "standby-key-policy-differs"
    subject = f"arn:aws:kms:{AWAY}:{user['Arn'].split(':')[4]}:alias/other"
    run_aws_advice(standby, standby.home, wait_for_finding(standby.home, code, subject))
    wait_for(lambda: len(findings_with_code(standby.home, code)) == 2, ARRIVES_SECONDS, "the finding to end", every=0.5)


@LONG
def test_a_parameter_must_be_readable_in_both_regions(standby: Regions) -> None:
    home = standby.home.client(service="ssm")
    away = standby.away
    deny = {"Effect": "Deny", "Action": "*", "Resource": f"arn:aws:ssm:{HOME}:*:parameter/app/denied*"}
    user = create_user(standby, "app", ALLOW_ALL, deny)
    local = create_user(standby, "local", {**ALLOW_ALL, "Resource": f"arn:aws:ssm:{AWAY}:*:*"})
    cursor = call(away, user, "WatchSecrets", ParameterPaths=["/app/"], WaitSeconds=0)["Cursor"]
    standby.region_command(standby.home, "standby", "add", AWAY)
    root = away.client(service="ssm")
    root.put_parameter(Name="/app/own", Value="1", Type="String")
    for name in ("/app/denied", "/app/denied-gone", "/app/open"):
        home.put_parameter(Name=name, Value="1", Type="String")
    wait_for(lambda: not error_code(root.get_parameter, Name="/app/open"), ARRIVES_SECONDS, "the replicas")
    home.delete_parameter(Name="/app/denied-gone")
    wait_for(lambda: error_code(root.get_parameter, Name="/app/denied-gone"), ARRIVES_SECONDS, "the deletion")

    ssm = client_with_credentials(away, user, "ssm")
    assert error_code(ssm.get_parameter, Name="/app/open") is None
    for operation, members in (
        (ssm.get_parameter, {"Name": "/app/denied"}),
        (ssm.get_parameters, {"Names": ["/app/denied"]}),
        (ssm.get_parameter_history, {"Name": "/app/denied"}),
        (ssm.list_tags_for_resource, {"ResourceType": "Parameter", "ResourceId": "/app/denied"}),
    ):
        assert error_code(operation, **members) == "AccessDeniedException"
    for caller, names in ((user, ["/app/open", "/app/own"]), (local, ["/app/own"])):
        listed = client_with_credentials(away, caller, "ssm").get_parameters_by_path(Path="/app")["Parameters"]
        assert sorted(parameter["Name"] for parameter in listed) == names
        found = call(away, caller, "SearchParameters", Text="app")["Parameters"]
        assert sorted(parameter["Name"] for parameter in found) == names
    changes = call(away, user, "WatchSecrets", ParameterPaths=["/app/"], Cursor=cursor, WaitSeconds=0)[
        "ParameterChanges"
    ]
    assert sorted(change["Name"] for change in changes) == ["/app/open", "/app/own"]
    assert explain(away, user["Arn"], "ssm:GetParameter", "/app/denied")["decision"] == "explicit_deny"


@LONG
def test_a_parameter_waits_for_the_key_with_the_same_alias(standby: Regions) -> None:
    key = create_key(standby.home, "alias/prod")
    standby.home.client(service="ssm").put_parameter(Name="/db", Value="1", Type="SecureString", KeyId=key)
    standby.region_command(standby.home, "standby", "add", AWAY)
    assert wait_for_finding(standby.home, "standby-key-missing")["subject"].endswith(":alias/prod")
    read = standby.away.client(service="ssm").get_parameter
    assert error_code(read, Name="/db") == "ParameterNotFound"
    create_key(standby.away, "alias/prod")
    wait_for(lambda: not error_code(read, Name="/db", WithDecryption=True), ARRIVES_SECONDS, "the replica")


@LONG
def test_replicas_follow_an_alias_that_moves_in_the_standby(standby: Regions) -> None:
    away = standby.away
    create_key(standby.home, "alias/prod")
    old_key = create_key(away, "alias/prod")
    standby.home.client().create_secret(Name="db", SecretString="1", KmsKeyId="alias/prod")
    for value in "12":
        standby.home.client(service="ssm").put_parameter(
            Name="/db", Value=value, Type="SecureString", KeyId="alias/prod", Overwrite=True
        )
    standby.region_command(standby.home, "standby", "add", AWAY)
    wait_for_value(away, "db", "1")
    wait_for_decryption(away, "/db:1", None)

    kms = away.client(service="kms")
    kms.update_alias(AliasName="alias/prod", TargetKeyId=create_key(away))
    kms.disable_key(KeyId=old_key)
    wait_for_read(away, "db", None)
    wait_for_decryption(away, "/db:1", None)
    history = away.client(service="ssm").get_parameter_history(Name="/db", WithDecryption=True)["Parameters"]
    assert [version["Value"] for version in history] == ["1", "2"]

    # The values' key stays enabled, but no longer has the alias.
    kms.update_alias(AliasName="alias/prod", TargetKeyId=old_key)
    wait_for_read(away, "db", "DecryptionFailure")
    wait_for_decryption(away, "/db", "InvalidKeyId")


@LONG
def test_parameter_versions_are_withheld_with_the_primarys_key(standby: Regions) -> None:
    away = standby.away
    keys = {}
    for alias in ("alias/old", "alias/new"):
        keys[alias] = create_key(standby.home, alias)
        create_key(away, alias)
        standby.home.client(service="ssm").put_parameter(
            Name="/app/db", Value=alias, Type="SecureString", KeyId=alias, Overwrite=True
        )
    standby.region_command(standby.home, "standby", "add", AWAY)
    wait_for_decryption(away, "/app/db:1", None)
    kms = standby.home.client(service="kms")
    ssm = away.client(service="ssm")

    kms.disable_key(KeyId=keys["alias/old"])
    wait_for_decryption(away, "/app/db:1", "InvalidKeyId")
    assert error_code(ssm.get_parameter_history, Name="/app/db", WithDecryption=True) == "InvalidKeyId"
    assert error_code(ssm.get_parameter, Name="/app/db", WithDecryption=True) is None
    kms.enable_key(KeyId=keys["alias/old"])
    wait_for_decryption(away, "/app/db:1", None)

    kms.schedule_key_deletion(KeyId=keys["alias/new"])
    kms.delete_alias(AliasName="alias/new")
    wait_for_decryption(away, "/app/db", "InvalidKeyId")
    assert error_code(ssm.get_parameters_by_path, Path="/app", WithDecryption=True) == "InvalidKeyId"
    assert error_code(ssm.get_parameter, Name="/app/db") is None
    wait_for_finding(standby.home, "standby-replica-failed")
    account = away.client(service="sts").get_caller_identity()["Account"]
    detached = conclave("region", "standby", "detach", "/app/db", "--account", account, "--data-dir", away.data)
    assert detached.returncode != 0 and "does not match" in detached.stderr
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    assert ssm.get_parameter(Name="/app/db", WithDecryption=True)["Parameter"]["Value"] == "alias/new"


@LONG
def test_a_second_standby_matches_keys_after_a_promotion(tmp_path: Path) -> None:
    regions = Regions(tmp_path, (HOME, AWAY, THIRD))
    try:
        home, away, third = regions.nodes
        for node in (away, third):
            share_accounts(regions, node)
            regions.region_command(home, "standby", "add", node.region)
        create_key(home, "alias/prod")
        key = create_key(away, "alias/prod")
        home.client().create_secret(Name="db", SecretString="1", KmsKeyId="alias/prod")
        wait_for_value(away, "db", "1")
        home.kill()
        regions.region_command(away, "promote", "--from", HOME, "--accept-data-loss")

        wait_for_finding(away, "standby-key-missing")
        assert secret_value(third, "db") is None
        create_key(third, "alias/prod")
        wait_for_value(third, "db", "1")
        assert third.client().describe_secret(SecretId="db")["KmsKeyId"] == "alias/prod"
        away.client(service="kms").disable_key(KeyId=key)
        wait_for_read(third, "db", "DecryptionFailure")
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()
