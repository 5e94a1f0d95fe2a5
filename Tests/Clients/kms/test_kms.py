"""The KMS API on its own, tested with boto3 (kms-api.md)."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest

from support.functions import policy
from support.keys import allow_statement, key_policy, make_key, new_account_root, outcome, user
from support.node import ACCOUNT, REGION, new_name
from support.refusals import refusal, too_long, violation
from support.signing_keys import MAC, SIGN

pytestmark = pytest.mark.about("kms")

# ARN prefix of the node's region and account.
HERE = f"arn:aws:kms:{REGION}:{ACCOUNT}"
UNKNOWN = "11111111-2222-3333-4444-555555555555"
DENIED = "AccessDeniedException"


@pytest.fixture
def kms(node):
    return node.client(service="kms", check_parameters=False)


@pytest.fixture
def key(kms):
    return kms.create_key()["KeyMetadata"]["Arn"]


def list_all(kms, operation, member, **members):
    return [
        item
        for page in kms.get_paginator(operation).paginate(PaginationConfig={"PageSize": 2}, **members)
        for item in page[member]
    ]


def test_concurrently_created_keys_all_exist(kms):
    with ThreadPoolExecutor(10) as pool:
        made = list(pool.map(lambda number: kms.create_key(Description=f"ü {number}")["KeyMetadata"], range(10)))
    assert [kms.describe_key(KeyId=key["KeyId"])["KeyMetadata"] for key in made] == made
    assert (
        made[0].items()
        >= {
            "Arn": f"{HERE}:key/{made[0]['KeyId']}",
            "KeyState": "Enabled",
            "KeyManager": "CUSTOMER",
            "Description": "ü 0",
        }.items()
    )
    arns = [key["KeyArn"] for key in list_all(kms, "list_keys", "Keys")]
    assert len(arns) == len(set(arns)) and {key["Arn"] for key in made} < set(arns)
    kms.update_key_description(KeyId=made[0]["Arn"], Description="")
    assert kms.describe_key(KeyId=made[0]["Arn"])["KeyMetadata"]["Description"] == ""


@pytest.mark.parametrize(
    ("given", "text"),
    [
        ("x", "Invalid keyId 'x'"),
        ("ä" * 18, f"Invalid keyId '{'ä' * 18}'"),
        ("arn:aws:kms", "Invalid arn arn:aws:kms"),
        (UNKNOWN, f"Key '{HERE}:key/{UNKNOWN}' does not exist"),
        (f"arn:aws:kms:eu-north-1:{ACCOUNT}:key/{UNKNOWN}", "Invalid arn eu-north-1"),
        ("mrk-" + "a1" * 16, f"Key '{HERE}:key/mrk-{'a1' * 16}' does not exist"),
        ("mrk-a1", "Invalid keyId 'mrk-a1'"),
        pytest.param("alias/" + "n" * 2000, f"Alias {HERE}:alias/{'n' * 2000} is not found.", id="long alias"),
    ],
)
def test_invalid_or_unknown_key_ids_are_not_found(kms, given, text):
    with refusal("NotFoundException", text):
        kms.describe_key(KeyId=given)


def test_invalid_input_is_rejected(kms, key):
    text = {"KeyId": key, "Plaintext": b"x"}
    for call, members, *error in [
        (
            kms.encrypt,
            {**text, "Plaintext": b"x" * 4097},
            "ValidationException",
            violation(too_long(4096), at="plaintext"),
        ),
        (kms.encrypt, {**text, "EncryptionContext": {"a": ""}}, "ValidationException", "Invalid EncryptionContext"),
        (
            kms.encrypt,
            {**text, "EncryptionContext": {"a": "x" * 8150}},
            "ValidationException",
            "Invalid EncryptionContext",
        ),
        (kms.encrypt, {**text, "EncryptionAlgorithm": "SM2PKE"}, "InvalidKeyUsageException"),
        (kms.encrypt, {**text, "DryRun": True}, "DryRunOperationException"),
        (
            kms.generate_data_key,
            {"KeyId": key},
            "ValidationException",
            "Please specify either number of bytes or key spec.",
        ),
        (kms.generate_random, {}, "ValidationException", "NumberOfBytes is required."),
        (kms.generate_random, {"NumberOfBytes": 1, "Recipient": {}}, "UnsupportedOperationException"),
        (kms.create_key, {"KeySpec": "RSA_2048", "KeyUsage": "ENCRYPT_DECRYPT"}, "UnsupportedOperationException"),
        (kms.create_key, {"MultiRegion": True}, "UnsupportedOperationException"),
        (kms.create_key, {"Policy": "{"}, "MalformedPolicyDocumentException"),
        (
            kms.create_key,
            {"Policy": key_policy(allow_statement(ACCOUNT, "kms:*", Sid="x" * 32768))},
            "LimitExceededException",
        ),
        (kms.list_keys, {"Marker": "other"}, "InvalidMarkerException"),
        (kms.retire_grant, {"GrantToken": "other"}, "InvalidGrantTokenException"),
        (
            kms.create_grant,
            {"KeyId": key, "GranteePrincipal": "nobody", "Operations": ["Decrypt"]},
            "InvalidArnException",
        ),
        (kms.create_alias, {"AliasName": "name", "TargetKeyId": key}, "ValidationException"),
        (kms.create_alias, {"AliasName": "alias/aws/x", "TargetKeyId": key}, "NotAuthorizedException"),
        (
            kms.create_alias,
            {"AliasName": "alias/a:alias/aws/secretsmanager", "TargetKeyId": key},
            "InvalidAliasNameException",
        ),
        (
            kms.schedule_key_deletion,
            {"KeyId": key, "PendingWindowInDays": 0},
            "ValidationException",
            "PendingWindowInDays must be between 7 and 30",
        ),
    ]:
        with refusal(*error):
            call(**members)


def test_largest_key_fits_into_the_raft_log(kms):
    tags = [{"TagKey": chr(0x1D400 + number) * 128, "TagValue": "𝄞" * 256} for number in range(50)]
    key = kms.create_key(Description="𝄞" * 8192, Tags=tags, Policy=key_policy().ljust(131072))["KeyMetadata"]["Arn"]
    assert list_all(kms, "list_resource_tags", "Tags", KeyId=key) == tags
    with refusal("TagException", "Too many tags"):
        kms.tag_resource(KeyId=key, Tags=[{"TagKey": "more", "TagValue": ""}])
    kms.tag_resource(KeyId=key, Tags=[{**tags[0], "TagValue": "new"}])
    kms.untag_resource(KeyId=key, TagKeys=["absent", *(tag["TagKey"] for tag in tags[2:])])
    assert kms.list_resource_tags(KeyId=key)["Tags"] == [{**tags[0], "TagValue": "new"}, tags[1]]


def test_ciphertext_identifies_its_key_and_is_bound_to_its_context(node, kms, key, value):
    context = {"\u00e9": "1", "e\u0301": "2", "Plaintext": "3"}
    blob = kms.encrypt(KeyId=key, Plaintext=value, EncryptionContext=context)["CiphertextBlob"]
    opened = kms.decrypt(CiphertextBlob=blob, EncryptionContext=dict(reversed(context.items())))
    assert (opened["Plaintext"], opened["KeyId"]) == (value.encode(), key) and value.encode() not in blob
    others = [{}, {**context, "more": "x"}, *({**context, name: "x"} for name in context)]
    damaged = [blob[:i] + bytes([blob[i] ^ 1]) + blob[i + 1 :] for i in range(len(blob))] + [blob[:-1], b"x"]
    tries = [(blob, other) for other in others] + [(other, context) for other in damaged]
    assert {outcome(kms.decrypt, CiphertextBlob=one, EncryptionContext=given) for one, given in tries} == {
        "InvalidCiphertextException"
    }
    second = make_key(node)
    assert outcome(kms.decrypt, CiphertextBlob=blob, EncryptionContext=context, KeyId=second) == "IncorrectKeyException"
    moved = kms.re_encrypt(CiphertextBlob=blob, SourceEncryptionContext=context, DestinationKeyId=second)
    kms.disable_key(KeyId=key)
    assert (moved["SourceKeyId"], kms.decrypt(CiphertextBlob=moved["CiphertextBlob"])["Plaintext"]) == (
        key,
        value.encode(),
    )


def test_data_keys_and_random_bytes(kms, key):
    for length, spec in [(32, {"KeySpec": "AES_256"}), (16, {"KeySpec": "AES_128"}), (1024, {"NumberOfBytes": 1024})]:
        shown = kms.generate_data_key(KeyId=key, **spec)
        hidden = kms.generate_data_key_without_plaintext(KeyId=key, **spec)
        first, second = (kms.decrypt(CiphertextBlob=made["CiphertextBlob"])["Plaintext"] for made in (shown, hidden))
        assert shown["Plaintext"] == first != second
        assert len(first) == len(second) == len(kms.generate_random(NumberOfBytes=length)["Plaintext"]) == length


def test_key_state_transitions(kms, key):
    blob = kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    with refusal("KMSInvalidStateException", f"{key} is not pending deletion."):
        kms.cancel_key_deletion(KeyId=key)
    date = kms.schedule_key_deletion(KeyId=key)["DeletionDate"]
    shown = kms.describe_key(KeyId=key)["KeyMetadata"]
    assert (shown["KeyState"], shown["DeletionDate"], (date - shown["CreationDate"]).days) == (
        "PendingDeletion",
        date,
        30,
    )
    for call in (kms.enable_key, kms.disable_key, kms.schedule_key_deletion, kms.rotate_key_on_demand):
        with refusal("KMSInvalidStateException", f"{key} is pending deletion."):
            call(KeyId=key)
    assert outcome(kms.decrypt, CiphertextBlob=blob) == "KMSInvalidStateException"
    kms.cancel_key_deletion(KeyId=key)
    with refusal("DisabledException", f"{key} is disabled."):
        kms.decrypt(CiphertextBlob=blob)
    kms.enable_key(KeyId=key)
    assert kms.decrypt(CiphertextBlob=blob)["Plaintext"] == b"x"


def test_each_rotation_adds_new_material_and_keeps_the_old(kms, key):
    kms.enable_key_rotation(KeyId=key)
    due = kms.get_key_rotation_status(KeyId=key)["NextRotationDate"]
    assert timedelta(365) <= due - kms.describe_key(KeyId=key)["KeyMetadata"]["CreationDate"] < timedelta(366)
    blobs = []
    for number in range(26):
        blobs.append(kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"])
        assert outcome(kms.rotate_key_on_demand, KeyId=key) == ("ok" if number < 25 else "LimitExceededException")
    materials = [
        row["KeyMaterialId"]
        for row in list_all(kms, "list_key_rotations", "Rotations", KeyId=key, IncludeKeyMaterial="ALL_KEY_MATERIAL")
    ]
    assert [kms.decrypt(CiphertextBlob=blob)["KeyMaterialId"] for blob in blobs] == materials and len(
        set(materials)
    ) == 26
    assert kms.get_key_rotation_status(KeyId=key)["NextRotationDate"] == due
    kms.disable_key_rotation(KeyId=key)
    assert kms.get_key_rotation_status(KeyId=key)["KeyRotationEnabled"] is False


def test_alias_lifecycle(node, kms, key):
    alias = new_name("alias/")
    second = make_key(node)
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    with refusal("AlreadyExistsException", f"An alias with the name {HERE}:{alias} already exists"):
        kms.create_alias(AliasName=alias, TargetKeyId=second)
    blob = kms.encrypt(KeyId=alias, Plaintext=b"x")["CiphertextBlob"]
    kms.update_alias(AliasName=alias, TargetKeyId=second)
    assert (
        kms.decrypt(CiphertextBlob=blob)["KeyId"],
        kms.encrypt(KeyId=f"{HERE}:{alias}", Plaintext=b"x")["KeyId"],
    ) == (key, second)
    assert [[row["AliasName"] for row in kms.list_aliases(KeyId=one)["Aliases"]] for one in (key, second)] == [
        [],
        [alias],
    ]
    assert outcome(kms.disable_key, KeyId=alias) == "NotFoundException"
    kms.delete_alias(AliasName=alias)
    assert outcome(kms.describe_key, KeyId=alias) == outcome(kms.delete_alias, AliasName=alias) == "NotFoundException"


@pytest.mark.parametrize("alias", ["alias/aws/secretsmanager", "alias/aws/ssm"])
def test_a_managed_key_is_listed_and_read_only(kms, key, alias):
    shown = kms.describe_key(KeyId=alias)["KeyMetadata"]
    managed = shown["KeyId"]
    assert (shown["KeyManager"], shown["KeyState"]) == ("AWS", "Enabled")
    assert all(
        kms.describe_key(KeyId=given)["KeyMetadata"] == shown for given in (managed, shown["Arn"], f"{HERE}:{alias}")
    )
    assert [row["AliasName"] for row in list_all(kms, "list_aliases", "Aliases") if row["TargetKeyId"] == managed] == [
        alias
    ]
    assert [row["AliasName"] for row in kms.list_aliases(KeyId=managed)["Aliases"]] == [alias]
    assert [row["KeyArn"] for row in list_all(kms, "list_keys", "Keys") if row["KeyId"] == managed] == [shown["Arn"]]
    assert json.loads(kms.get_key_policy(KeyId=managed)["Policy"])["Id"].startswith("auto-" + alias.rpartition("/")[2])
    assert kms.list_grants(KeyId=managed)["Grants"] == kms.list_resource_tags(KeyId=managed)["Tags"] == []
    assert outcome(kms.get_key_rotation_status, KeyId=managed) == "ok"
    for call, members in [
        (kms.disable_key, {}),
        (kms.schedule_key_deletion, {}),
        (kms.rotate_key_on_demand, {}),
        (kms.encrypt, {"Plaintext": b"x"}),
        (kms.put_key_policy, {"Policy": key_policy()}),
        (kms.update_key_description, {"Description": "d"}),
        (kms.tag_resource, {"Tags": [{"TagKey": "k", "TagValue": "v"}]}),
        (kms.create_grant, {"GranteePrincipal": f"arn:aws:iam::{ACCOUNT}:root", "Operations": ["Decrypt"]}),
    ]:
        assert outcome(call, KeyId=managed, **members) == DENIED, call
    assert outcome(kms.create_alias, AliasName=new_name("alias/"), TargetKeyId=managed) == DENIED
    assert (
        outcome(kms.delete_alias, AliasName=alias)
        == outcome(kms.update_alias, AliasName=alias, TargetKeyId=key)
        == "NotAuthorizedException"
    )
    assert kms.describe_key(KeyId=alias)["KeyMetadata"] == shown


def test_a_denied_decrypt_names_the_key_only_in_its_own_account(node, kms):
    ann = user(node)
    bob = user(node, "kms:*")
    key = make_key(node, allow_statement(bob.arn, "kms:Decrypt", Effect="Deny"))
    blob = kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    for caller, reason in [
        (ann, "because no identity-based policy allows the kms:Decrypt action"),
        (bob, "with an explicit deny in a resource-based policy"),
    ]:
        with refusal(
            DENIED, f"User: {caller.arn} is not authorized to perform: kms:Decrypt on resource: {key} {reason}"
        ):
            caller.kms.decrypt(CiphertextBlob=blob)
    with refusal(
        DENIED, containing=["on the resource associated with this ciphertext because the resource does not exist"]
    ):
        new_account_root(node).kms.decrypt(CiphertextBlob=blob)


def test_key_policy_takes_precedence(node, kms, key):
    admin = user(node, "kms:*")
    ann = user(node)
    assert json.loads(admin.kms.get_key_policy(KeyId=key)["Policy"])["Id"] == "key-default-1"
    assert kms.list_key_policies(KeyId=key)["PolicyNames"] == ["default"]
    reason = "because no identity-based policy allows the kms:DescribeKey action"
    with refusal(DENIED, f"User: {ann.arn} is not authorized to perform: kms:DescribeKey on resource: {key} {reason}"):
        ann.kms.describe_key(KeyId=key)
    with refusal(
        "MalformedPolicyDocumentException", "Policy contains a statement with one or more invalid principals."
    ):
        kms.put_key_policy(KeyId=key, Policy=key_policy(allow_statement(ann.arn + "x", "kms:*")))
    only_ann = policy(allow_statement(ann.arn, "kms:DescribeKey"))
    with refusal(
        "MalformedPolicyDocumentException",
        "The new key policy will not allow you to update the key policy in the future.",
    ):
        kms.put_key_policy(KeyId=key, Policy=only_ann)
    kms.put_key_policy(KeyId=key, Policy=only_ann, BypassPolicyLockoutSafetyCheck=True)
    assert [outcome(client.describe_key, KeyId=key) for client in (ann.kms, admin.kms, kms)] == ["ok", DENIED, DENIED]
    # Only the account's root can recover from a lockout.
    assert kms.get_key_policy(KeyId=key)["Policy"] == only_ann
    assert [outcome(client.put_key_policy, KeyId=key, Policy=key_policy()) for client in (admin.kms, kms)] == [
        DENIED,
        "ok",
    ]


def test_each_operation_needs_its_own_permission(node, kms, key):
    admin = user(node, "kms:*")
    alias = new_name("alias/")
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    given = {
        "KeyId": key,
        "TargetKeyId": key,
        "DestinationKeyId": key,
        "AliasName": alias,
        "Description": "",
        "Plaintext": b"x",
        "NumberOfBytes": 1,
        "CiphertextBlob": kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"],
        "Policy": key_policy(),
        "Tags": [],
        "TagKeys": [],
        "GranteePrincipal": admin.arn,
        "RetiringPrincipal": admin.arn,
        "Operations": ["Decrypt"],
        **SIGN,
        **MAC,
        "Signature": b"x",
        "Mac": b"x",
        "GrantId": kms.create_grant(KeyId=key, GranteePrincipal=admin.arn, Operations=["Decrypt"])["GrantId"],
    }
    tried = 0
    for method, operation in kms.meta.method_to_api_mapping.items():
        if outcome(getattr(kms, method)) == "UnknownOperationException":
            continue
        members = {
            name: given[name]
            for name in kms.meta.service_model.operation_model(operation).input_shape.members
            if name in given
        }
        for action in ["ReEncryptFrom", "ReEncryptTo"] if operation == "ReEncrypt" else [operation]:
            denial = policy({"Effect": "Deny", "Action": f"kms:{action}", "Resource": "*"})
            node.client(service="iam").put_user_policy(
                UserName=admin.arn.split("/")[-1], PolicyName="but", PolicyDocument=denial
            )
            with refusal(DENIED, containing=[f"kms:{action} "]):
                getattr(admin.kms, method)(**members)
        tried += 1
    assert tried == 39


def test_key_policy_condition_keys(node, kms, key):
    ann = user(node)
    alias = new_name("alias/")
    kms.create_alias(AliasName=alias, TargetKeyId=key)
    kms.tag_resource(KeyId=key, Tags=[{"TagKey": "Team", "TagValue": "red"}])
    facts = {
        "kms:EncryptionContext:App": "shop",
        "kms:EncryptionContextKeys": "App",
        "kms:CallerAccount": ACCOUNT,
        "kms:RequestAlias": alias,
        "kms:ResourceAliases": alias,
        "aws:ResourceTag/Team": "red",
    }
    for name, fact in facts.items():
        for wanted, expected in [(fact, "ok"), ("other", DENIED)]:
            kms.put_key_policy(
                KeyId=key,
                Policy=key_policy(
                    allow_statement(ann.arn, "kms:Encrypt", Condition={"ForAnyValue:StringEquals": {name: wanted}})
                ),
            )
            assert (
                outcome(ann.kms.encrypt, KeyId=alias, Plaintext=b"x", EncryptionContext={"App": "shop"}) == expected
            ), name


def test_changing_the_case_of_a_context_key_does_not_bypass_a_deny(node, kms):
    key = make_key(
        node,
        allow_statement(
            "*", "kms:Encrypt", Effect="Deny", Condition={"StringEquals": {"kms:EncryptionContext:app": "bank"}}
        ),
    )
    contexts = [{"app": "shop"}, {"APP": "bank"}, {"App": "shop", "app": "bank"}]
    assert [outcome(kms.encrypt, KeyId=key, Plaintext=b"x", EncryptionContext=context) for context in contexts] == [
        "ok",
        DENIED,
        DENIED,
    ]


def test_cross_account_use_needs_both_accounts_and_excludes_management(node, kms, key):
    other = new_account_root(node)
    idle = user(node, of=other)
    assert (
        outcome(other.kms.describe_key, KeyId=key)
        == outcome(other.kms.describe_key, KeyId=f"{HERE}:key/{UNKNOWN}")
        == DENIED
    )
    kms.put_key_policy(KeyId=key, Policy=key_policy(allow_statement(other.arn, "kms:*")))
    blob = other.kms.encrypt(KeyId=key, Plaintext=b"x")["CiphertextBlob"]
    assert outcome(other.kms.disable_key, KeyId=key) == outcome(idle.kms.decrypt, CiphertextBlob=blob) == DENIED
    for issuer, expected in [(kms, DENIED), (other.kms, "ok")]:
        issuer.create_grant(KeyId=key, GranteePrincipal=idle.arn, Operations=["Decrypt"])
        assert outcome(idle.kms.decrypt, CiphertextBlob=blob) == expected


def test_grant_constraints_delegation_and_revocation(node, kms, key):
    ann = user(node)
    bob = user(node)
    context = {"app": "shop"}
    request = {
        "KeyId": key,
        "GranteePrincipal": ann.arn,
        "RetiringPrincipal": bob.arn,
        "Operations": ["CreateGrant", "Encrypt"],
        "Name": "one",
        "Constraints": {"EncryptionContextSubset": context},
    }
    grant = kms.create_grant(**request)
    assert kms.create_grant(**request)["GrantId"] == grant["GrantId"]
    [shown] = kms.list_grants(KeyId=key)["Grants"]
    assert shown.items() >= request.items() and kms.list_retirable_grants(RetiringPrincipal=bob.arn)["Grants"] == [
        shown
    ]

    def encrypts(who, **given):
        return outcome(who.kms.encrypt, KeyId=key, Plaintext=b"x", EncryptionContext=given) == "ok"

    assert encrypts(ann, **context, more="x") and not encrypts(ann) and not encrypts(bob, **context)
    # A grantee cannot delegate more than its own grant allows.
    narrower = {
        "KeyId": key,
        "GranteePrincipal": bob.arn,
        "Operations": ["Encrypt"],
        "Constraints": {"EncryptionContextEquals": context},
    }
    assert {
        outcome(ann.kms.create_grant, **{**narrower, **more})
        for more in ({"Operations": ["Decrypt"]}, {"Constraints": {}})
    } == {DENIED}
    passed = ann.kms.create_grant(**narrower)["GrantId"]
    assert encrypts(bob, **context) and not encrypts(bob, **context, more="x")
    assert [outcome(who.kms.retire_grant, GrantToken=grant["GrantToken"]) for who in (ann, bob)] == [DENIED, "ok"]
    assert [outcome(kms.revoke_grant, KeyId=key, GrantId=passed) for _ in range(2)] == ["ok", "NotFoundException"]
    assert not encrypts(ann, **context) and not encrypts(bob, **context)
