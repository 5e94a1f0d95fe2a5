"""A Deny on the primary's KMS key also holds in the standby."""

from __future__ import annotations

import json
from functools import partial
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.explain import READ, explain
from support.findings import findings_with_code, wait_for_finding
from support.identities import client_with_credentials
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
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


@LONG
def test_a_deny_that_misses_the_standbys_key_is_reported(standby: Regions) -> None:
    keys = [create_key(node, "alias/prod") for node in standby.nodes]
    assert standby.region_json(standby.home, "standby", "add", AWAY)["warnings"] == []
    deny = {"Effect": "Deny", "Action": "kms:Decrypt", "Resource": "*"}
    one_key = {**deny, "Resource": f"arn:aws:kms:*:*:key/{keys[0]}"}
    both_keys = {**deny, "Resource": [f"arn:aws:kms:*:*:key/{key}" for key in keys]}
    context = {"StringLike": {"kms:EncryptionContext:SecretARN": f"arn:aws:secretsmanager:{HOME}:*"}}
    statements = {
        "both": both_keys,
        "by-alias": {**deny, "Condition": {"ForAnyValue:StringEquals": {"kms:ResourceAliases": "alias/prod"}}},
        "context": {**deny, "Condition": context},
        "one": one_key,
        "region": {**deny, "Resource": f"arn:aws:kms:{HOME}:*:key/*"},
    }
    for name, statement in statements.items():
        create_user(standby, name, statement)

    def wait_for_users(*names: str) -> None:
        def users() -> list[str]:
            findings = findings_with_code(standby.home, "standby-deny-differs")
            return sorted(finding["subject"].split("/")[1].split(",")[0] for finding in findings)

        wait_for(lambda: users() == list(names), ARRIVES_SECONDS, f"findings for {names}", every=0.5)

    wait_for_users("context", "one", "region")
    iam = standby.home.client(service="iam")
    iam.put_user_policy(UserName="one", PolicyName="own", PolicyDocument=policy(both_keys))
    iam.delete_user_policy(UserName="region", PolicyName="own")
    standby.home.client(service="kms").tag_resource(KeyId=keys[0], Tags=[{"TagKey": "class", "TagValue": "secret"}])
    wait_for_users("context")
    assert "different tags" in wait_for_finding(standby.home, "standby-key-policy-differs")["text"]


def test_a_deny_on_the_primarys_key_holds_until_a_promotion(standby: Regions) -> None:
    home, away = standby.home, standby.away
    key = create_key(home, "alias/prod")
    create_key(away, "alias/prod")
    deny = {"Effect": "Deny", "Action": "kms:Decrypt", "Resource": "*"}
    via = [f"{service}.{HOME}.amazonaws.com" for service in ("secretsmanager", "ssm")]
    denies = {
        "by-key": [{**deny, "Resource": f"arn:aws:kms:*:*:key/{key}"}],
        "by-region": [{**deny, "Condition": {"StringEquals": {"aws:RequestedRegion": HOME}}}],
        "by-service": [{**deny, "Condition": {"StringEquals": {"kms:ViaService": via}}}],
        "by-context": [
            {**deny, "Condition": {"StringLike": {f"kms:EncryptionContext:{name}": f"arn:aws:*:{HOME}:*"}}}
            for name in ("SecretARN", "PARAMETER_ARN")
        ],
        "allowed": [{**deny, "Resource": f"arn:aws:kms:*:*:key/{create_key(home)}"}],
    }
    users = {
        name: create_user(standby, name, ALLOW_ALL, {**deny, "Effect": "Allow"}, *statements)
        for name, statements in denies.items()
    }
    cursor = call(away, users["allowed"], "WatchSecrets", Prefixes=[""], WaitSeconds=0)["Cursor"]
    denied_cursor = call(away, users["by-key"], "WatchSecrets", Prefixes=[""], WaitSeconds=0)["Cursor"]
    standby.region_command(home, "standby", "add", AWAY)
    home.client().create_secret(Name="db", SecretString="1", KmsKeyId="alias/prod")
    home.client(service="ssm").put_parameter(Name="/app/db", Value="1", Type="SecureString", KeyId="alias/prod")
    wait_for_read(away, "db", None)
    wait_for_decryption(away, "/app/db", None)

    def errors(node: Node, name: str) -> set[str | None]:
        ssm = client_with_credentials(node, users[name], "ssm")
        return {
            error_code(client_with_credentials(node, users[name]).get_secret_value, SecretId="db"),
            error_code(ssm.get_parameter, Name="/app/db", WithDecryption=True),
            error_code(ssm.get_parameter_history, Name="/app/db", WithDecryption=True),
            error_code(ssm.get_parameters_by_path, Path="/app", WithDecryption=True),
        }

    wait_for(lambda: errors(away, "allowed") == {None}, ARRIVES_SECONDS, "the primary to report its key")
    for name, user in users.items():
        assert errors(away, name) == errors(home, name) == {None if name == "allowed" else "AccessDeniedException"}
        for action, resource in ((READ, "db"), ("ssm:GetParameter", "/app/db")):
            answer = explain(away, user["Arn"], action, resource)
            assert answer["decision"] == explain(home, user["Arn"], action, resource)["decision"]
            assert (f"{HOME}:123456789012:key/{key}" in answer["reason"]) == (name != "allowed")
    access = json.loads(conclave("access", "who-can", "db", "--format", "json", "--data-dir", away.data).stdout)
    readers = json.dumps([entry for entry in access["principals"] if READ in json.dumps(entry)])
    assert [name for name in users if f"user/{name}" in readers] == ["allowed"]
    assert call(away, users["allowed"], "WatchSecrets", Prefixes=[""], Cursor=cursor, WaitSeconds=0)["Changes"]
    assert not call(away, users["by-key"], "WatchSecrets", Prefixes=[""], Cursor=denied_cursor, WaitSeconds=0)[
        "Changes"
    ]

    # The standby remembers the counterpart of a key that loses its alias.
    home.kill()
    away.client(service="kms").delete_alias(AliasName="alias/prod")
    assert errors(away, "allowed") == {None} and errors(away, "by-key") == {"AccessDeniedException"}

    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    assert errors(away, "by-key") == {None}


