"""Creates an account's users, groups, roles and policies for a release fixture, and reads them back for comparison."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

from botocore.exceptions import ClientError

from support.identity_provider import IdentityProvider
from support.node import Node
from support.waiting import wait_for


def supports_iam(node: Node) -> bool:
    """Whether the node's release supports IAM."""
    try:
        node.client(service="iam").list_users()
        return True
    except ClientError:
        return False


def document(action: str, **more: Any) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, **more}]})


def client_with_credentials(node: Node, credentials: dict, service: str = "secretsmanager") -> Any:
    """Returns a client for credentials in the format that IAM and STS return."""
    return node.client(
        service=service,
        aws_access_key_id=credentials["AccessKeyId"],
        aws_secret_access_key=credentials["SecretAccessKey"],
        aws_session_token=credentials.get("SessionToken"),
    )


def create_identities(node: Node, folder: Path) -> dict:
    """Creates, changes and deletes rows of every kind, and makes writes as users and roles.

    Returns the access key of a user with full access to secrets.
    """
    iam = node.client(service="iam")
    secrets = node.client()

    def command(*arguments: object) -> dict:
        output = subprocess.run(
            [node.binary, *map(str, arguments), "--data-dir", node.data, "--format", "json"],
            check=True,
            capture_output=True,
            text=True,
        ).stdout
        answer: dict = json.loads(output)
        return answer

    # Versioned policies, and the users and groups that they are attached to.
    everything = document("secretsmanager:*", Resource="*")
    managed = iam.create_policy(
        PolicyName="managed",
        Path="/path/",
        Description="text",
        PolicyDocument=everything,
        Tags=[{"Key": "k", "Value": "v"}],
    )
    managed = managed["Policy"]["Arn"]
    iam.create_policy_version(
        PolicyArn=managed, PolicyDocument=document("secretsmanager:*", Resource=["*"]), SetAsDefault=True
    )
    iam.create_policy_version(PolicyArn=managed, PolicyDocument=document("secretsmanager:Get*", Resource="*"))
    iam.delete_policy_version(PolicyArn=managed, VersionId="v1")
    for user in ("ann", "bob", "gone"):
        iam.create_user(
            UserName=user, Path="/people/", PermissionsBoundary=managed, Tags=[{"Key": "team", "Value": user}]
        )
    key, other = (iam.create_access_key(UserName="ann")["AccessKey"] for _ in range(2))
    iam.update_access_key(UserName="ann", AccessKeyId=other["AccessKeyId"], Status="Inactive")
    iam.attach_user_policy(UserName="ann", PolicyArn=managed)
    iam.put_user_policy(UserName="ann", PolicyName="inline", PolicyDocument=document("sts:*", Resource="*"))
    iam.create_group(GroupName="group")
    iam.put_group_policy(GroupName="group", PolicyName="inline", PolicyDocument=everything)
    iam.attach_group_policy(GroupName="group", PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    for user in ("ann", "bob"):
        iam.add_user_to_group(UserName=user, GroupName="group")
    iam.update_user(UserName="bob", NewUserName="Rob", NewPath="/")
    iam.delete_user(UserName="gone")

    # Roles that trust a user, another account, and an identity provider.
    neighbour = command("operator", "account", "create", "000000000042", "--name", "neighbour")
    provider = IdentityProvider(folder, "provider.example.org")
    provider_arn = iam.create_open_id_connect_provider(
        Url=provider.url,
        ClientIDList=["sts.amazonaws.com"],
        ThumbprintList=["0" * 40],
        Tags=[{"Key": "k", "Value": "v"}],
    )["OpenIDConnectProviderArn"]
    command("access", "provider-keys", provider_arn, provider.key_set)
    trust = {"AWS": [f"arn:aws:iam::{node.account}:user/people/ann", "000000000042"]}
    role = iam.create_role(
        RoleName="role", AssumeRolePolicyDocument=document("sts:AssumeRole", Principal=trust), Description="text"
    )["Role"]["Arn"]
    iam.put_role_policy(RoleName="role", PolicyName="inline", PolicyDocument=everything)
    iam.create_role(
        RoleName="pod",
        MaxSessionDuration=7200,
        AssumeRolePolicyDocument=document("sts:AssumeRoleWithWebIdentity", Principal={"Federated": provider_arn}),
    )
    iam.create_instance_profile(InstanceProfileName="profile")
    iam.add_role_to_instance_profile(InstanceProfileName="profile", RoleName="role")
    iam.create_account_alias(AccountAlias="first")
    iam.create_account_alias(AccountAlias="second")

    # Writes by the user, a role session and the other account.
    secret = secrets.create_secret(Name="shared", SecretString="a")["ARN"]
    secrets.put_resource_policy(
        SecretId="shared",
        ResourcePolicy=document("secretsmanager:*", Resource="*", Principal={"AWS": ["000000000042", role]}),
    )
    session = client_with_credentials(node, key, "sts").assume_role(RoleArn=role, RoleSessionName="session")[
        "Credentials"
    ]
    other_root = {"AccessKeyId": neighbour["access_key_id"], "SecretAccessKey": neighbour["secret_access_key"]}
    for client in (
        client_with_credentials(node, key),
        client_with_credentials(node, session),
        client_with_credentials(node, other_root),
    ):
        client.tag_resource(SecretId=secret, Tags=[{"Key": "k", "Value": "v"}])
        client.update_secret(SecretId=secret, Description="other")
    command("operator", "account", "disable", "000000000042")
    wait_for(
        lambda: iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"].get("LastUsedDate"),
        30,
        "the use of the key to be written down",
    )
    return {member: key[member] for member in ("AccessKeyId", "SecretAccessKey")}


def dump_identities(node: Node) -> dict:
    """Returns everything that clients can see of an account, except when keys and roles were last used."""
    iam = node.client(service="iam")

    def comparable(answer: dict) -> dict:
        return {member: value for member, value in answer.items() if member not in ("ResponseMetadata", "RoleLastUsed")}

    found = comparable(iam.get_account_authorization_details(MaxItems=1000))
    found["RoleDetailList"] = [comparable(role) for role in found["RoleDetailList"]]
    users = [user["UserName"] for user in found["UserDetailList"]]
    providers = [provider["Arn"] for provider in iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]]
    return found | {
        "keys": {user: iam.list_access_keys(UserName=user)["AccessKeyMetadata"] for user in users},
        "providers": {
            arn: comparable(iam.get_open_id_connect_provider(OpenIDConnectProviderArn=arn)) for arn in providers
        },
        "aliases": iam.list_account_aliases()["AccountAliases"],
    }
