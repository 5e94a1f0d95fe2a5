"""Whoever the primary's KMS key refuses is refused in the standby, on every way to read."""

from __future__ import annotations

import base64
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.explain import READ
from support.findings import wait_for_finding
from support.identities import client_with_credentials
from support.marks import LONG
from support.node import Node, new_name
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby import wait_for_value
from support.standby_access import (
    ALLOW_ALL,
    create_key,
    create_user,
    error_code,
    policy,
    wait_for_decryption,
    wait_for_read,
)
from support.switch_over import save_snapshot, switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")

DENIED = "AccessDeniedException"
ALLOW_KMS = {"Effect": "Allow", "Action": "kms:*", "Resource": "*"}
DENY_USE = {"Effect": "Deny", "Action": ["kms:Decrypt", "kms:ReEncryptFrom"], "Resource": "*"}
ALLOW_ACCOUNT = {**ALLOW_KMS, "Principal": {"AWS": "arn:aws:iam::123456789012:root"}}


def store(regions: Regions, name: str, alias: str) -> None:
    """Writes two versions of a secret and of a parameter, and waits for their replicas."""
    secrets, ssm = regions.home.client(), regions.home.client(service="ssm")
    secrets.create_secret(Name=name, KmsKeyId=alias)
    for value in "12":
        secrets.put_secret_value(SecretId=name, SecretString=value, ClientRequestToken=value * 32)
        ssm.put_parameter(Name=f"/{name}/p", Value=value, Type="SecureString", KeyId=alias, Overwrite=True)
    wait_for_read(regions.away, name, None)
    wait_for_value(regions.away, name, "2")
    for version in "12":
        wait_for_decryption(regions.away, f"/{name}/p:{version}", None)


def set_up(regions: Regions) -> list[str]:
    """Stores `db` under alias/prod, and returns that key of each region."""
    keys = [create_key(node, "alias/prod") for node in regions.nodes]
    anyone = {**ALLOW_KMS, "Action": "kms:ReEncryptTo", "Principal": {"AWS": "*"}}
    for node in regions.nodes:
        create_key(node, "alias/other", Policy=policy(ALLOW_ACCOUNT, anyone))
    regions.region_command(regions.home, "standby", "add", AWAY)
    store(regions, "db", "alias/prod")
    return keys


def reads(node: Node, user: dict, name: str = "db") -> dict[str, bool]:
    """Returns whether each way to read the secret and the parameter succeeds."""
    secrets, ssm, kms = (client_with_credentials(node, user, service) for service in ("secretsmanager", "ssm", "kms"))
    path, plain = f"/{name}/p", {"WithDecryption": True}
    stored = ssm.get_parameter(Name=path)["Parameter"]
    blob, context = base64.b64decode(stored["Value"]), {"PARAMETER_ARN": stored["ARN"]}
    by_name = [{"Key": "name", "Values": [name]}]
    errors = {
        "secret": error_code(secrets.get_secret_value, SecretId=name),
        "label": error_code(secrets.get_secret_value, SecretId=name, VersionStage="AWSPREVIOUS"),
        "version": error_code(secrets.get_secret_value, SecretId=name, VersionId="1" * 32),
        "batch": not secrets.batch_get_secret_value(SecretIdList=[name])["SecretValues"],
        "filter": not secrets.batch_get_secret_value(Filters=by_name)["SecretValues"],
        "reference": error_code(ssm.get_parameter, Name=f"/aws/reference/secretsmanager/{name}", **plain),
        "parameter": error_code(ssm.get_parameter, Name=path, **plain),
        "parameter version": error_code(ssm.get_parameter, Name=f"{path}:1", **plain),
        "parameters": error_code(ssm.get_parameters, Names=[path], **plain),
        "path": error_code(ssm.get_parameters_by_path, Path=f"/{name}", **plain),
        "history": error_code(ssm.get_parameter_history, Name=path, **plain),
        "decrypt": error_code(kms.decrypt, CiphertextBlob=blob, EncryptionContext=context),
        "re-encrypt": error_code(
            kms.re_encrypt, CiphertextBlob=blob, SourceEncryptionContext=context, DestinationKeyId="alias/other"
        ),
    }
    return {way: not error for way, error in errors.items()}


def outcomes(node: Node, user: dict, name: str = "db") -> set[bool]:
    return set(reads(node, user, name).values())


def flush(primary: Node, replica: Node) -> None:
    """Waits for a new value, which no earlier change of a key may arrive after."""
    name = new_name()
    primary.client().create_secret(Name=name, SecretString="1")
    wait_for_value(replica, name, "1")


