"""Builds the largest valid input of each operation.

Every member is as long as botocore's model allows or, where the model has no limit, as Conclave allows.
"""

from __future__ import annotations

import json
import os
import random
import re
import uuid
from functools import cached_property
from typing import Any

from botocore import xform_name

from support.costs import MIB, model
from support.functions import TRUST, make_role, policy, register, zip_archive
from support.identity_provider import IdentityProvider
from support.keys import allow_statement, make_key
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.signing_keys import signing_key

LONGEST_MESSAGE = b"m" * 4_096

ALLOW = {"Effect": "Allow", "Action": "*", "Resource": "*"}
REMINDER = {"Type": "NoChangeNotification", "Version": "1.0", "Attributes": {"After": "999999", "Unit": "Days"}}
ZIP_BYTES = 50 * MIB - 1

# Members that need a value from an earlier response, conflict with another member, or request an unsupported feature.
OMITTED = {
    "Marker",
    "NextToken",
    "Qualifier",
    "RevisionId",
    "DryRun",
    "DryRunModifiers",
    "SerialNumber",
    "TokenCode",
    "ProvidedContexts",
    "ProviderId",
    "MinimumSessionTokenSize",
    "SecretBinary",
    "RotationToken",
    "AddReplicaRegions",
    "CrossAccountPrimaryARN",
    "KmsKeyId",
    "Type",
    "ReplicationRoleARN",
    "ReplicaRestriction",
    "VersionId",
    "RotationRules",
    "ExternalSecretRotationMetadata",
    "ExternalSecretRotationRoleArn",
    "ForceDeleteWithoutRecovery",
    "RemoveFromVersionId",
    "Recipient",
    "GrantTokens",
    "GrantToken",
    "CustomKeyStoreId",
    "XksKeyId",
    "Origin",
    "MultiRegion",
    "KeySpec",
    "CustomerMasterKeySpec",
    "KeyUsage",
    "EncryptionAlgorithm",
    "SourceEncryptionAlgorithm",
    "DestinationEncryptionAlgorithm",
    "GranteeServicePrincipal",
    "RetiringServicePrincipal",
    "IncludeKeyMaterial",
    "ResourceOwners",
    "StartTime",
    "EndTime",
    "EventCategory",
    "ContextProvider",
    "IdentityCenterInstanceArn",
    "ResourceOwner",
    "CallerArn",
    "ResourceHandlingOption",
    "OrderedOrganizationPolicyInputList",
    "PolicyExclusionList",
    "TransitiveTagKeys",
}
# The optional Lambda members that Conclave reads.
LAMBDA_MEMBERS = {
    "Runtime",
    "Handler",
    "Description",
    "Timeout",
    "MemorySize",
    "Environment",
    "Variables",
    "Tags",
    "ZipFile",
    "Role",
    "Payload",
    "MaxItems",
}
# Conclave's limits on lists that are unbounded in the model.
COUNTS = {"Tags": 50, "TagKeys": 500, "ClientIDList": 100, "ThumbprintList": 5, "ActionNames": 400, "ResourceArns": 400}


def text(length: int, pattern: str | None = None) -> str:
    """Returns a unique string. If the pattern allows, it uses letters with combining marks, which are the slowest to
    compare.
    """
    start = "n" + uuid.uuid4().hex
    costly = (start[:9] + "e\u0301" * length)[:length]
    try:
        if pattern is None or re.fullmatch(pattern, costly):
            return costly
    except re.error:  # Java's \p{L}: letters, but no marks
        return (start[:9] + "\ud55c" * length)[:length]
    return (start + "a" * length)[:length]


def pad_document(document: str, length: int) -> str:
    return document[:-1] + " " * (length - len(document)) + "}"


