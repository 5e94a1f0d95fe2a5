"""A Deny holds on every path: each operation that returns a value, changes or destroys a secret or a parameter, by each path, against each
kind of Deny.

A new operation of the server gets a row in `ROWS`, or its name in `OTHERS`. A new service that speaks JSON also gets its prefix in
`support.denials.TARGETS`. Paths and kinds of Deny are in that module, too.
"""
from __future__ import annotations

import base64
import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any
from urllib.request import urlopen

import pytest

from support.denials import DIRECT, PATHS, REPLICAS, TAGS, Row, Scene, World, denials
from support.functions import Turn, policy
from support.keys import let
from support.marks import sample
from support.node import new_name, new_token, new_value
from support.regions import AWAY, Regions
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam", "secretsmanager", "parameterstore")

READ, ROTATE = "secretsmanager:GetSecretValue", "secretsmanager:RotateSecret"
DECRYPT, WRITE = ("kms:Decrypt",), ("kms:GenerateDataKey", "kms:Decrypt")
# A step's session reaches nothing but its own secret, and reads.
STEP, ABROAD = ("step",), ("other account",)


def equals(key: str, value: str) -> dict:
    return {"StringEquals": {key: value}}


def on_secret(operation: str, members: Any = lambda scene: {}, **more: Any) -> Row:
    """`members`: those beside `SecretId`."""
    return Row(operation if ":" in operation else f"secretsmanager:{operation}", lambda scene: {"SecretId": scene.arn, **members(scene)}, **more)


def on_key(operation: str, members: Any = lambda scene: {}, closed: tuple[str, ...] = STEP + ABROAD, **more: Any) -> Row:
    return Row(f"kms:{operation}", lambda scene: {"KeyId": scene.key, **members(scene)}, closed=closed, **more)


def reading(row: Row) -> Row:
    return replace(row, on=(READ,), key=DECRYPT, returns_value=True, paths=tuple(PATHS))


def reads() -> Iterator[Row]:
    """The current version, and another one by its label and by its id."""
    versions: list[tuple[str, Any]] = [("", None), ("VersionStage", lambda scene: "AWSPREVIOUS"), ("VersionId", lambda scene: scene.previous)]
    for member, version in versions:
        def chosen(scene: Scene, member: str = member, version: Any = version) -> dict:
            return {member: version(scene)} if member else {}

        def parameter(scene: Scene, chosen: Any = chosen) -> str:
            return ":".join([f"/aws/reference/secretsmanager/{scene.name}", *chosen(scene).values()])

        more = {"variant": member, "conditions": lambda s, chosen=chosen: [equals(f"secretsmanager:{k}", v) for k, v in chosen(s).items()]}
        yield reading(on_secret("GetSecretValue", chosen, **more))
        for operation, members in (
            ("ssm:GetParameter", lambda s, name=parameter: {"Name": name(s), "WithDecryption": True}),
            ("ssm:GetParameters", lambda s, name=parameter: {"Names": ["/none", name(s)], "WithDecryption": True}),
        ):
            yield reading(Row(operation, members, besides=(operation,), closed=STEP + ABROAD, **more))
    batch = "secretsmanager:BatchGetSecretValue"
    yield reading(Row(batch, lambda s: {"SecretIdList": [s.arn]}, "ids", besides=(batch,)))
    yield reading(Row(
        batch, lambda s: {"Filters": [{"Key": "name", "Values": [s.name]}]}, "filters", besides=(batch, "secretsmanager:ListSecrets"), closed=ABROAD))


def value(scene: Scene) -> dict:
    return {"SecretString": new_value(), "ClientRequestToken": new_token()}


def name_new_secret(scene: Scene) -> None:
    name = scene.notes["new name"] = new_name()
    scene.notes["new arn"] = f"arn:aws:secretsmanager:*:*:secret:{name}-??????"


@contextmanager
def deleted(scene: Scene) -> Iterator[None]:
    scene.owner.sm.delete_secret(SecretId=scene.arn)
    yield
    scene.owner.sm.restore_secret(SecretId=scene.arn)