def assert_agreement(regions: Regions, user: dict, *expected: bool) -> None:
    flush(regions.home, regions.away)
    in_primary = reads(regions.home, user)
    assert set(in_primary.values()) == set(expected)
    assert reads(regions.away, user) == in_primary
    if expected == (False,):
        assert error_code(client_with_credentials(regions.away, user).stop_replication_to_replica, SecretId="db")


def set_policy(node: Node, key: str, *statements: dict) -> None:
    node.client(service="kms").put_key_policy(KeyId=key, Policy=policy(ALLOW_ACCOUNT, *statements))


def deny(user: dict) -> dict:
    return {**DENY_USE, "Principal": {"AWS": user["Arn"]}}


def test_the_policy_of_the_primarys_key_holds_on_every_read_path(standby: Regions) -> None:
    home = standby.home
    key, _ = set_up(standby)
    user = create_user(standby, "app", ALLOW_ALL, ALLOW_KMS)
    root = {"AccessKeyId": home.access_key_id, "SecretAccessKey": home.secret_access_key}
    assert_agreement(standby, user, True)
    set_policy(home, key, deny({"Arn": "*"}))
    for caller in (user, root):
        assert_agreement(standby, caller, False)


@LONG
def test_everything_that_decides_about_the_primarys_key_holds(standby: Regions) -> None:
    home, away = standby.nodes
    key, standby_key = set_up(standby)
    kms = home.client(service="kms")

    by_tag = {"Condition": {"StringEquals": {"aws:ResourceTag/class": "secret"}}}
    user = create_user(standby, "app", ALLOW_ALL, ALLOW_KMS, {**DENY_USE, **by_tag})
    kms.tag_resource(KeyId=key, Tags=[{"TagKey": "class", "TagValue": "secret"}])
    assert_agreement(standby, user, False)
    kms.untag_resource(KeyId=key, TagKeys=["class"])
    assert_agreement(standby, user, True)

    references = {"Effect": "Deny", "Action": "ssm:*", "Resource": f"arn:aws:ssm:{HOME}:*:parameter/aws/reference/*"}
    assert_agreement(standby, create_user(standby, "direct", ALLOW_ALL, ALLOW_KMS, references), True, False)

    local = create_user(standby, "local", ALLOW_ALL, {**ALLOW_KMS, "Resource": f"arn:aws:kms:{AWAY}:*:*"})
    assert_agreement(standby, local, False)
    with pytest.raises(ClientError, match=f"kms:{HOME}:123456789012:key/{key}"):
        client_with_credentials(away, local, "ssm").get_parameter(Name="/db/p", WithDecryption=True)
    via = {"StringEquals": {"kms:ViaService": f"ssm.{HOME}.amazonaws.com"}}
    set_policy(home, key, {**deny(local), "Effect": "Allow", "Condition": via})
    assert_agreement(standby, local, True, False)
    set_policy(home, key)

    grant = {"KeyId": key, "GranteePrincipal": local["Arn"], "Operations": ["Decrypt", "ReEncryptFrom"]}
    one_parameter = {"EncryptionContextEquals": {"PARAMETER_ARN": f"arn:aws:ssm:{HOME}:123456789012:parameter/db/p"}}
    for members, expected in (
        ({}, [True]),
        ({"Operations": ["Decrypt"]}, [True, False]),
        ({"Constraints": one_parameter}, [True, False]),
    ):
        grant_id = kms.create_grant(**{**grant, **members})["GrantId"]
        assert_agreement(standby, local, *expected)
        kms.revoke_grant(KeyId=key, GrantId=grant_id)
        assert_agreement(standby, local, False)

    # One key of the standby stands for two of the primary, and each decides only about its own values.
    create_key(home, "alias/open")
    away.client(service="kms").create_alias(AliasName="alias/open", TargetKeyId=standby_key)
    store(standby, "open", "alias/open")
    set_policy(home, key, deny(user))
    assert_agreement(standby, user, False)
    assert outcomes(away, user, "open") == {True}
    set_policy(home, key)
    kms.disable_key(KeyId=key)
    assert_agreement(standby, user, False)
    assert outcomes(away, user, "open") == {True}


@LONG
def test_moving_an_alias_opens_no_value_of_its_former_key(standby: Regions) -> None:
    home, away = standby.nodes
    key, _ = set_up(standby)
    user = create_user(standby, "app", ALLOW_ALL, ALLOW_KMS)
    set_policy(home, key, deny(user))
    flush(home, away)
    home.client(service="kms").update_alias(AliasName="alias/prod", TargetKeyId=create_key(home))
    read = client_with_credentials(away, user).get_secret_value

    def is_withheld() -> bool:
        code = error_code(read, SecretId="db")
        assert code
        return code == "DecryptionFailure"

    wait_for(is_withheld, ARRIVES_SECONDS, "the redelivery", every=0.01)
    store(standby, "new", "alias/prod")
    wait_for(lambda: outcomes(away, user, "new") == {True}, ARRIVES_SECONDS, "the former key to stop deciding")
    assert_agreement(standby, user, False)


