"""Secrets under KMS keys (behaviour section 5, kms-api.md section 10)."""

from __future__ import annotations

import base64
import json

import pytest

from support.admin import admin_json
from support.audit import AUDITED, assert_not_stored, records, wait_for_records
from support.explain import READ, explain
from support.functions import STEPS, Invocation, command, policy, raw_call, register
from support.identities import client_with_credentials
from support.keys import (
    NOT_ALLOWED,
    SHORT,
    allow_statement,
    delete_now,
    key_policy,
    make_key,
    new_account_root,
    outcome,
    user,
)
from support.marks import LONG
from support.node import ACCOUNT, REGION, Node, new_name, new_value
from support.operator import conclave
from support.operator import refusal as sentence
from support.refusals import refusal
from support.release import FIXTURES, unpack
from support.running import running_node
from support.snapshots import drill, restore_secret, schedule
from support.waiting import wait_for

pytestmark = pytest.mark.about("kms", "secrets")

DEFAULT = "DefaultEncryptionKey"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(
        tmp_path_factory.mktemp("keys"),
        options=(*AUDITED, *SHORT, "--snapshot-directory", str(tmp_path_factory.mktemp("snapshots"))),
    ) as node:
        yield node


@pytest.fixture
def kms(node):
    return node.client(service="kms")


@pytest.fixture
def key(node):
    return make_key(node)


@pytest.fixture
def secret(sm, name, value, key):
    return sm.create_secret(Name=name, SecretString=value, KmsKeyId=key)


def keys_of(sm, name):
    """Returns the KMS keys of all versions, oldest version first."""
    return [
        key
        for version in sm.list_secret_version_ids(SecretId=name, IncludeDeprecated=True)["Versions"]
        for key in version["KmsKeyIds"]
    ]


def test_disabled_key_blocks_all_access_to_the_value(node, sm, kms, key, name, value):
    alias = new_name("alias/")
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    for number, given in enumerate([key, key.split("/")[1], alias, key.split("key/")[0] + alias]):
        one = sm.create_secret(Name=f"{name}/{number}", SecretString=value, KmsKeyId=given)["Name"]
        kms.disable_key(KeyId=key)
        with refusal(
            "DecryptionFailure",
            containing=[f"can't decrypt the secret value: {key} is disabled. (Service: AWSKMS;", "DisabledException"],
        ):
            sm.get_secret_value(SecretId=one)
        assert {outcome(call, SecretId=one, SecretString="x") for call in (sm.put_secret_value, sm.update_secret)} == {
            "EncryptionFailure"
        }
        assert sm.batch_get_secret_value(SecretIdList=[one])["Errors"][0]["ErrorCode"] == "DecryptionFailure"
        ssm = node.client(service="ssm")
        parameter = {"Name": f"/aws/reference/secretsmanager/{one}", "WithDecryption": True}
        assert outcome(ssm.get_parameter, **parameter) == "DecryptionFailure"
        assert (sm.describe_secret(SecretId=one)["KmsKeyId"], keys_of(sm, one)) == (given, [key])
        kms.enable_key(KeyId=key)
        assert (
            sm.get_secret_value(SecretId=one)["SecretString"]
            == ssm.get_parameter(**parameter)["Parameter"]["Value"]
            == value
        )


def test_unusable_keys_are_rejected_for_a_secret(node, sm, kms, key, secret, name):
    disabled = make_key(node)
    pending = make_key(node)
    other = new_account_root(node)
    kms.disable_key(KeyId=disabled)
    kms.schedule_key_deletion(KeyId=pending)
    foreign = other.kms.create_key()["KeyMetadata"]["Arn"]
    ssm_key = kms.describe_key(KeyId="alias/aws/ssm")["KeyMetadata"]
    for given, code, words in [
        *(
            (given, "InvalidParameterException", "invalid KMS key")
            for given in ("alias/aws/ssm", ssm_key["KeyId"], ssm_key["Arn"])
        ),
        (
            "alias/none",
            "InvalidParameterException",
            f"invalid KMS key: Alias arn:aws:kms:{REGION}:{ACCOUNT}:alias/none is not found. (Service",
        ),
        (key.replace(REGION, "eu-north-1"), "InvalidParameterException", "Invalid arn eu-north-1"),
        (foreign.split("/")[1], "InvalidParameterException", "does not exist"),
        (disabled, "InvalidParameterException", "The operation failed because the specified KMS key is disabled."),
        (pending, "PreconditionNotMetException", "is pending deletion"),
        *(
            (foreign.split("key/")[0] + end, *NOT_ALLOWED)
            for end in (foreign.split(":")[-1], "alias/none", "alias/aws/secretsmanager")
        ),
    ]:
        with refusal(code, containing=[words]):
            sm.create_secret(Name=f"{name}/new", KmsKeyId=given)
        with refusal(code, containing=[words]):
            sm.update_secret(SecretId=name, KmsKeyId=given)
    assert sm.describe_secret(SecretId=name)["KmsKeyId"] == key


