"""Neither KMS nor detaching a replica gives a caller in the standby a value that the primary refuses."""

from __future__ import annotations

import base64

import pytest

from support.explain import READ, explain
from support.identities import client_with_credentials
from support.marks import LONG
from support.node import Node
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby_access import (
    ALLOW_ALL,
    create_key,
    create_user,
    error_code,
    policy,
    wait_for_decryption,
    wait_for_read,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

DENIED = "AccessDeniedException"
WITHHELD = "KMSInvalidStateException"
ALLOW_KMS = {"Effect": "Allow", "Action": "kms:*", "Resource": "*"}


def fetch_ciphertext(node: Node, name: str) -> tuple[bytes, dict]:
    parameter = node.client(service="ssm").get_parameter(Name=name)["Parameter"]
    return base64.b64decode(parameter["Value"]), {"PARAMETER_ARN": parameter["ARN"]}


def kms_errors(node: Node, user: dict, *ciphertexts: tuple[bytes, dict]) -> set[str | None]:
    """Makes every KMS call that takes a ciphertext, with and without naming the key."""
    kms = client_with_credentials(node, user, "kms")
    errors = set()
    for blob, context in ciphertexts:
        decrypt = {"CiphertextBlob": blob, "EncryptionContext": context}
        re_encrypt = {"CiphertextBlob": blob, "SourceEncryptionContext": context, "DestinationKeyId": "alias/other"}
        errors |= {
            error_code(kms.decrypt, **decrypt),
            error_code(kms.decrypt, **decrypt, KeyId="alias/prod"),
            error_code(kms.re_encrypt, **re_encrypt),
            error_code(kms.re_encrypt, **re_encrypt, SourceKeyId="alias/prod"),
        }
    return errors


def test_kms_refuses_a_replicas_ciphertext_as_the_primary_does(standby: Regions) -> None:
    home, away = standby.home, standby.away
    key, _ = (create_key(node, "alias/prod") for node in standby.nodes)
    for node in standby.nodes:
        create_key(node, "alias/other")
    standby.region_command(home, "standby", "add", AWAY)
    ssm = home.client(service="ssm")
    secure = {"Value": "1", "Type": "SecureString", "KeyId": "alias/prod"}
    names = ["/current", "/overwritten", "/recreated", "/deleted", "/taken"]
    for name in names:
        ssm.put_parameter(Name=name, **secure)
        wait_for_decryption(away, name, None)
    originals, copies = ([fetch_ciphertext(node, name) for name in names] for node in (home, away))
    ssm.put_parameter(Name="/overwritten", Value="2", Overwrite=True)
    for name in names[2:]:
        ssm.delete_parameter(Name=name)
        wait_for_decryption(away, name, "ParameterNotFound")
    ssm.put_parameter(Name="/recreated", Value="2", Type="String")
    wait_for_decryption(away, "/recreated", None)
    away.client(service="ssm").put_parameter(Name="/taken", **secure)
    local = [
        fetch_ciphertext(away, "/taken"),
        (away.client(service="kms").encrypt(KeyId="alias/prod", Plaintext=b"1")["CiphertextBlob"], {}),
    ]

    def decision(user: dict) -> str:
        context = f"kms:EncryptionContext:PARAMETER_ARN={copies[0][1]['PARAMETER_ARN']}"
        return explain(away, user["Arn"], "kms:Decrypt", "alias/prod", "--context", context)["decision"]

    denies = {
        "by-key": {"Resource": f"arn:aws:kms:*:*:key/{key}"},
        "by-region": {"Condition": {"StringEquals": {"aws:RequestedRegion": HOME}}},
        "by-context": {"Condition": {"StringLike": {"kms:EncryptionContext:PARAMETER_ARN": f"arn:aws:ssm:{HOME}:*"}}},
    }
    for name, deny in denies.items():
        denied = create_user(standby, name, ALLOW_KMS, {**ALLOW_KMS, "Effect": "Deny", **deny})
        assert kms_errors(away, denied, *copies) == kms_errors(home, denied, *originals) == {DENIED}, name
        assert kms_errors(away, denied, *local) == {None}
        assert decision(denied) == "explicit_deny"

    user = create_user(standby, "allowed", ALLOW_KMS)
    kms = home.client(service="kms")
    for revoke in (kms.disable_key, kms.schedule_key_deletion):
        kms.enable_key(KeyId=key)
        wait_for(lambda: kms_errors(away, user, *copies) == {None}, ARRIVES_SECONDS, "the enabled key", every=0.5)
        assert decision(user) == "allowed"
        revoke(KeyId=key)
        for name in names[:2]:
            wait_for_decryption(away, name, "InvalidKeyId")
        assert kms_errors(away, user, *copies, fetch_ciphertext(away, "/current")) == {WITHHELD}
        assert kms_errors(away, user, *local) == {None}
        assert decision(user) == "implicit_deny"

    home.kill()
    standby.region_command(away, "promote", "--from", HOME, "--accept-data-loss")
    assert kms_errors(away, denied, *copies) == {None}


@LONG
@pytest.mark.parametrize("change", ["primary-alias-moves", "both-aliases-move", "alias-deleted", "rule-removed"])
def test_kept_ciphertext_stays_bound_to_the_primarys_key(standby: Regions, change: str) -> None:
    home, away = standby.home, standby.away
    key, _ = (create_key(node, "alias/prod") for node in standby.nodes)
    standby.region_command(home, "standby", "add", AWAY)
    ssm, kms = home.client(service="ssm"), home.client(service="kms")
    ssm.put_parameter(Name="/db", Value="1", Type="SecureString", KeyId="alias/prod")
    wait_for_decryption(away, "/db", None)
    blob, context = fetch_ciphertext(away, "/db")

    if change == "rule-removed":
        standby.region_command(home, "standby", "remove", AWAY)
        wait_for(lambda: HOME not in standby.region_command(away, "standby", "list"), ARRIVES_SECONDS, "the removal")
    elif change == "alias-deleted":
        kms.delete_alias(AliasName="alias/prod")
    else:
        for node in standby.nodes if change == "both-aliases-move" else [home]:
            node.client(service="kms").update_alias(AliasName="alias/prod", TargetKeyId=create_key(node))
    ssm.delete_parameter(Name="/db")
    wait_for_decryption(away, "/db", "ParameterNotFound")

    def decrypt(user: dict) -> str | None:
        client = client_with_credentials(away, user, "kms")
        return error_code(client.decrypt, CiphertextBlob=blob, EncryptionContext=context)

    deny = {**ALLOW_KMS, "Effect": "Deny", "Resource": f"arn:aws:kms:*:*:key/{key}"}
    assert decrypt(create_user(standby, "denied", ALLOW_KMS, deny)) == DENIED
    user = create_user(standby, "allowed", ALLOW_KMS)
    assert decrypt(user) is None
    kms.disable_key(KeyId=key)
    wait_for(lambda: decrypt(user) == WITHHELD, ARRIVES_SECONDS, "the disabled key", every=0.5)


@LONG
def test_detaching_a_rules_replica_needs_the_right_to_read_every_version(standby: Regions) -> None:
    home, away = standby.home, standby.away
    sm = home.client()
    first = sm.create_secret(Name="db", SecretString="1")
    deny = {"Effect": "Deny", "Action": READ, "Resource": first["ARN"]}
    detach = "secretsmanager:StopReplicationToReplica"
    by_label = {"StringEquals": {"secretsmanager:VersionStage": "AWSPREVIOUS"}}
    by_id = {"StringEquals": {"secretsmanager:VersionId": first["VersionId"]}}
    statements = {
        "by-secret": [ALLOW_ALL],
        "by-identity": [ALLOW_ALL, deny],
        "by-label": [ALLOW_ALL, {**deny, "Condition": by_label}],
        "by-id": [ALLOW_ALL, {**deny, "Condition": by_id}],
        "standby-only": [{**ALLOW_ALL, "Action": detach}, {**ALLOW_ALL, "Resource": first["ARN"].replace(HOME, AWAY)}],
    }
    users = {name: create_user(standby, name, *own) for name, own in statements.items()}
    own_policy = policy({**deny, "Principal": {"AWS": users["by-secret"]["Arn"]}})
    sm.put_resource_policy(SecretId="db", ResourcePolicy=own_policy)
    standby.region_command(home, "standby", "add", AWAY)
    wait_for_read(away, "db", None)
    sm.put_secret_value(SecretId="db", SecretString="2")
    read = away.client().get_secret_value
    wait_for(lambda: read(SecretId="db")["SecretString"] == "2", ARRIVES_SECONDS, "the second version")

    for name, user in users.items():
        client = client_with_credentials(away, user)
        assert error_code(client.stop_replication_to_replica, SecretId="db") == DENIED, name
    assert explain(away, users["by-secret"]["Arn"], detach, "db")["decision"] == "explicit_deny"
    client_with_credentials(away, create_user(standby, "reader", ALLOW_ALL)).stop_replication_to_replica(SecretId="db")

    # A replica that was requested through AWS's API keeps AWS's rules.
    away.client().create_secret(Name="requested", SecretString="1", AddReplicaRegions=[{"Region": HOME}])
    wait_for_read(home, "requested", None)
    client_with_credentials(home, users["standby-only"]).stop_replication_to_replica(SecretId="requested")