@LONG
def test_the_current_primarys_key_decides_through_changes_of_role(standby: Regions, tmp_path: Path) -> None:
    home, away = standby.nodes
    home_key, away_key = set_up(standby)
    user, other = (create_user(standby, name, ALLOW_ALL, ALLOW_KMS) for name in ("app", "other"))

    snapshot = save_snapshot(away, tmp_path / "snapshot")
    set_policy(home, home_key, deny(user))
    flush(home, away)
    standby.restore(away, snapshot)
    standby.region_command(away, "resume", HOME)
    assert_agreement(standby, user, False)
    wait_for_finding(home, "standby-key-policy-differs")
    assert "has a different policy" in switch_over(home, away, "--dry-run").stdout

    set_policy(home, home_key, deny(create_user(standby, "third", ALLOW_ALL)))
    set_policy(away, away_key, deny(user))
    done = switch_over(home, away)
    assert done.returncode == 0 and "has a different policy" in done.stdout, done.stderr
    standby.cut()
    assert (outcomes(home, user), outcomes(home, other)) == ({False}, {True})

    standby.region_command(home, "promote", "--from", AWAY, "--accept-data-loss")
    assert outcomes(home, user) == {True}
    set_policy(home, home_key, deny(other))
    set_policy(away, away_key)
    standby.heal()
    wait_for_finding(away, "region-rejoin-needed")
    standby.wait_until_delivered(home)
    standby.region_command(away, "rejoin", HOME, "--accept-data-loss")
    assert_agreement(standby, other, False)
    assert_agreement(standby, user, True)


@LONG
def test_converting_a_rules_replica_gives_its_caller_no_value(standby: Regions) -> None:
    home, away = standby.nodes
    key, _ = set_up(standby)
    replicate = {**ALLOW_ALL, "Action": "secretsmanager:ReplicateSecretToRegions"}
    never = {"Effect": "Deny", "Action": READ, "Resource": "*"}
    in_primary = {**never, "Resource": f"arn:aws:secretsmanager:{HOME}:*:*"}
    by_label = {"Condition": {"StringEquals": {"secretsmanager:VersionStage": "AWSPREVIOUS"}}}
    in_standby = {"Effect": "Allow", "Resource": f"arn:aws:secretsmanager:{AWAY}:*:*"}
    with_mfa = {"Bool": {"aws:MultiFactorAuthPresent": "true"}}
    cases = {
        "denied": (DENIED, [ALLOW_ALL, in_primary]),
        "denied-a-label": (DENIED, [ALLOW_ALL, {**in_primary, **by_label}]),
        "reads-standby": (DENIED, [replicate, {**in_standby, "Action": READ}]),
        "detaches": (DENIED, [replicate, {**in_standby, "Action": "secretsmanager:StopReplicationToReplica"}]),
        "reads-with-mfa": (DENIED, [replicate, {**in_standby, "Action": READ, "Condition": with_mfa}]),
        "replicates-only": (None, [replicate]),
        "never-reads": (None, [ALLOW_ALL, never]),
        "reader": (None, [ALLOW_ALL]),
    }
    target = [{"Region": AWAY, "KmsKeyId": "alias/prod"}]
    iam = home.client(service="iam")
    trust = policy({"Effect": "Allow", "Principal": ALLOW_ACCOUNT["Principal"], "Action": "sts:AssumeRole"})
    role = iam.create_role(RoleName="denied", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="denied", PolicyName="own", PolicyDocument=policy(ALLOW_ALL, ALLOW_KMS, in_primary))
    sts = client_with_credentials(home, create_user(standby, "holder", {**ALLOW_ALL, "Action": "sts:*"}), "sts")
    narrowed = sts.assume_role(RoleArn=role, RoleSessionName="narrowed", Policy=policy(replicate, ALLOW_KMS, never))
    convert = client_with_credentials(home, narrowed["Credentials"]).replicate_secret_to_regions
    assert error_code(convert, SecretId="db", AddReplicaRegions=target) == DENIED

    for name, (expected, statements) in cases.items():
        home.client().remove_regions_from_replication(SecretId="db", RemoveReplicaRegions=[AWAY])
        user = create_user(standby, name, ALLOW_KMS, *statements)
        convert = client_with_credentials(home, user).replicate_secret_to_regions
        assert error_code(convert, SecretId="db", AddReplicaRegions=target) == expected, name

    # As in AWS, only its own key decides about an ordinary replica.
    set_policy(home, key, deny(user))
    flush(home, away)
    found = reads(away, user)
    assert found["secret"] and not found["parameter"]