def create_denied_user(regions: Regions, name: str, **deny: Any) -> dict:
    """Creates a user who may read and decrypt everything, except for a Deny of kms:Decrypt with these members."""
    allow = {"Effect": "Allow", "Action": "kms:Decrypt", "Resource": "*"}
    return create_user(regions, name, ALLOW_ALL, allow, {**allow, "Effect": "Deny", **deny})


def read_errors(node: Node, user: dict, name: str) -> set[str | None]:
    """Reads the secret and the parameter with this name."""
    return {
        error_code(client_with_credentials(node, user).get_secret_value, SecretId=name),
        error_code(client_with_credentials(node, user, "ssm").get_parameter, Name=name, WithDecryption=True),
    }


def create_encrypted(regions: Regions, name: str) -> None:
    """Creates a secret and a parameter under alias/prod, and waits for their replicas."""
    regions.home.client().create_secret(Name=name, SecretString="1", KmsKeyId="alias/prod")
    regions.home.client(service="ssm").put_parameter(Name=name, Value="1", Type="SecureString", KeyId="alias/prod")
    wait_for_read(regions.away, name, None)
    wait_for_decryption(regions.away, name, None)


@LONG
def test_a_deny_on_the_primarys_key_prevents_detaching(standby: Regions) -> None:
    home, away = standby.home, standby.away
    key = create_key(home, "alias/prod")
    create_key(away, "alias/prod")
    denied = create_denied_user(standby, "denied", Resource=f"arn:aws:kms:*:*:key/{key}")
    allowed = create_denied_user(standby, "allowed", Resource=f"arn:aws:kms:*:*:key/{create_key(home)}")
    standby.region_command(home, "standby", "add", AWAY)
    create_encrypted(standby, "db")

    with pytest.raises(ClientError, match="AccessDeniedException.*Access to KMS is not allowed"):
        client_with_credentials(away, denied).stop_replication_to_replica(SecretId="db")
    assert read_errors(away, denied, "db") == {"AccessDeniedException"}
    client_with_credentials(away, allowed).stop_replication_to_replica(SecretId="db")
    assert away.client().describe_secret(SecretId="db").get("PrimaryRegion") != HOME


@LONG
def test_a_deny_on_an_alias_that_only_the_primary_has_holds_and_is_reported(standby: Regions) -> None:
    home, away = standby.home, standby.away
    key = create_key(home, "alias/prod")
    standby_key = create_key(away, "alias/prod")
    kms = home.client(service="kms")
    kms.create_alias(AliasName="alias/restricted", TargetKeyId=key)
    condition = {"ForAnyValue:StringEquals": {"kms:ResourceAliases": "alias/restricted"}}
    user = create_denied_user(standby, "app", Condition=condition)
    warnings = standby.region_json(home, "standby", "add", AWAY)["warnings"]
    assert any("alias/prod" in warning and "different aliases" in warning for warning in warnings)
    create_encrypted(standby, "db")
    assert read_errors(away, user, "db") == read_errors(home, user, "db") == {"AccessDeniedException"}

    code = "standby-key-policy-differs"
    assert "different aliases" in wait_for_finding(home, code)["text"]
    kms.delete_alias(AliasName="alias/restricted")
    wait_for(lambda: read_errors(away, user, "db") == {None}, ARRIVES_SECONDS, "the Deny to end")
    wait_for(lambda: not findings_with_code(home, code), ARRIVES_SECONDS, "the finding to end", every=0.5)

    away.client(service="kms").create_alias(AliasName="alias/extra", TargetKeyId=standby_key)
    assert "different aliases" in wait_for_finding(home, code)["text"]


@LONG
@pytest.mark.parametrize("service", ["secretsmanager", "ssm"])
def test_a_moved_alias_reaches_the_standby_before_new_values(standby: Regions, service: str) -> None:
    home, away = standby.home, standby.away
    for node in standby.nodes:
        create_key(node, "alias/prod")
    # Several moves, since the periodic comparison of keys may arrive first by chance.
    keys = [create_key(home) for _ in range(4)]
    users = [create_denied_user(standby, key, Resource=f"arn:aws:kms:*:*:key/{key}") for key in keys]
    standby.region_command(home, "standby", "add", AWAY)
    writer = home.client(service=service)

    for key, user in zip(keys, users, strict=True):
        name = f"db-{key[:8]}"
        root = away.client(service=service)
        reader = client_with_credentials(away, user, service)
        home.client(service="kms").update_alias(AliasName="alias/prod", TargetKeyId=key)
        if service == "ssm":
            writer.put_parameter(Name=name, Value="1", Type="SecureString", KeyId="alias/prod")
            operation, members = "get_parameter", {"Name": name, "WithDecryption": True}
        else:
            writer.create_secret(Name=name, SecretString="1", KmsKeyId="alias/prod")
            operation, members = "get_secret_value", {"SecretId": name}
        read_as_root = partial(error_code, getattr(root, operation), **members)
        wait_for(lambda read=read_as_root: read() is None, ARRIVES_SECONDS, "the replica", every=0.01)
        assert error_code(getattr(reader, operation), **members) == "AccessDeniedException"
