"""An explicit Deny applies on every access path. Each operation that returns, changes or destroys a secret or parameter
is tested on each path against each kind of Deny.

Add each new server operation to `ROWS`, or its name to `OTHERS`. A new service with a JSON protocol also needs its
prefix in `support.denials.TARGETS`. That module also defines the paths and the kinds of Deny.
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

from support.denials import DIRECT, PATHS, REPLICAS, TAGS, Row, Scenario, SharedRegions, denials, signed_in
from support.functions import Invocation, policy
from support.keys import allow_statement
from support.marks import sample
from support.node import new_name, new_token, new_value
from support.regions import AWAY
from support.running import running_regions
from support.sign_in import ScriptedProvider
from support.signing_keys import MAC, SIGN
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam", "secretsmanager", "parameterstore")

READ = "secretsmanager:GetSecretValue"
ROTATE = "secretsmanager:RotateSecret"
DECRYPT = ("kms:Decrypt",)
WRITE = ("kms:GenerateDataKey", "kms:Decrypt")
# Paths for `closed`. A rotation step can write only to its own secret, but can read whatever its role allows.
STEP = ("step",)
ABROAD = ("other account",)


def equals(key: str, value: str) -> dict:
    return {"StringEquals": {key: value}}


def on_secret(operation: str, members: Any = lambda scene: {}, **more: Any) -> Row:
    """`members` returns the request members other than `SecretId`."""
    return Row(
        operation if ":" in operation else f"secretsmanager:{operation}",
        lambda scene: {"SecretId": scene.arn, **members(scene)},
        **more,
    )


def on_key(
    operation: str, members: Any = lambda scene: {}, closed: tuple[str, ...] = STEP + ABROAD, **more: Any
) -> Row:
    return Row(f"kms:{operation}", lambda scene: {"KeyId": scene.key, **members(scene)}, closed=closed, **more)


def as_read(row: Row) -> Row:
    return replace(row, on=(READ,), key=DECRYPT, returns_value=True, paths=tuple(PATHS))


def read_rows() -> Iterator[Row]:
    """Yields rows that read the current version, and the previous version by label and by ID."""
    versions: list[tuple[str, Any]] = [
        ("", None),
        ("VersionStage", lambda scene: "AWSPREVIOUS"),
        ("VersionId", lambda scene: scene.previous),
    ]
    for member, version in versions:

        def chosen(scene: Scenario, member: str = member, version: Any = version) -> dict:
            return {member: version(scene)} if member else {}

        def parameter(scene: Scenario, chosen: Any = chosen) -> str:
            return ":".join([f"/aws/reference/secretsmanager/{scene.name}", *chosen(scene).values()])

        more = {
            "variant": member,
            "conditions": lambda s, chosen=chosen: [equals(f"secretsmanager:{k}", v) for k, v in chosen(s).items()],
        }
        yield as_read(on_secret("GetSecretValue", chosen, **more))
        for operation, members in (
            ("ssm:GetParameter", lambda s, name=parameter: {"Name": name(s), "WithDecryption": True}),
            ("ssm:GetParameters", lambda s, name=parameter: {"Names": ["/none", name(s)], "WithDecryption": True}),
        ):
            yield as_read(Row(operation, members, besides=(operation,), closed=STEP + ABROAD, **more))
    batch = "secretsmanager:BatchGetSecretValue"
    yield as_read(Row(batch, lambda s: {"SecretIdList": [s.arn]}, "ids", besides=(batch,)))
    yield as_read(
        Row(
            batch,
            lambda s: {"OptionalSecretIds": [s.arn]},
            "optional",
            besides=(batch,),
            conditions=lambda s: [equals("secretsmanager:VersionStage", "AWSCURRENT")],
        )
    )
    yield as_read(
        Row(
            batch,
            lambda s: {"Filters": [{"Key": "name", "Values": [s.name]}]},
            "filters",
            besides=(batch, "secretsmanager:ListSecrets"),
            closed=ABROAD,
        )
    )


def value(scene: Scenario) -> dict:
    return {"SecretString": new_value(), "ClientRequestToken": new_token()}


def name_new_secret(scene: Scenario) -> None:
    name = scene.notes["new name"] = new_name()
    scene.notes["new arn"] = f"arn:aws:secretsmanager:*:*:secret:{name}-??????"


@contextmanager
def while_deleted(scene: Scenario) -> Iterator[None]:
    scene.owner.sm.delete_secret(SecretId=scene.arn)
    yield
    scene.owner.sm.restore_secret(SecretId=scene.arn)


def replicate(scene: Scenario) -> None:
    scene.owner.sm.replicate_secret_to_regions(SecretId=scene.arn, AddReplicaRegions=[{"Region": AWAY}])


def make_replica(scene: Scenario) -> None:
    scene.notes["replica"] = {"CrossAccountReplicaARN": scene.new_account_replica()[0]}


def associate(scene: Scenario) -> None:
    make_replica(scene)
    scene.owner.sm.associate_cross_account_replica(SecretId=scene.arn, **scene.notes["replica"])


def encrypt(scene: Scenario) -> None:
    scene.notes["blob"] = base64.b64encode(
        scene.owner.kms.encrypt(KeyId=scene.key, Plaintext=b"text")["CiphertextBlob"]
    ).decode()


def on_signing_key(operation: str, spec: str, members: dict, conditions: dict, proof: tuple[str, ...] = ()) -> Row:
    """`proof` names the client's method that makes the signature or MAC to verify, and its member."""

    def prepare(scene: Scenario) -> None:
        scene.key = scene.new_key(scene.owner, KeySpec=spec, KeyUsage=conditions["kms:KeyUsage"])
        scene.notes["members"] = dict(members)
        if proof:
            scene.notes["members"][proof[1]] = getattr(scene.owner.kms, proof[0])(KeyId=scene.key, **members)[proof[1]]

    def encoded(scene: Scenario) -> dict:
        pairs = scene.notes["members"].items()
        return {name: base64.b64encode(it).decode() if isinstance(it, bytes) else it for name, it in pairs}

    pairs = {"kms:KeySpec": spec, **conditions}.items()
    return on_key(operation, encoded, STEP, prepare=prepare, conditions=lambda _: [equals(*pair) for pair in pairs])