def test_caller_needs_key_permissions_via_secrets_manager(node, sm, name, value):
    ann = user(node, "secretsmanager:*")
    arn = sm.create_secret(Name=name, SecretString=value)["ARN"]
    wanted = {"kms:ViaService": f"secretsmanager.{REGION}.amazonaws.com", "kms:EncryptionContext:SecretARN": arn}
    key = make_key(node, allow_statement(ann.arn, "kms:Decrypt", "kms:Encrypt", Condition={"StringEquals": wanted}))
    sm.update_secret(SecretId=name, KmsKeyId=key)
    other = sm.create_secret(Name=new_name(), SecretString=value, KmsKeyId=key)["Name"]
    assert ann.sm.get_secret_value(SecretId=name)["SecretString"] == value
    with refusal(*NOT_ALLOWED):
        ann.sm.put_secret_value(SecretId=name, SecretString="x")
    assert (
        outcome(ann.kms.encrypt, KeyId=key, Plaintext=b"x", EncryptionContext={"SecretARN": arn})
        == "AccessDeniedException"
    )
    # Changing the key does not expose a value that the caller may not decrypt.
    ann.sm.update_secret(SecretId=other, KmsKeyId="")
    with refusal(*NOT_ALLOWED):
        ann.sm.get_secret_value(SecretId=other)


def test_changing_the_key_reencrypts_versions_with_aws_labels(node, sm, kms, key, secret, name, value):
    large = value.ljust(65536)
    second = make_key(node)
    for label in ("AWSCURRENT", "AWSCURRENT", "AWSPENDING", "MINE"):
        sm.put_secret_value(SecretId=name, SecretString=large, VersionStages=[label])
    sm.update_secret(SecretId=name, KmsKeyId=second)
    assert keys_of(sm, name) == [key, second, second, second, key]
    kms.disable_key(KeyId=key)
    assert {
        sm.get_secret_value(SecretId=name, VersionStage=f"AWS{end}")["SecretString"]
        for end in ("CURRENT", "PREVIOUS", "PENDING")
    } == {large}
    assert outcome(sm.get_secret_value, SecretId=name, VersionId=secret["VersionId"]) == "DecryptionFailure"
    # Without kms:Encrypt, the versions keep their old keys.
    user(node, "secretsmanager:*", "kms:Decrypt", "kms:GenerateDataKey").sm.update_secret(
        SecretId=name, KmsKeyId=make_key(node)
    )
    assert keys_of(sm, name) == [key, second, second, second, key]

    def warnings():
        return [line for line in node.log.read_text().splitlines() if "not re-encrypted" in line and name in line]

    wait_for(lambda: len(warnings()) == 3, 30, "a warning for each version that is skipped")
    sm.update_secret(
        SecretId=name,
        KmsKeyId=kms.describe_key(KeyId="alias/aws/secretsmanager")["KeyMetadata"]["Arn"],
        SecretString=large,
    )
    kms.disable_key(KeyId=second)
    assert keys_of(sm, name) == [key, DEFAULT, DEFAULT, DEFAULT, key, DEFAULT]
    assert sm.get_secret_value(SecretId=name, VersionStage="AWSPREVIOUS")["SecretString"] == large