def wildcards(length: int, **statement: Any) -> str:
    """Returns a policy of about `length` characters, mostly wildcard patterns that every evaluation must try."""
    patterns = [f"arn:aws:s3:::*{'a' * 60}b{number}*" for number in range((length - 300) // 86)]
    return policy({**ALLOW, "Resource": [*patterns, "*"], **statement})


def parameter_tags() -> list[dict]:
    return [{"Key": text(128, r"\p{L}"), "Value": text(256, r"\p{L}")} for _ in range(COUNTS["Tags"])]


def largest_zip() -> bytes:
    return zip_archive({"bootstrap": random.Random(1).randbytes(ZIP_BYTES - len(zip_archive({"bootstrap": b""})))})


class LargestInput:
    """Builds the input of one call. The resources that it refers to are created on first use."""

    def __init__(self, node: Node, service: str, operation: str) -> None:
        self.node = node
        self.service = service
        self.operation = operation
        self.iam = node.client(service="iam")
        self.kms = node.client(service="kms")

    @property
    def members(self) -> dict:
        shape = model(self.service).operation_model(self.operation).input_shape
        members = self._structure(shape) if shape else {}
        self._prepare(members)
        return members

    @property
    def required(self) -> dict:
        """Returns only the required members, with short policy documents."""
        shape = model(self.service).operation_model(self.operation).input_shape
        members = self._structure(shape, only=shape.required_members)
        short = {
            "Code": {},
            "ActionNames": ["iam:GetUser"],
            "PolicyInputList": [policy(ALLOW)],
            "Tags": [] if self.service != "lambda" else {},
        }
        short |= {"PolicyDocument": policy(ALLOW), "AssumeRolePolicyDocument": policy(TRUST), "TagKeys": ["key"]}
        return {name: short.get(name, value) for name, value in members.items()}

    # -- values derived from the model

    def _structure(self, shape: Any, only: list | None = None) -> dict:
        members = {}
        for name, member in shape.members.items():
            if only is not None and name not in only:
                continue
            known = self._known(name)
            is_wanted = name not in OMITTED and (self.service != "lambda" or name in LAMBDA_MEMBERS)
            if known is not NotImplemented:
                members[name] = known
            elif is_wanted or name in shape.required_members:
                members[name] = self._value(name, member)
        return {name: value for name, value in members.items() if value is not None}

    def _value(self, name: str, shape: Any) -> Any:
        most = shape.metadata.get("max")
        if shape.type_name == "structure":
            return self._structure(shape)
        if shape.type_name == "list":
            count = min(most or 1000, COUNTS.get(name, most or 10))
            return [self._value(name, shape.member) for _ in range(count)]
        if shape.type_name == "map":
            return {text(128): text(256) for _ in range(COUNTS[name])}
        if shape.type_name == "string":
            return shape.enum[0] if shape.enum else text(most or 1024, shape.metadata.get("pattern"))
        if shape.type_name == "blob":
            return os.urandom(most)
        return False if shape.type_name == "boolean" else most

    # -- values that the model cannot supply

    def _known(self, name: str) -> Any:
        """Returns the member's value, NotImplemented to derive it from the model, or None to omit the member."""
        is_new = self.operation == "Create" + name.removesuffix("Name")
        context = {"k" * 4_000: "v" * 4_150}
        by_operation = {
            "BatchGetSecretValue.SecretIdList": lambda: [self._new_secret() for _ in range(20)],
            "BatchGetSecretValue.Filters": lambda: None,
            "BatchGetSecretValue.MaxResults": lambda: None,
            "CreateSecret.Name": lambda: text(512, "[a-z0-9]+"),
            "DeleteSecret.RecoveryWindowInDays": lambda: 30,
            "ReplicateSecretToRegions.AddReplicaRegions": lambda: [
                {"Region": f"{'a' * 120}-{number}"} for number in range(256)
            ],
            "GetSecretValue.VersionStage": lambda: "AWSCURRENT",
            "GetRandomPassword.ExcludeCharacters": lambda: "\u0301" * 4_096,
            "UpdateSecretVersionStage.MoveToVersionId": lambda: self.node.client().get_secret_value(
                SecretId=self.secret
            )["VersionId"],
            "CreateOpenIDConnectProvider.Url": lambda: f"https://{new_name('')}.invalid/".ljust(255, "a"),
            "CreatePolicy.PolicyDocument": lambda: pad_document(wildcards(6_144), 131_072),
            "UpdateAssumeRolePolicy.PolicyDocument": lambda: pad_document(policy(TRUST), 131_072),
            "GetPolicyVersion.VersionId": lambda: "v1",
            "SetDefaultPolicyVersion.VersionId": lambda: "v1",
            "DeletePolicyVersion.VersionId": lambda: self.iam.create_policy_version(
                PolicyArn=self.managed_policy, PolicyDocument=policy(ALLOW)
            )["PolicyVersion"]["VersionId"],
            "AddClientIDToOpenIDConnectProvider.ClientID": lambda: text(255),
            "CreateGrant.Constraints": lambda: {
                "EncryptionContextSubset": {f"k{number}": "v" * 384 for number in range(8)}
            },
            "CreateGrant.Operations": lambda: [
                "Encrypt",
                "Decrypt",
                "GenerateDataKey",
                "ReEncryptFrom",
                "ReEncryptTo",
                "CreateGrant",
            ],
            "CreateAlias.AliasName": lambda: new_name("alias/").ljust(256, "a"),
            "GetParameters.Names": lambda: [
                *(f"/aws/reference/secretsmanager/{self._new_secret(4_096)}" for _ in range(5)),
                *(self._new_parameter() for _ in range(5)),
            ],
            "DeleteParameters.Names": lambda: [self._new_parameter() for _ in range(10)],
            "PutParameter.Name": lambda: f"/{new_name('')}/".ljust(950, "a"),
            "PutParameter.Type": lambda: "SecureString",
            "PutParameter.Tier": lambda: "Advanced",
            "PutParameter.DataType": lambda: "text",
            "GetParameterHistory.Name": lambda: self._new_parameter(versions=50),
            "GetParametersByPath.Path": lambda: [self._new_parameter(path) for path in [f"/{new_name('')}"] * 10][
                0
            ].rsplit("/", 1)[0],
            "GetParametersByPath.ParameterFilters": lambda: [
                {"Key": "KeyId", "Values": [*(text(1_024) for _ in range(49)), self.key]}
            ],
            "DescribeParameters.Filters": lambda: None,
            "DescribeParameters.ParameterFilters": lambda: [
                {"Key": "Name", "Option": "Contains", "Values": [*(text(1_024) for _ in range(49)), "a"]},
                *({"Key": f"tag:{number}", "Values": [text(40) for _ in range(50)]} for number in range(70)),
            ],
            "GetParameter.Name": lambda: f"/aws/reference/secretsmanager/{self.secret}",
            "AddPermission.Action": lambda: "lambda:InvokeFunction",
            "RemovePermission.StatementId": lambda: "for-rotation",
            "Invoke.InvocationType": lambda: "Event",
            "Invoke.Payload": lambda: json.dumps([0] * ((192 << 10) // 2 - 1), separators=(",", ":")),
        }
        by_service = {
            "secretsmanager.SecretString": lambda: "\x01" * 65_536,
            "secretsmanager.PolicyName": lambda: None,
            "secretsmanager.ResourcePolicy": lambda: pad_document(
                policy(*[allow_statement(ACCOUNT, "secretsmanager:*")] * 100), 20_480
            ),
            "secretsmanager.Filters": lambda: [{"Key": "all", "Values": [" ".join(["a" * 50] * 10)] * 10}] * 10,
            "secretsmanager.CrossAccountReplicaARN": lambda: (
                f"arn:aws:secretsmanager:{self.node.region}:{'9' * 12}:secret:{'a' * 512}-AbCdEf"
            ),
            "secretsmanager.RemoveReplicaRegions": lambda: [f"{'a' * 120}-{number}" for number in range(256)],
            **dict.fromkeys(["ssm.Name", "ssm.ResourceId"], self._new_parameter),
            "ssm.ResourceType": lambda: "Parameter",
            "ssm.ParameterVersion": lambda: 1,
            "ssm.Value": lambda: "\U0001f511" * 8_192,
            "ssm.Tags": parameter_tags,
            "ssm.Labels": lambda: [text(100, "[a-z0-9]+") for _ in range(10)],
            "ssm.AllowedPattern": lambda: "(?:." + "|a" * 509 + ")*",
            "ssm.Policies": lambda: json.dumps([REMINDER] * 10).ljust(4_096),
            "kms.Policy": lambda: pad_document(policy(*[allow_statement(ACCOUNT, "kms:*")] * 100), 32_768),
            "kms.PolicyName": lambda: "default",
            "kms.Message": lambda: LONGEST_MESSAGE,
            "kms.SigningAlgorithm": lambda: "ECDSA_SHA_512",
            "kms.Signature": lambda: self.kms.sign(
                KeyId=self.key, Message=LONGEST_MESSAGE, SigningAlgorithm="ECDSA_SHA_512"
            )["Signature"],
            "kms.MacAlgorithm": lambda: "HMAC_SHA_512",
            "kms.Mac": lambda: self.kms.generate_mac(
                KeyId=self.key, Message=LONGEST_MESSAGE, MacAlgorithm="HMAC_SHA_512"
            )["Mac"],
            "sts.Policy": lambda: pad_document(policy(ALLOW), 2_048),
            "sts.PolicyArns": lambda: [{"arn": self.managed_policy}],
            "sts.DurationSeconds": lambda: 3_600,
            "sts.Tags": lambda: [{"Key": f"k{number}", "Value": "v"} for number in range(50)],
            "iam.ResourcePolicy": lambda: pad_document(wildcards(2_000, Principal="*"), 20_480),
            "iam.PolicyName": lambda: new_name("").ljust(128, "a") if is_new else "p" * 128,
            "iam.Description": lambda: "\xe9" * 1_000,
            "lambda.FunctionName": lambda: new_name("").ljust(64, "a") if is_new else self.function,
            "lambda.Resource": lambda: self.function,
            "lambda.TagKeys": lambda: [f"k{number}" for number in range(500)],
            "lambda.Handler": lambda: "h" * 128 if self.operation == "CreateFunction" else None,
        }
        by_name = {
            "SecretId": lambda: self.secret,
            "RotationLambdaARN": lambda: self.function,
            "WithDecryption": lambda: True,
            "UserName": lambda: new_name("").ljust(64, "a") if is_new else self.user,
            "GroupName": lambda: new_name("").ljust(128, "a") if is_new else self.group,
            "RoleName": lambda: new_name("").ljust(64, "a") if is_new else self.role,
            "InstanceProfileName": lambda: new_name("").ljust(128, "a") if is_new else self.profile,
            "NewUserName": lambda: new_name("").ljust(64, "a"),
            "AccountAlias": lambda: "a" * 63,
            "AccessKeyId": lambda: self.iam.create_access_key(UserName=self.user)["AccessKey"]["AccessKeyId"],
            "OpenIDConnectProviderArn": lambda: self.iam.create_open_id_connect_provider(
                Url=f"https://{new_name('')}.invalid", ClientIDList=["client"]
            )["OpenIDConnectProviderArn"],
            "ClientID": lambda: "client",
            "ThumbprintList": lambda: [f"{number:040}" for number in range(5)],
            "AssumeRolePolicyDocument": lambda: pad_document(policy(TRUST), 131_072),
            "PolicyDocument": lambda: pad_document(wildcards(2_048), 131_072),
            "PolicySourceArn": lambda: f"arn:aws:iam::{ACCOUNT}:user/{self.user}",
            "PolicyInputList": lambda: [wildcards(6_144)] * 10,
            "PermissionsBoundaryPolicyInputList": lambda: [wildcards(6_144)],
            "ActionNames": lambda: [
                f"secretsmanager:A{number}".ljust(128, "a") for number in range(COUNTS["ActionNames"])
            ],
            "ResourceArns": lambda: [
                f"arn:aws:s3:::{number}".ljust(1_000, "c") for number in range(COUNTS["ResourceArns"])
            ],
            "WebIdentityToken": self._token,
            "RoleArn": lambda: f"arn:aws:iam::{ACCOUNT}:role/{self.role}",
            "AliasName": lambda: self.alias,
            "GrantId": lambda: self.kms.create_grant(
                KeyId=self.key, GranteePrincipal=ACCOUNT, RetiringPrincipal=ACCOUNT, Operations=["Decrypt"]
            )["GrantId"],
            "CiphertextBlob": lambda: self.kms.encrypt(
                KeyId=self.key, Plaintext=os.urandom(4_096), EncryptionContext=context
            )["CiphertextBlob"],
            "Role": lambda: make_role(self.node),
            "Runtime": lambda: "provided.al2023",
            "Timeout": lambda: 900,
            "MemorySize": lambda: 10_240,
            "Variables": lambda: {f"K{number:03}": "" for number in range(1_000)},
            "Principal": lambda: ACCOUNT,
            "ZipFile": largest_zip,
            **dict.fromkeys(["Path", "NewPath", "PathPrefix"], lambda: "/" + "p" * 510 + "/"),
            **dict.fromkeys(["PolicyArn", "PermissionsBoundary"], lambda: self.managed_policy),
            **dict.fromkeys(["KeyId", "TargetKeyId", "SourceKeyId", "DestinationKeyId"], lambda: self.key),
            **dict.fromkeys(["GranteePrincipal", "RetiringPrincipal"], lambda: f"arn:aws:iam::{ACCOUNT}:root"),
            **dict.fromkeys(
                ["EncryptionContext", "SourceEncryptionContext", "DestinationEncryptionContext"], lambda: context
            ),
            "PendingWindowInDays": lambda: 30,
        }
        make = (
            by_operation.get(f"{self.operation}.{name}")
            or by_service.get(f"{self.service}.{name}")
            or by_name.get(name)
        )
        return make() if make else NotImplemented

    def _prepare(self, members: dict) -> None:
        """Creates the state that the operation undoes or reads."""
        if self.service == "iam":
            opposites = [
                ("Detach(.*)", r"Attach\1"),
                ("Remove(User|Role)From(.*)", r"Add\1To\2"),
                ("DeleteAccountAlias", "CreateAccountAlias"),
                ("(?:Get|Delete)((?:User|Group|Role)Policy)", r"Put\1"),
            ]
            for pattern, opposite in opposites:
                if match := re.fullmatch(pattern, self.operation):
                    more = (
                        {"PolicyDocument": pad_document(wildcards(2_048), 131_072)}
                        if opposite.startswith("Put")
                        else {}
                    )
                    if opposite != "CreateAccountAlias" or not self.iam.list_account_aliases()["AccountAliases"]:
                        getattr(self.iam, xform_name(match.expand(opposite)))(**members, **more)
            if match := re.fullmatch("Delete(.*PermissionsBoundary)", self.operation):
                getattr(self.iam, xform_name(f"Put{match[1]}"))(**members, PermissionsBoundary=self.managed_policy)
        elif self.operation == "CancelKeyDeletion":
            self.kms.schedule_key_deletion(KeyId=self.key)

    # -- resources that the inputs refer to

    def _new_secret(self, byte_count: int = 65_536) -> str:
        tags = [{"Key": text(128), "Value": text(256)} for _ in range(0 if self.operation == "TagResource" else 50)]
        return self.node.client().create_secret(
            Name=new_name(), SecretString="\x01" * byte_count, Description=text(2_048), Tags=tags
        )["Name"]

    def _new_parameter(self, path: str = "", versions: int = 1) -> str:
        ssm = self.node.client(service="ssm")
        name = f"{path}/{new_name('')}".ljust(950, "a")
        members = {
            "Name": name,
            "Value": "\x01" * 8_192,
            "Type": "SecureString",
            "KeyId": self.key,
            "Tier": "Advanced",
            "Description": text(1_024),
        }
        ssm.put_parameter(**members, Tags=[] if self.operation == "AddTagsToResource" else parameter_tags())
        for _ in range(versions - 1):
            ssm.put_parameter(**members, Overwrite=True)
        return name

    def _token(self) -> str:
        """Returns a web identity token of the maximum length, from a provider that the role trusts."""
        provider = IdentityProvider(self.node.directory, f"{new_name('')}.invalid")
        arn = self.iam.create_open_id_connect_provider(Url=provider.url, ClientIDList=["sts.amazonaws.com"])[
            "OpenIDConnectProviderArn"
        ]
        conclave("access", "provider-keys", arn, provider.key_set, "--data-dir", self.node.data)
        trust = {"Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity", "Principal": {"Federated": arn}}
        condition = {"StringEquals": {f"{provider.host}:aud": "sts.amazonaws.com"}}
        self.iam.update_assume_role_policy(RoleName=self.role, PolicyDocument=policy({**trust, "Condition": condition}))
        return provider.token(padding="a" * 14_300)

    @cached_property
    def secret(self) -> str:
        return self._new_secret()

    @cached_property
    def user(self) -> str:
        return self.iam.create_user(UserName=new_name(""))["User"]["UserName"]

    @cached_property
    def group(self) -> str:
        return self.iam.create_group(GroupName=new_name(""))["Group"]["GroupName"]

    @cached_property
    def role(self) -> str:
        trust = policy(
            {
                "Effect": "Allow",
                "Action": ["sts:AssumeRole", "sts:TagSession", "sts:SetSourceIdentity"],
                "Principal": {"AWS": ACCOUNT},
            }
        )
        return self.iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=trust)["Role"]["RoleName"]

    @cached_property
    def profile(self) -> str:
        return self.iam.create_instance_profile(InstanceProfileName=new_name(""))["InstanceProfile"][
            "InstanceProfileName"
        ]

    @cached_property
    def managed_policy(self) -> str:
        return self.iam.create_policy(PolicyName=new_name(""), PolicyDocument=wildcards(6_144))["Policy"]["Arn"]

    @cached_property
    def key(self) -> str:
        if self.operation in ("Sign", "Verify", "GetPublicKey"):
            return signing_key(self.kms, "ECC_NIST_P521")
        return signing_key(self.kms, "HMAC_512") if self.operation.endswith("Mac") else make_key(self.node)

    @cached_property
    def alias(self) -> str:
        name = new_name("alias/").ljust(256, "a")
        self.kms.create_alias(AliasName=name, TargetKeyId=self.key)
        return name

    @cached_property
    def function(self) -> str:
        return register(self.node)