SIGNING = {"kms:KeyUsage": "SIGN_VERIFY", "kms:SigningAlgorithm": "ECDSA_SHA_256", "kms:MessageType": "RAW"}
AUTHENTICATING = {"kms:KeyUsage": "GENERATE_VERIFY_MAC", "kms:MacAlgorithm": "HMAC_SHA_256"}


def claim_step(scene: Scenario) -> None:
    scene.start_rotation()
    scene.notes["id"] = Invocation(scene.node, scene.function).invocation["Id"]


def request_tags(scene: Scenario) -> list[dict]:
    return [equals("aws:RequestTag/env", "prod"), {"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}}]


def parameter_rows() -> Iterator[Row]:
    def row(operation: str, members: Any, **more: Any) -> Row:
        more = {"paths": ("role",), "variant": "parameter", "prepare": lambda scene: scene.parameter, **more}
        return Row(f"ssm:{operation}", members, of_parameter=True, **more)

    def read(operation: str, members: Any, **more: Any) -> Row:
        return row(
            operation,
            lambda s: {**members(s), "WithDecryption": True},
            key=DECRYPT,
            returns_value=True,
            closed=STEP + ABROAD,
            **{"paths": ("user", "other account"), **more},
        )

    def tagged(scene: Scenario) -> dict:
        return {"ResourceType": "Parameter", "ResourceId": scene.parameter}

    def name_new(scene: Scenario) -> None:
        scene.notes["new arn"] = f"arn:aws:ssm:*:*:parameter/{scene.name}"

    def flag(key: str) -> Any:
        return lambda scene: [equals(key, "true")]

    yield read("GetParameter", lambda s: {"Name": s.parameter}, paths=DIRECT)
    yield read(
        "GetParameter",
        lambda s: {"Name": f"arn:aws:ssm:{s.node.region}:{s.owner.number}:parameter{s.parameter}:old"},
        variant="ARN, label",
    )
    yield read("GetParameters", lambda s: {"Names": ["/none", f"{s.parameter}:1"]})
    yield read(
        "GetParameters",
        lambda s: {"OptionalNames": [s.parameter]},
        variant="optional",
        on=("ssm:GetParameter", "ssm:GetParameters"),
    )
    yield read("GetParameterHistory", lambda s: {"Name": s.parameter})
    yield read(
        "GetParametersByPath",
        lambda s: {"Path": f"/{s.name}", "Recursive": True},
        on=("ssm:GetParametersByPath", "ssm:GetParameter", "ssm:GetParameters"),
    )
    yield row(
        "PutParameter",
        lambda s: {"Name": s.parameter, "Value": new_value(), "Overwrite": True},
        key=("kms:Encrypt",),
        conditions=flag("ssm:Overwrite"),
    )
    yield row(
        "PutParameter",
        lambda s: {
            "Name": f"/{s.name}",
            "Value": new_value(),
            "Type": "SecureString",
            "KeyId": s.key,
            "Tags": TAGS,
            "Tier": "Advanced",
        },
        variant="new",
        on=("ssm:PutParameter", "ssm:AddTagsToResource"),
        key=("kms:GenerateDataKey",),
        conditions=request_tags,
        is_new=True,
        prepare=name_new,
    )
    yield row("LabelParameterVersion", lambda s: {"Name": s.parameter, "Labels": ["old"]})
    yield row("UnlabelParameterVersion", lambda s: {"Name": s.parameter, "Labels": ["old"], "ParameterVersion": 1})
    yield row("AddTagsToResource", lambda s: {**tagged(s), "Tags": TAGS}, conditions=request_tags)
    yield row(
        "RemoveTagsFromResource", lambda s: {**tagged(s), "TagKeys": ["team"]}, conditions=lambda s: request_tags(s)[1:]
    )
    yield row("DeleteParameter", lambda s: {"Name": s.parameter})
    yield row("DeleteParameters", lambda s: {"Names": ["/a/none", s.parameter]})


ROWS = [
    *read_rows(),
    *parameter_rows(),
    # Changes.
    Row(
        "secretsmanager:CreateSecret",
        lambda s: {"Name": s.notes["new name"], "KmsKeyId": s.key, "Tags": TAGS, **value(s)},
        on=("secretsmanager:CreateSecret", "secretsmanager:TagResource"),
        key=WRITE,
        conditions=request_tags,
        is_new=True,
        prepare=name_new_secret,
        closed=STEP,
    ),
    on_secret("PutSecretValue", value, key=WRITE),
    on_secret("UpdateSecret", value, variant="value", key=WRITE),
    on_secret(
        "UpdateSecret", lambda s: {"KmsKeyId": s.key, "ClientRequestToken": new_token()}, variant="key", key=WRITE
    ),
    on_secret(
        "UpdateSecretVersionStage",
        lambda s: {"VersionStage": "AWSCURRENT", "MoveToVersionId": s.previous, "RemoveFromVersionId": s.current},
        conditions=lambda s: [equals("secretsmanager:VersionStage", "AWSCURRENT")],
    ),
    on_secret("TagResource", lambda s: {"Tags": TAGS}, conditions=request_tags),
    on_secret("UntagResource", lambda s: {"TagKeys": ["team"]}, conditions=lambda s: request_tags(s)[1:]),
    on_secret("PutResourcePolicy", lambda s: {"ResourcePolicy": policy(allow_statement(s.owner.number, READ))}),
    on_secret("DeleteResourcePolicy"),
    on_secret("RestoreSecret", around=while_deleted),
    on_secret("DeleteSecret", variant="scheduled"),
    on_secret(
        "DeleteSecret",
        lambda s: {"ForceDeleteWithoutRecovery": True},
        variant="forced",
        conditions=lambda s: [{"Bool": {"secretsmanager:ForceDeleteWithoutRecovery": "true"}}],
    ),
    # Rotation.
    on_secret(
        "RotateSecret",
        lambda s: {"RotationLambdaARN": s.function, "ClientRequestToken": new_token()},
        besides=("lambda:InvokeFunction",),
        conditions=lambda s: [{"ArnEquals": {"secretsmanager:RotationLambdaARN": s.function}}],
        closed=STEP,
    ),
    on_secret("CancelRotateSecret", prepare=Scenario.start_rotation),
    on_secret("conclave:RetryRotation", on=("conclave:RetryRotation", ROTATE), prepare=Scenario.start_rotation),
    on_secret(
        "conclave:AbandonRotation",
        on=("conclave:AbandonRotation", "secretsmanager:CancelRotateSecret"),
        prepare=Scenario.start_rotation,
    ),
    on_secret(
        "conclave:TestRotation",
        lambda s: {"FunctionName": s.function.split(":")[-1]},
        on=("conclave:TestRotation", ROTATE),
        besides=("lambda:InvokeFunction",),
        closed=STEP,
    ),
    Row(
        "conclave:ReceiveInvocations",
        lambda s: {"ReceiptId": new_token(), "Functions": [s.function.split(":")[-1]], "SupportsLoginShapes": True},
        on=(),
        besides=("conclave:ReceiveInvocations",),
        prepare=Scenario.start_rotation,
        paths=("user", "console", "role", "step"),
        closed=STEP,
    ),
    Row(
        "conclave:CompleteInvocation",
        lambda s: {"Id": s.notes["id"]},
        on=(),
        besides=("conclave:CompleteInvocation",),
        prepare=claim_step,
        paths=("user", "console", "role"),
    ),
    # Replicas.
    on_secret(
        "ReplicateSecretToRegions",
        lambda s: {"AddReplicaRegions": [{"Region": AWAY}]},
        key=DECRYPT,
        conditions=lambda s: [{"ForAnyValue:StringEquals": {"secretsmanager:AddReplicaRegions": AWAY}}],
    ),
    on_secret("RemoveRegionsFromReplication", lambda s: {"RemoveReplicaRegions": [AWAY]}, prepare=replicate),
    on_secret("StopReplicationToReplica", paths=REPLICAS),
    on_secret(
        "AssociateCrossAccountReplica",
        lambda s: s.notes["replica"],
        on=("secretsmanager:AssociateCrossAccountReplica", READ),
        key=DECRYPT,
        prepare=make_replica,
        closed=STEP + ABROAD,
    ),
    on_secret("DisassociateCrossAccountReplica", lambda s: s.notes["replica"], prepare=associate),
    # Keys: operations that return plaintext, sign, make a key's values unreadable, or give others access to the key.
    on_key("Decrypt", lambda s: {"CiphertextBlob": s.notes["blob"]}, STEP, prepare=encrypt),
    Row(
        "kms:ReEncrypt",
        lambda s: {"CiphertextBlob": s.notes["blob"], "DestinationKeyId": s.key},
        on=("kms:ReEncryptFrom", "kms:ReEncryptTo"),
        prepare=encrypt,
        closed=STEP,
    ),
    on_key("GenerateDataKey", lambda s: {"KeySpec": "AES_256"}, STEP),
    on_signing_key("Sign", "ECC_NIST_P256", SIGN, SIGNING),
    on_signing_key("Verify", "ECC_NIST_P256", SIGN, SIGNING, ("sign", "Signature")),
    on_signing_key("GetPublicKey", "ECC_NIST_P256", {}, {"kms:KeyUsage": "SIGN_VERIFY"}),
    on_signing_key("GenerateMac", "HMAC_256", MAC, AUTHENTICATING),
    on_signing_key("VerifyMac", "HMAC_256", MAC, AUTHENTICATING, ("generate_mac", "Mac")),
    on_key("CreateGrant", lambda s: {"GranteePrincipal": s.caller_arn, "Operations": ["Decrypt"]}, STEP),
    on_key(
        "PutKeyPolicy", lambda s: {"PolicyName": "default", "Policy": policy(allow_statement(s.owner.number, "kms:*"))}
    ),
    on_key(
        "TagResource",
        lambda s: {"Tags": [{"TagKey": tag["Key"], "TagValue": tag["Value"]} for tag in TAGS]},
        conditions=request_tags,
    ),
    on_key("UntagResource", lambda s: {"TagKeys": ["team"]}),
    on_key("DisableKey"),
    on_key("ScheduleKeyDeletion"),
]

# Operations that do not return, change or destroy a secret or parameter value.
OTHERS = {
    "secretsmanager": """
        DescribeSecret GetRandomPassword GetResourcePolicy ListResourcePolicies ListSecretVersionIds ListSecrets ValidateResourcePolicy
        HoldSecrets""",
    "conclave": """
        CheckStandby CompareSecretAccess ConfirmRevocation DescribeBackups DescribeRotationSchedule ListRunners ListSeals PlanRotation
        BindLogin DescribeFunctionRole DescribeGrantPolicy
        ApplyAccessGrant DescribePerson EditPolicyGrant ListExposedValues PlanAccessGrants
        DeleteAccessGrant ListAccessGrants PutAccessGrant ListRequestableAccess ListRequestableNames DescribeOwnAccess
        ApproveAccessRequest CreateAccessRequest DenyAccessRequest EndAccessRequest ListAccessRequests
        DescribeCluster DescribeRotation ExplainAccess GetAuditCost GetClusterStatus GetFunctionCode GetSecretUsage GetStatus ListRegions
        DescribeSignIn ListRotations ListSecretAccess ListSignInSessions ListSnapshots SearchAuditRecords SearchSecrets VerifyAuditTrail
        EndConsoleSession ListMissingRights EndSignInSessions RenewConsoleSession SearchParameters WatchSecrets""",
    "cloudtrail": "LookupEvents",
    "ssm": "DescribeParameters ListTagsForResource",
    "kms": """
        CancelKeyDeletion CreateAlias CreateKey DeleteAlias DescribeKey DisableKeyRotation EnableKey EnableKeyRotation Encrypt
        GenerateDataKeyWithoutPlaintext GenerateRandom GetKeyPolicy GetKeyRotationStatus ListAliases ListGrants ListKeyPolicies ListKeyRotations
        ListKeys ListResourceTags ListRetirableGrants RetireGrant RevokeGrant RotateKeyOnDemand UpdateAlias UpdateKeyDescription""",
    # A function accesses secrets through its own calls, with its role's permissions.
    "lambda": """
        AddPermission CreateFunction DeleteFunction GetFunction GetFunctionCodeSigningConfig GetFunctionConcurrency GetFunctionConfiguration GetPolicy
        Invoke ListFunctions ListTags ListVersionsByFunction RemovePermission TagResource UntagResource UpdateFunctionCode
        UpdateFunctionConfiguration""",
    "sts": (
        "AssumeRole AssumeRoleWithWebIdentity GetAccessKeyInfo GetCallerIdentity "
        "GetConsoleSession GetFederationToken GetSessionToken"
    ),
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
def shared_regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SharedRegions]:
    with (
        running_regions(tmp_path_factory.mktemp("denials")) as regions,
        ScriptedProvider(tmp_path_factory.mktemp("provider")) as provider,
    ):
        yield SharedRegions(regions, provider)


def test_every_server_operation_is_in_the_table(make_node):
    node = make_node().start(options=["--ops-listen", "127.0.0.1:0"])
    file = node.data / "ops-address"
    address = wait_for(lambda: file.exists() and file.read_text().strip(), 30, "the ops listener")
    # The server has a counter for each operation that it routes.
    with urlopen(f"http://{address}/metrics", timeout=30) as page:
        counted = re.findall(
            r'^conclave_requests_total\{service="([^"]+)",operation="([^"]+)"', page.read().decode(), re.MULTILINE
        )
    tested = {row.operation for row in ROWS}
    others = {f"{service}:{name}" for service, names in OTHERS.items() for name in names.split()}
    assert {":".join(pair) for pair in counted} - {"other:other"} == tested | others
    assert not tested & others


MATRIX = [
    pytest.param(row, path, id=" ".join(filter(None, (row.operation, row.variant, "-", path))))
    for row in ROWS
    for path in row.paths or DIRECT
]


def sampling_keys(row: Row, path: str) -> set:
    """Picks the default sample: every row on one open path, and every path with one read and one change."""
    return {("closed", path)} if path in row.closed else {(row.operation, row.variant), (path, row.returns_value)}


@pytest.mark.parametrize(("row", "path"), sample(MATRIX, sampling_keys))
def test_call_is_refused_by_each_deny_and_succeeds_without_it(shared_regions, row, path):
    scene = Scenario(shared_regions, row)
    PATHS[path](scene)
    row.prepare(scene)
    if path in row.closed:
        assert scene.attempt() != "ok"
        return
    check_denials(scene)


# The rows, by operation and variant, that run under a grant narrower than `admin`.
GRANT_RIGHTS = {
    (READ, ""): "read",
    ("secretsmanager:BatchGetSecretValue", "ids"): "read",
    ("secretsmanager:PutSecretValue", ""): "write",
    ("ssm:GetParametersByPath", "parameter"): "read",
    ("ssm:PutParameter", "parameter"): "write",
}


@pytest.mark.parametrize(("operation", "variant"), GRANT_RIGHTS)
def test_grant_of_a_pattern_is_refused_by_each_deny(shared_regions, operation, variant):
    (row,) = [row for row in ROWS if (row.operation, row.variant) == (operation, variant)]
    scene = Scenario(shared_regions, row)
    pattern = f"ssm:/{scene.name}/*" if row.of_parameter else scene.name
    signed_in(scene, Right=GRANT_RIGHTS[operation, variant], Pattern=pattern)
    row.prepare(scene)
    check_denials(scene)


def check_denials(scene: Scenario) -> None:
    row = scene.row
    outcomes = {}
    for place, statement in denials(scene):
        if row.returns_value:
            assert scene.attempt() == "ok"
        with place(scene, statement):
            outcomes[f"{place.__name__}: {statement}"] = scene.attempt()
    assert outcomes
    assert {denial: outcome for denial, outcome in outcomes.items() if outcome != "denied"} == {}
    assert scene.attempt() == "ok"