def test_each_write_follows_the_alias(node, sm, kms, key, name, value):
    alias = new_name("alias/")
    second = make_key(node)
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    sm.create_secret(Name=name, SecretString=value, KmsKeyId=alias)
    kms.update_alias(AliasName=alias, TargetKeyId=second)
    sm.put_secret_value(SecretId=name, SecretString=value)
    kms.delete_alias(AliasName=alias)
    assert outcome(sm.put_secret_value, SecretId=name, SecretString=value) == "EncryptionFailure"
    assert keys_of(sm, name) == [key, second] and sm.get_secret_value(SecretId=name)["SecretString"] == value


def test_alternative_key_identifiers_do_not_bypass_a_deny(node, sm, kms, secret, name):
    alias = new_name("alias/")
    other = new_account_root(node)
    ann = user(node, "secretsmanager:*", "kms:*")
    barred, free = (make_key(node, allow_statement(other.arn, "kms:*")) for _ in range(2))
    kms.create_alias(AliasName=alias, TargetKeyId=barred)
    arn_prefix = barred.split("key/")[0]
    default = kms.describe_key(KeyId="alias/aws/secretsmanager")["KeyMetadata"]["Arn"]
    condition = {"ArnEquals": {"secretsmanager:KmsKeyArn": [barred, arn_prefix + "alias/aws/secretsmanager"]}}
    denial = allow_statement("*", "secretsmanager:UpdateSecret", Effect="Deny", Condition=condition)
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(allow_statement(other.arn, "secretsmanager:*"), denial))
    for who in (ann, other):
        for given in (barred, barred.split("/")[1], alias, arn_prefix + alias, "", default):
            assert outcome(who.sm.update_secret, SecretId=secret["ARN"], KmsKeyId=given) == "AccessDeniedException", (
                given
            )
        who.sm.update_secret(SecretId=secret["ARN"], KmsKeyId=free)


def test_versions_are_reencrypted_for_a_caller_allowed_only_by_alias(node, sm, kms, name, value):
    alias = new_name("alias/")
    ann = user(node, "secretsmanager:*")
    key = make_key(node, allow_statement(ann.arn, "kms:*", Condition={"StringEquals": {"kms:RequestAlias": alias}}))
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    sm.create_secret(Name=name, SecretString=value)
    ann.sm.update_secret(SecretId=name, KmsKeyId=alias)
    assert keys_of(sm, name) == [key]


def test_retry_under_another_key_cannot_confirm_a_guessed_value(sm, kms, key, secret, name, value):
    calls = [(sm.create_secret, {"Name": name}), (sm.update_secret, {"SecretId": name})]

    def outcomes(**members):
        return {outcome(call, ClientRequestToken=secret["VersionId"], **named, **members) for call, named in calls}

    kms.rotate_key_on_demand(KeyId=key)
    assert outcomes(SecretString=value, KmsKeyId=key) == {"ok"}
    kms.disable_key(KeyId=key)
    assert (
        outcomes(SecretString=value, KmsKeyId="")
        == outcomes(SecretString="wrong", KmsKeyId="")
        == {"ResourceExistsException"}
    )


def test_key_permissions_are_checked_on_every_write(node, sm, kms, key, secret, name):
    ann = user(node, "secretsmanager:*")
    bob = user(node, "secretsmanager:*")
    other = sm.create_secret(Name=new_name(), KmsKeyId=key)["Name"]

    def writes(*statements):
        kms.put_key_policy(KeyId=key, Policy=key_policy(*statements))
        return [
            outcome(who.sm.put_secret_value, SecretId=one, SecretString="x") == "ok"
            for who, one in [(ann, name), (ann, other), (bob, name)]
        ]

    assert writes(allow_statement(ann.arn, "kms:*")) == [True, True, False]
    assert writes() == [False, False, False]
    assert writes(
        allow_statement(
            ann.arn, "kms:*", Condition={"StringEquals": {"kms:EncryptionContext:SecretARN": secret["ARN"]}}
        )
    ) == [True, False, False]
    constraints = {"EncryptionContextSubset": {"SecretARN": secret["ARN"]}}
    kms.create_grant(
        KeyId=key, GranteePrincipal=ann.arn, Operations=["Decrypt", "GenerateDataKey"], Constraints=constraints
    )
    assert writes() == [True, False, False]