def replicate(scene: Scene) -> None:
    scene.owner.sm.replicate_secret_to_regions(SecretId=scene.arn, AddReplicaRegions=[{"Region": AWAY}])


def make_replica(scene: Scene) -> None:
    scene.notes["replica"] = {"CrossAccountReplicaARN": scene.new_account_replica()[0]}


def associate(scene: Scene) -> None:
    make_replica(scene)
    scene.owner.sm.associate_cross_account_replica(SecretId=scene.arn, **scene.notes["replica"])


def encrypt(scene: Scene) -> None:
    scene.notes["blob"] = base64.b64encode(scene.owner.kms.encrypt(KeyId=scene.key, Plaintext=b"text")["CiphertextBlob"]).decode()


def claim_step(scene: Scene) -> None:
    scene.start_rotation()
    scene.notes["id"] = Turn(scene.node, scene.function).invocation["Id"]


def request_tags(scene: Scene) -> list[dict]:
    return [equals("aws:RequestTag/env", "prod"), {"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}}]


def parameters() -> Iterator[Row]:
    def row(operation: str, members: Any, **more: Any) -> Row:
        more = {"paths": ("role",), "variant": "parameter", "prepare": lambda scene: scene.parameter, **more}
        return Row(f"ssm:{operation}", members, of_parameter=True, **more)

    def read(operation: str, members: Any, **more: Any) -> Row:
        return row(
            operation, lambda s: {**members(s), "WithDecryption": True}, key=DECRYPT, returns_value=True, closed=STEP + ABROAD,
            **{"paths": ("user", "other account"), **more})

    def tagged(scene: Scene) -> dict:
        return {"ResourceType": "Parameter", "ResourceId": scene.parameter}

    def name_new(scene: Scene) -> None:
        scene.notes["new arn"] = f"arn:aws:ssm:*:*:parameter/{scene.name}"

    def flag(key: str) -> Any:
        return lambda scene: [equals(key, "true")]

    yield read("GetParameter", lambda s: {"Name": s.parameter}, paths=DIRECT)
    yield read("GetParameter", lambda s: {"Name": f"arn:aws:ssm:{s.node.region}:{s.owner.number}:parameter{s.parameter}:old"}, variant="ARN, label")
    yield read("GetParameters", lambda s: {"Names": ["/none", f"{s.parameter}:1"]})
    yield read("GetParameterHistory", lambda s: {"Name": s.parameter})
    yield read(
        "GetParametersByPath", lambda s: {"Path": f"/{s.name}", "Recursive": True},
        on=("ssm:GetParametersByPath", "ssm:GetParameter", "ssm:GetParameters"))
    yield row(
        "PutParameter", lambda s: {"Name": s.parameter, "Value": new_value(), "Overwrite": True}, key=("kms:Encrypt",),
        conditions=flag("ssm:Overwrite"))
    yield row(
        "PutParameter",
        lambda s: {"Name": f"/{s.name}", "Value": new_value(), "Type": "SecureString", "KeyId": s.key, "Tags": TAGS, "Tier": "Advanced"},
        variant="new", on=("ssm:PutParameter", "ssm:AddTagsToResource"), key=("kms:GenerateDataKey",), conditions=request_tags, is_new=True,
        prepare=name_new)
    yield row("LabelParameterVersion", lambda s: {"Name": s.parameter, "Labels": ["old"]})
    yield row("UnlabelParameterVersion", lambda s: {"Name": s.parameter, "Labels": ["old"], "ParameterVersion": 1})
    yield row("AddTagsToResource", lambda s: {**tagged(s), "Tags": TAGS}, conditions=request_tags)
    yield row("RemoveTagsFromResource", lambda s: {**tagged(s), "TagKeys": ["team"]}, conditions=lambda s: request_tags(s)[1:])
    yield row("DeleteParameter", lambda s: {"Name": s.parameter})
    yield row("DeleteParameters", lambda s: {"Names": ["/a/none", s.parameter]})


ROWS = [
    *reads(),
    *parameters(),
    # Changes.
    Row(
        "secretsmanager:CreateSecret", lambda s: {"Name": s.notes["new name"], "KmsKeyId": s.key, "Tags": TAGS, **value(s)},
        on=("secretsmanager:CreateSecret", "secretsmanager:TagResource"), key=WRITE, conditions=request_tags, is_new=True, prepare=name_new_secret,
        closed=STEP),
    on_secret("PutSecretValue", value, key=WRITE),
    on_secret("UpdateSecret", value, variant="value", key=WRITE),
    on_secret("UpdateSecret", lambda s: {"KmsKeyId": s.key, "ClientRequestToken": new_token()}, variant="key", key=WRITE),
    on_secret(
        "UpdateSecretVersionStage", lambda s: {"VersionStage": "AWSCURRENT", "MoveToVersionId": s.previous, "RemoveFromVersionId": s.current},
        conditions=lambda s: [equals("secretsmanager:VersionStage", "AWSCURRENT")]),
    on_secret("TagResource", lambda s: {"Tags": TAGS}, conditions=request_tags),
    on_secret("UntagResource", lambda s: {"TagKeys": ["team"]}, conditions=lambda s: request_tags(s)[1:]),
    on_secret("PutResourcePolicy", lambda s: {"ResourcePolicy": policy(let(s.owner.number, READ))}),
    on_secret("DeleteResourcePolicy"),
    on_secret("RestoreSecret", around=deleted),
    on_secret("DeleteSecret", variant="scheduled"),
    on_secret(
        "DeleteSecret", lambda s: {"ForceDeleteWithoutRecovery": True}, variant="forced",
        conditions=lambda s: [{"Bool": {"secretsmanager:ForceDeleteWithoutRecovery": "true"}}]),
    # Rotation.
    on_secret(
        "RotateSecret", lambda s: {"RotationLambdaARN": s.function, "ClientRequestToken": new_token()}, besides=("lambda:InvokeFunction",),
        conditions=lambda s: [{"ArnEquals": {"secretsmanager:RotationLambdaARN": s.function}}], closed=STEP),
    on_secret("CancelRotateSecret", prepare=Scene.start_rotation),
    on_secret("conclave:RetryRotation", on=("conclave:RetryRotation", ROTATE), prepare=Scene.start_rotation),
    on_secret("conclave:AbandonRotation", on=("conclave:AbandonRotation", "secretsmanager:CancelRotateSecret"), prepare=Scene.start_rotation),
    on_secret(
        "conclave:TestRotation", lambda s: {"FunctionName": s.function.split(":")[-1]}, on=("conclave:TestRotation", ROTATE),
        besides=("lambda:InvokeFunction",), closed=STEP),
    Row(
        "conclave:ReceiveInvocations", lambda s: {"ReceiptId": new_token(), "Functions": [s.function.split(":")[-1]]}, on=(),
        besides=("conclave:ReceiveInvocations",), prepare=Scene.start_rotation, paths=("user", "console", "role", "step"), closed=STEP),
    Row(
        "conclave:CompleteInvocation", lambda s: {"Id": s.notes["id"]}, on=(), besides=("conclave:CompleteInvocation",), prepare=claim_step,
        paths=("user", "console", "role")),
    # Replicas.
    on_secret(
        "ReplicateSecretToRegions", lambda s: {"AddReplicaRegions": [{"Region": AWAY}]}, key=DECRYPT,
        conditions=lambda s: [{"ForAnyValue:StringEquals": {"secretsmanager:AddReplicaRegions": AWAY}}]),
    on_secret("RemoveRegionsFromReplication", lambda s: {"RemoveReplicaRegions": [AWAY]}, prepare=replicate),
    on_secret("StopReplicationToReplica", paths=REPLICAS),
    on_secret(
        "AssociateCrossAccountReplica", lambda s: s.notes["replica"], on=("secretsmanager:AssociateCrossAccountReplica", READ), key=DECRYPT,
        prepare=make_replica, closed=STEP + ABROAD),
    on_secret("DisassociateCrossAccountReplica", lambda s: s.notes["replica"], prepare=associate),
    # Keys: what gives a plaintext, closes or destroys the values under a key, or opens the key to others.
    on_key("Decrypt", lambda s: {"CiphertextBlob": s.notes["blob"]}, STEP, prepare=encrypt),
    Row(
        "kms:ReEncrypt", lambda s: {"CiphertextBlob": s.notes["blob"], "DestinationKeyId": s.key}, on=("kms:ReEncryptFrom", "kms:ReEncryptTo"),
        prepare=encrypt, closed=STEP),
    on_key("GenerateDataKey", lambda s: {"KeySpec": "AES_256"}, STEP),
    on_key("CreateGrant", lambda s: {"GranteePrincipal": s.caller_arn, "Operations": ["Decrypt"]}, STEP),
    on_key("PutKeyPolicy", lambda s: {"PolicyName": "default", "Policy": policy(let(s.owner.number, "kms:*"))}),
    on_key("TagResource", lambda s: {"Tags": [{"TagKey": tag["Key"], "TagValue": tag["Value"]} for tag in TAGS]}, conditions=request_tags),
    on_key("UntagResource", lambda s: {"TagKeys": ["team"]}),
    on_key("DisableKey"),
    on_key("ScheduleKeyDeletion"),
]

# These return no value of a secret or a parameter, and neither change nor destroy one.
OTHERS = {
    "secretsmanager": """
        DescribeSecret GetRandomPassword GetResourcePolicy ListResourcePolicies ListSecretVersionIds ListSecrets ValidateResourcePolicy""",
    "conclave": """
        DescribeBackups DescribeRotationSchedule ListRunners ListSeals
        DescribeCluster DescribeRotation ExplainAccess GetAuditCost GetClusterStatus GetFunctionCode GetSecretUsage GetStatus ListRegions
        DescribeSignIn ListRotations ListSecretAccess ListSignInSessions ListSnapshots SearchAuditRecords SearchSecrets VerifyAuditTrail
        EndConsoleSession ListMissingRights EndSignInSessions RenewConsoleSession SearchParameters WatchSecrets""",
    "cloudtrail": "LookupEvents",
    "ssm": "DescribeParameters ListTagsForResource",
    "kms": """
        CancelKeyDeletion CreateAlias CreateKey DeleteAlias DescribeKey DisableKeyRotation EnableKey EnableKeyRotation Encrypt
        GenerateDataKeyWithoutPlaintext GenerateRandom GetKeyPolicy GetKeyRotationStatus ListAliases ListGrants ListKeyPolicies ListKeyRotations
        ListKeys ListResourceTags ListRetirableGrants RetireGrant RevokeGrant RotateKeyOnDemand UpdateAlias UpdateKeyDescription""",
    # A function reaches secrets by calls of its own, with the rights of its role.
    "lambda": """
        AddPermission CreateFunction DeleteFunction GetFunction GetFunctionCodeSigningConfig GetFunctionConcurrency GetFunctionConfiguration GetPolicy
        Invoke ListFunctions ListTags ListVersionsByFunction RemovePermission TagResource UntagResource UpdateFunctionCode
        UpdateFunctionConfiguration""",
    "sts": "AssumeRole AssumeRoleWithWebIdentity GetAccessKeyInfo GetCallerIdentity GetConsoleSession GetFederationToken GetSessionToken",
    "iam": """
        AddClientIDToOpenIDConnectProvider AddRoleToInstanceProfile AddUserToGroup AttachGroupPolicy AttachRolePolicy AttachUserPolicy
        CreateAccessKey CreateAccountAlias CreateGroup CreateInstanceProfile CreateOpenIDConnectProvider CreatePolicy CreatePolicyVersion
        CreateRole CreateUser DeleteAccessKey DeleteAccountAlias DeleteGroup DeleteGroupPolicy DeleteInstanceProfile DeleteLoginProfile
        DeleteOpenIDConnectProvider DeletePolicy DeletePolicyVersion DeleteRole DeleteRolePermissionsBoundary DeleteRolePolicy DeleteUser
        DeleteUserPermissionsBoundary DeleteUserPolicy DetachGroupPolicy DetachRolePolicy DetachUserPolicy GetAccessKeyLastUsed
        GetAccountAuthorizationDetails GetAccountSummary GetGroup GetGroupPolicy GetInstanceProfile GetLoginProfile GetOpenIDConnectProvider
        GetPolicy GetPolicyVersion GetRole GetRolePolicy GetUser GetUserPolicy ListAccessKeys ListAccountAliases ListAttachedGroupPolicies
        ListAttachedRolePolicies ListAttachedUserPolicies ListEntitiesForPolicy ListGroupPolicies ListGroups ListGroupsForUser
        ListInstanceProfileTags ListInstanceProfiles ListInstanceProfilesForRole ListMFADevices ListOpenIDConnectProviderTags
        ListOpenIDConnectProviders ListPolicies ListPolicyTags ListPolicyVersions ListRolePolicies ListRoleTags ListRoles ListSSHPublicKeys
        ListServiceSpecificCredentials ListSigningCertificates ListUserPolicies ListUserTags ListUsers ListVirtualMFADevices PutGroupPolicy
        PutRolePermissionsBoundary PutRolePolicy PutUserPermissionsBoundary PutUserPolicy RemoveClientIDFromOpenIDConnectProvider
        RemoveRoleFromInstanceProfile RemoveUserFromGroup SetDefaultPolicyVersion SimulateCustomPolicy SimulatePrincipalPolicy TagInstanceProfile
        TagOpenIDConnectProvider TagPolicy TagRole TagUser UntagInstanceProfile UntagOpenIDConnectProvider UntagPolicy UntagRole UntagUser
        UpdateAccessKey UpdateAssumeRolePolicy UpdateGroup UpdateOpenIDConnectProviderThumbprint UpdateRole UpdateRoleDescription UpdateUser""",
}


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    regions = Regions(tmp_path_factory.mktemp("denials"))
    try:
        yield World(regions)
    finally:
        regions.end()


def test_every_operation_of_the_server_is_in_the_table(make_node):
    node = make_node().start(options=["--ops-listen", "127.0.0.1:0"])
    file = node.data / "ops-address"
    address = wait_for(lambda: file.exists() and file.read_text().strip(), 30, "the ops listener")
    # The server has a counter for each operation that it routes.
    with urlopen(f"http://{address}/metrics", timeout=30) as page:
        counted = re.findall(r'^conclave_requests_total\{service="([^"]+)",operation="([^"]+)"', page.read().decode(), re.MULTILINE)
    tested = {row.operation for row in ROWS}
    others = {f"{service}:{name}" for service, names in OTHERS.items() for name in names.split()}
    assert {":".join(pair) for pair in counted} - {"other:other"} == tested | others
    assert not tested & others


MATRIX = [
    pytest.param(row, path, id=" ".join(filter(None, (row.operation, row.variant, "-", path)))) for row in ROWS for path in row.paths or DIRECT]


def traits(row: Row, path: str) -> set:
    """The default run has every row on an open path, and every path with a read and with a change."""
    return {("closed", path)} if path in row.closed else {(row.operation, row.variant), (path, row.returns_value)}


@pytest.mark.parametrize(("row", "path"), sample(MATRIX, traits))
def test_each_deny_refuses_the_call_and_without_it_the_call_succeeds(world, row, path):
    scene = Scene(world, row)
    PATHS[path](scene)
    row.prepare(scene)
    if path in row.closed:
        assert scene.attempt() != "ok"
        return
    outcomes = {}
    for place, statement in denials(scene):
        if row.returns_value:
            assert scene.attempt() == "ok"
        with place(scene, statement):
            outcomes[f"{place.__name__}: {statement}"] = scene.attempt()
    assert outcomes
    assert {denial: outcome for denial, outcome in outcomes.items() if outcome != "denied"} == {}
    assert scene.attempt() == "ok"