def test_secret_key_and_caller_in_three_different_accounts(node, sm, name, value):
    key_owner = new_account_root(node)
    home = new_account_root(node)
    key = key_owner.kms.create_key(
        Policy=policy(allow_statement(key_owner.arn, "kms:*"), allow_statement(ACCOUNT, "kms:*"))
    )["KeyMetadata"]["Arn"]
    old = sm.create_secret(Name=name, SecretString=value)
    arn = old["ARN"]
    ann = user(node, "secretsmanager:*", "kms:*", of=home)
    bob = user(node, "secretsmanager:*", of=home)
    for _ in range(2):
        sm.put_secret_value(SecretId=name, SecretString=new_value())
    sm.update_secret(SecretId=name, KmsKeyId=key)
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(allow_statement(home.arn, "secretsmanager:*")))
    with refusal(*NOT_ALLOWED):
        ann.sm.get_secret_value(SecretId=arn)
    key_owner.kms.create_grant(KeyId=key, GranteePrincipal=home.arn, Operations=["Decrypt", "GenerateDataKey"])
    ann.sm.put_secret_value(SecretId=arn, SecretString=value)
    assert (
        ann.sm.get_secret_value(SecretId=arn)["SecretString"]
        == sm.get_secret_value(SecretId=name)["SecretString"]
        == value
    )
    with refusal(*NOT_ALLOWED):
        bob.sm.get_secret_value(SecretId=arn)
    with refusal("InvalidRequestException", containing=["default KMS service key"]):
        ann.sm.get_secret_value(SecretId=arn, VersionId=old["VersionId"])
    # The key's account sees its use in the audit trail.
    trail = client_with_credentials(node, key_owner.credentials, "cloudtrail")
    events = trail.lookup_events(LookupAttributes=[{"AttributeKey": "ResourceName", "AttributeValue": key}])["Events"]
    assert {event["EventName"] for event in events} == {
        "CreateKey",
        "UpdateSecret",
        "CreateGrant",
        "PutSecretValue",
        "GetSecretValue",
    }


def test_rotation_function_can_use_the_key_only_for_its_secret(node, sm, kms, key, secret, name, value):
    function = command(
        node, "function", "create", new_name("f"), "--kind", "generated", "--secret", name
    ).stdout.strip()
    role = node.client(service="lambda").get_function_configuration(FunctionName=function)["Role"]
    new = new_value()
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    for _ in STEPS:
        Invocation(node, function).perform_step(new).end()
    assert sm.get_secret_value(SecretId=name)["SecretString"] == new

    kms.create_grant(KeyId=key, GranteePrincipal=role, Operations=["Encrypt"])
    sm.rotate_secret(SecretId=name, RotateImmediately=False, RotationRules={"AutomaticallyAfterDays": 30})
    test = Invocation(node, function)
    assert (
        test.client().get_secret_value(SecretId=name, VersionStage="AWSPENDING")["SecretString"] == new
        and keys_of(sm, name) == [key] * 3
    )
    assert outcome(test.client(service="kms").encrypt, KeyId=key, Plaintext=b"x") == "AccessDeniedException"
    test.end(error=f"cannot use '{new}'")
    assert "cannot use '***'" in command(node, "rotation", "show", name).stdout


def test_rotation_check_detects_a_role_without_key_access(node, secret, name):
    assert NOT_ALLOWED[1] in raw_call(node, "TestRotation", SecretId=name, FunctionName=register(node)).message


def test_explain_reports_missing_key_access(node, kms, key, secret, name):
    ann = user(node, READ)
    answer = explain(node, ann.arn, READ, name)
    assert answer["decision"] == "implicit_deny" and f"kms:Decrypt on the secret's key, {key}" in answer["reason"]
    grant = kms.create_grant(KeyId=key, GranteePrincipal=ann.arn, Operations=["Decrypt"])["GrantId"]
    assert (
        explain(node, ann.arn, READ, name)["decision"] == "allowed"
        and grant in explain(node, ann.arn, "kms:Decrypt", key)["reason"]
    )
    kms.disable_key(KeyId=key)
    assert f"{key} is disabled" in explain(node, ann.arn, READ, name)["reason"]


def test_explain_proposes_only_the_missing_permission(node, key):
    [change] = explain(node, new_account_root(node).arn, "kms:Decrypt", key)["changes"]
    assert change.startswith("Put this statement into") and '"Action":"kms:Decrypt"' in change


def test_audit_records_have_the_encryption_context_but_no_plaintext(node, sm, kms, key, secret, name, value):
    encrypted = kms.encrypt(KeyId=key, Plaintext=value, EncryptionContext={"App": "shop"})
    kms.decrypt(CiphertextBlob=encrypted["CiphertextBlob"], EncryptionContext={"App": "shop"})
    [record] = records(node, "--action", "Decrypt")
    assert record["requestParameters"] == {"encryptionContext": {"App": "shop"}} and record["readOnly"]
    assert record["resources"] == [{"ARN": key, "accountId": ACCOUNT, "type": "AWS::KMS::Key"}]
    assert_not_stored(
        node, value, *(base64.b64encode(text).decode() for text in (value.encode(), encrypted["CiphertextBlob"]))
    )
    sm.get_secret_value(SecretId=name)
    [use] = admin_json(node, "secret", "usage", name)[0]["secrets"]
    assert [reading["reads"] for reading in use["readings"]] == [1]


@LONG
def test_restore_from_snapshots_taken_before_and_after_key_deletion(node, sm, kms, key, secret, name, value, tmp_path):
    def save(file):
        assert conclave("operator", "snapshot", "save", file, "--data-dir", node.data).returncode == 0
        return file

    second = make_key(node)
    lost = sm.create_secret(Name=new_name(), SecretString=value, KmsKeyId=key)["Name"]
    for _ in range(2):
        sm.put_secret_value(SecretId=name, SecretString=value)
    sm.update_secret(SecretId=name, KmsKeyId=second)
    before = save(tmp_path / "before")
    assert restore_secret(node, name, before, "--as", f"{name}/a").returncode == 0
    # The current version is written first.
    assert (
        keys_of(sm, f"{name}/a") == [second, key, second]
        and sm.describe_secret(SecretId=f"{name}/a")["KmsKeyId"] == second
    )
    assert sm.get_secret_value(SecretId=f"{name}/a", VersionId=secret["VersionId"])["SecretString"] == value

    delete_now(node, key)
    assert wait_for_records(node, "DeleteKey")[0]["resources"][0]["ARN"] == key
    with refusal("DecryptionFailure", containing=[f"Key '{key}' does not exist"]):
        sm.get_secret_value(SecretId=lost)
    for file in (before, save(tmp_path / "after")):
        copy = new_name()
        assert "the KMS key of its current version is deleted" in sentence(
            restore_secret(node, lost, file, "--as", copy)
        )
        assert "Left out 1 more" in restore_secret(node, name, file, "--as", copy).stdout and keys_of(sm, copy) == [
            second,
            second,
        ]
    schedule(node, "--every", "1d")
    assert json.loads(wait_for(lambda: drill(node).stdout, 60, "a drill", every=0.5))["values"] >= 6


@LONG
def test_legacy_key_id_is_not_resolved_until_it_is_set_again(tmp_path, value):
    contents = unpack(FIXTURES / "0.5.0.tar.xz", tmp_path)["contents"]
    name = next(
        name
        for name, it in contents.items()
        if "KmsKeyId" in it["description"] and "DeletedDate" not in it["description"]
    )
    node = Node(tmp_path)
    node.secret_access_key = (tmp_path / "access-key").read_text()
    try:
        sm = node.start().client()
        kms = node.client(service="kms")
        wait_for(lambda: outcome(kms.create_key) == "ok", 60, "the level to rise")
        other = new_account_root(node)
        key = make_key(node)
        arn = sm.put_resource_policy(
            SecretId=name, ResourcePolicy=policy(allow_statement(other.arn, "secretsmanager:*"))
        )["ARN"]
        sm.update_secret(SecretId=name, KmsKeyId="alias/mine")
        kms.create_alias(AliasName="alias/mine", TargetKeyId=key)
        sm.put_secret_value(SecretId=name, SecretString=value)
        assert other.sm.get_secret_value(SecretId=arn)["SecretString"] == value and key not in keys_of(sm, name)
        sm.update_secret(SecretId=name, KmsKeyId="alias/mine")
        assert (
            keys_of(sm, name)[-1] == key and outcome(other.sm.get_secret_value, SecretId=arn) == "AccessDeniedException"
        )
    finally:
        node.end()
