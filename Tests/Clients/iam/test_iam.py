"""AWS Identity and Access Management on the same port: users, groups, roles and policies, as boto3, the CLI and
Terraform use them.
"""

from __future__ import annotations

import json
import subprocess
import sys
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError

from support.marks import LONG
from support.node import ACCOUNT, Node
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam")

TRUST = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Allow", "Principal": {"Service": "ec2.amazonaws.com"}, "Action": "sts:AssumeRole"}],
}


def allow(action: Any, resource: Any = "*") -> str:
    return json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": resource}]}
    )


def client(node: Node, service: str, key: dict | None = None) -> Any:
    """Returns a client for the owner of `key`, or for the account's root by default."""
    return boto3.client(
        service,
        region_name=node.region,
        endpoint_url=node.endpoint,
        verify=node.ca_file,
        aws_access_key_id=key["AccessKeyId"] if key else node.access_key_id,
        aws_secret_access_key=key["SecretAccessKey"] if key else node.secret_access_key,
        config=Config(retries={"total_max_attempts": 1}, proxies={}),
    )


def refusal(call: Callable[..., Any], **members: Any) -> tuple:
    with pytest.raises(ClientError) as refused:
        call(**members)
    error = refused.value.response["Error"]
    return error["Code"], error.get("Message")


@pytest.fixture
def iam(node: Node) -> Any:
    return client(node, "iam")


@pytest.fixture
def unique_names() -> Iterator[str]:
    """Yields unique names that no other test uses."""
    return iter(lambda: f"iam-{uuid.uuid4().hex[:12]}", None)


@pytest.fixture
def user(iam: Any, unique_names: Iterator[str]) -> str:
    return iam.create_user(UserName=next(unique_names))["User"]["UserName"]


@pytest.fixture
def key(iam: Any, user: str) -> dict:
    return iam.create_access_key(UserName=user)["AccessKey"]


def test_a_user_may_do_what_its_policies_allow(
    node: Node, iam: Any, sm: Any, secret: dict, value: str, user: str, key: dict
) -> None:
    identity = client(node, "sts", key).get_caller_identity()
    assert identity["Arn"] == f"arn:aws:iam::{ACCOUNT}:user/{user}"
    assert identity["UserId"] == iam.get_user(UserName=user)["User"]["UserId"]

    reader = client(node, "secretsmanager", key)
    code, message = refusal(reader.get_secret_value, SecretId=secret["Name"])
    assert code == "AccessDeniedException"
    assert message.endswith("because no identity-based policy allows the secretsmanager:GetSecretValue action")
    iam.put_user_policy(
        UserName=user, PolicyName="read", PolicyDocument=allow("secretsmanager:GetSecretValue", secret["ARN"])
    )
    assert reader.get_secret_value(SecretId=secret["Name"])["SecretString"] == value
    assert refusal(reader.delete_secret, SecretId=secret["Name"])[0] == "AccessDeniedException"

    iam.update_access_key(UserName=user, AccessKeyId=key["AccessKeyId"], Status="Inactive")
    assert refusal(reader.get_secret_value, SecretId=secret["Name"])[0] == "UnrecognizedClientException"


def test_group_policies_apply_to_members(
    node: Node, iam: Any, secret: dict, value: str, user: str, key: dict, unique_names: Iterator[str]
) -> None:
    group = iam.create_group(GroupName=next(unique_names))["Group"]["GroupName"]
    policy = iam.create_policy(PolicyName=next(unique_names), PolicyDocument=allow("secretsmanager:*"))["Policy"]["Arn"]
    iam.attach_group_policy(GroupName=group, PolicyArn=policy)
    reader = client(node, "secretsmanager", key)
    assert refusal(reader.get_secret_value, SecretId=secret["Name"])[0] == "AccessDeniedException"
    iam.add_user_to_group(GroupName=group, UserName=user)
    assert reader.get_secret_value(SecretId=secret["Name"])["SecretString"] == value
    boundary = iam.create_policy(PolicyName=next(unique_names), PolicyDocument=allow("iam:*"))["Policy"]["Arn"]
    iam.put_user_permissions_boundary(UserName=user, PermissionsBoundary=boundary)
    assert "no permissions boundary allows" in refusal(reader.get_secret_value, SecretId=secret["Name"])[1]


def test_permissions_can_depend_on_request_conditions(
    node: Node, iam: Any, user: str, key: dict, unique_names: Iterator[str]
) -> None:
    """A delegated administrator may create users and attach policies, but only within a permissions boundary."""
    limit = iam.create_policy(PolicyName=next(unique_names), PolicyDocument=allow("s3:*"))["Policy"]["Arn"]
    everything = "arn:aws:iam::aws:policy/AdministratorAccess"
    statements = [
        {
            "Effect": "Allow",
            "Action": ["iam:CreateUser", "iam:AttachUserPolicy"],
            "Condition": {"StringEquals": {"iam:PermissionsBoundary": limit}},
        },
        {"Effect": "Deny", "Action": "iam:AttachUserPolicy", "Condition": {"ArnEquals": {"iam:PolicyARN": everything}}},
        {
            "Effect": "Allow",
            "Action": ["iam:DetachUserPolicy", "iam:DeleteUser"],
            "Resource": f"arn:aws:iam::{ACCOUNT}:user/team/*",
        },
    ]
    document = {"Version": "2012-10-17", "Statement": [{"Resource": "*", **one} for one in statements]}
    iam.put_user_policy(UserName=user, PolicyName="make", PolicyDocument=json.dumps(document))
    own = client(node, "iam", key)

    new_user = {"UserName": next(unique_names), "Path": "/team/"}
    start = f"User: arn:aws:iam::{ACCOUNT}:user/{user} is not authorized to perform: iam:"
    arn = f"arn:aws:iam::{ACCOUNT}:user/team/{new_user['UserName']}"
    assert refusal(own.create_user, **new_user)[1].startswith(f"{start}CreateUser on resource: {arn} because")
    new_user["PermissionsBoundary"] = limit
    assert refusal(own.create_user, Tags=[{"Key": "a", "Value": ""}], **new_user)[1].startswith(
        f"{start}TagUser on resource: {arn} because"
    )
    own.create_user(**new_user)
    own.attach_user_policy(UserName=new_user["UserName"], PolicyArn=limit)
    denied = refusal(own.attach_user_policy, UserName=new_user["UserName"], PolicyArn=everything)[1]
    assert denied == (
        f"{start}AttachUserPolicy on resource: user {new_user['UserName']} with an "
        "explicit deny in an identity-based policy"
    )
    # The caller's own user does not have that boundary.
    assert refusal(own.attach_user_policy, UserName=user, PolicyArn=limit)[0] == "AccessDenied"
    assert refusal(own.delete_user, UserName=user)[0] == "AccessDenied"
    own.detach_user_policy(UserName=new_user["UserName"], PolicyArn=limit)
    own.delete_user(UserName=new_user["UserName"])
    assert refusal(own.get_account_summary)[1].startswith(f"{start}GetAccountSummary on resource: * because")


def test_renaming_needs_permission_on_the_new_name(
    node: Node, iam: Any, user: str, key: dict, unique_names: Iterator[str]
) -> None:
    """Otherwise a caller could move a user out of reach, or give it a name that other policies refer to."""
    start = f"arn:aws:iam::{ACCOUNT}:"
    path = f"/{next(unique_names)}/"
    iam.put_user_policy(
        UserName=user,
        PolicyName="team",
        PolicyDocument=allow("iam:Update*", [f"{start}user{path}*", f"{start}group{path}*"]),
    )
    own = client(node, "iam", key)
    name = next(unique_names)
    iam.create_user(UserName=name, Path=path)
    iam.create_group(GroupName=name, Path=path)
    for update, member in ((own.update_user, "UserName"), (own.update_group, "GroupName")):
        kind = member.removesuffix("Name")
        update(**{member: name, f"New{member}": f"{name}-2"})
        code, message = refusal(update, **{member: f"{name}-2", "NewPath": "/"})
        assert code == "AccessDenied"
        assert f"iam:Update{kind} on resource: {start}{kind.lower()}/{name}-2 because" in message


def test_adding_a_role_to_an_instance_profile_needs_pass_role(
    node: Node, iam: Any, user: str, key: dict, unique_names: Iterator[str]
) -> None:
    role = next(unique_names)
    profile = next(unique_names)
    arn = iam.create_role(RoleName=role, AssumeRolePolicyDocument=json.dumps(TRUST))["Role"]["Arn"]
    iam.create_instance_profile(InstanceProfileName=profile)
    iam.put_user_policy(UserName=user, PolicyName="add", PolicyDocument=allow("iam:AddRoleToInstanceProfile"))
    add = client(node, "iam", key).add_role_to_instance_profile
    assert f"iam:PassRole on resource: {arn} because" in refusal(add, InstanceProfileName=profile, RoleName=role)[1]
    to_ec2 = {"StringEquals": {"iam:PassedToService": "ec2.amazonaws.com"}}
    statement = {"Effect": "Allow", "Action": "iam:PassRole", "Resource": arn, "Condition": to_ec2}
    iam.put_user_policy(
        UserName=user, PolicyName="pass", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": statement})
    )
    add(InstanceProfileName=profile, RoleName=role)


@LONG
def test_last_use_of_keys_and_roles_is_recorded(own_node: Node, unique_names: Iterator[str]) -> None:
    """The last use is stored about a second after the first use, and once a minute from then on."""
    iam = client(own_node, "iam")
    name = next(unique_names)
    user = iam.create_user(UserName=name)["User"]["Arn"]
    trust = {
        "Version": "2012-10-17",
        "Statement": {"Effect": "Allow", "Principal": {"AWS": user}, "Action": "sts:AssumeRole"},
    }
    role = iam.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps(trust))["Role"]["Arn"]
    key = iam.create_access_key(UserName=name)["AccessKey"]
    assert iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])["AccessKeyLastUsed"] == {
        "Region": "N/A",
        "ServiceName": "N/A",
    }

    session = client(own_node, "sts", key).assume_role(RoleArn=role, RoleSessionName="job")["Credentials"]
    own_node.client(
        service="sts",
        aws_access_key_id=session["AccessKeyId"],
        aws_secret_access_key=session["SecretAccessKey"],
        aws_session_token=session["SessionToken"],
    ).get_caller_identity()

    used = wait_for(lambda: iam.get_role(RoleName=name)["Role"]["RoleLastUsed"], 90, "the last use of the role")
    assert used["Region"] == own_node.region
    assert abs((datetime.now(timezone.utc) - used["LastUsedDate"]).total_seconds()) < 100
    last = iam.get_access_key_last_used(AccessKeyId=key["AccessKeyId"])
    assert (last["UserName"], last["AccessKeyLastUsed"]["ServiceName"], last["AccessKeyLastUsed"]["Region"]) == (
        name,
        "sts",
        own_node.region,
    )


def test_omitted_user_name_means_the_caller(node: Node, iam: Any, user: str, key: dict) -> None:
    iam.put_user_policy(
        UserName=user, PolicyName="self", PolicyDocument=allow("iam:*", f"arn:aws:iam::{ACCOUNT}:user/{user}")
    )
    own = client(node, "iam", key)
    assert own.get_user()["User"]["UserName"] == user
    assert [one["AccessKeyId"] for one in own.list_access_keys()["AccessKeyMetadata"]] == [key["AccessKeyId"]]
    # The error does not reveal whether the entity exists.
    code, message = refusal(own.get_role, RoleName="no-such-role")
    assert code == "AccessDenied"
    assert message.startswith(
        f"User: arn:aws:iam::{ACCOUNT}:user/{user} is not authorized to perform: "
        "iam:GetRole on resource: role no-such-role"
    )


def test_concurrent_key_creation_respects_the_quota(node: Node, iam: Any, user: str) -> None:
    def make(_: int) -> str | None:
        try:
            client(node, "iam").create_access_key(UserName=user)
            return None
        except ClientError as error:
            return error.response["Error"]["Code"]

    with ThreadPoolExecutor(8) as threads:
        outcomes = list(threads.map(make, range(8)))
    assert outcomes.count(None) == 2
    assert set(outcomes) == {None, "LimitExceeded"}


def test_policy_documents_are_returned_unchanged(iam: Any, unique_names: Iterator[str]) -> None:
    role = next(unique_names)
    # The document has extra whitespace, a plus sign and a member order that no parser would preserve.
    document = (
        '{"Version" : "2012-10-17",\n "Statement": {"Resource": "arn:aws:s3:::a+b/*", '
        '"Effect":"Allow","Action":["s3:GetObject"]}}'
    )
    iam.create_role(RoleName=role, AssumeRolePolicyDocument=json.dumps(TRUST), Description="for tests")
    iam.put_role_policy(RoleName=role, PolicyName="a+b", PolicyDocument=document)
    assert iam.get_role_policy(RoleName=role, PolicyName="a+b")["PolicyDocument"] == json.loads(document)
    found = iam.get_role(RoleName=role)["Role"]
    assert found["AssumeRolePolicyDocument"] == TRUST
    assert (found["Description"], found["MaxSessionDuration"], found["RoleLastUsed"]) == ("for tests", 3600, {})
    assert iam.update_role(RoleName=role, MaxSessionDuration=7200)["ResponseMetadata"]["HTTPStatusCode"] == 200


def test_paginators_and_waiters(iam: Any, unique_names: Iterator[str]) -> None:
    path = f"/{next(unique_names)}/"
    names = sorted(next(unique_names) for _ in range(5))
    for name in names:
        iam.create_user(UserName=name, Path=path)
        iam.get_waiter("user_exists").wait(UserName=name)
    pages = iam.get_paginator("list_users").paginate(PathPrefix=path, PaginationConfig={"PageSize": 2})
    assert [[one["UserName"] for one in page["Users"]] for page in pages] == [names[:2], names[2:4], names[4:]]


def test_terraform_user_lifecycle(iam: Any, unique_names: Iterator[str]) -> None:
    """Replays the calls of `aws_iam_user` with `force_destroy`."""
    name = next(unique_names)
    other = next(unique_names)
    iam.create_user(UserName=name, Path="/", Tags=[{"Key": "Team", "Value": "core"}])
    iam.update_user(UserName=name, NewUserName=other, NewPath="/x/")
    iam.tag_user(UserName=other, Tags=[{"Key": "team", "Value": "other"}])
    assert iam.get_user(UserName=other)["User"]["Tags"] == [{"Key": "team", "Value": "other"}]
    key = iam.create_access_key(UserName=other)["AccessKey"]["AccessKeyId"]
    assert refusal(iam.delete_user, UserName=other) == (
        "DeleteConflict",
        "Cannot delete entity, must delete access keys first.",
    )
    assert iam.list_groups_for_user(UserName=other)["Groups"] == []
    iam.delete_access_key(UserName=other, AccessKeyId=key)
    for call, member in [
        ("list_ssh_public_keys", "SSHPublicKeys"),
        ("list_mfa_devices", "MFADevices"),
        ("list_signing_certificates", "Certificates"),
        ("list_service_specific_credentials", "ServiceSpecificCredentials"),
        ("list_user_policies", "PolicyNames"),
        ("list_attached_user_policies", "AttachedPolicies"),
    ]:
        assert getattr(iam, call)(UserName=other)[member] == []
    assert iam.list_virtual_mfa_devices(AssignmentStatus="Assigned")["VirtualMFADevices"] == []
    assert refusal(iam.delete_login_profile, UserName=other)[0] == "NoSuchEntity"
    iam.delete_user(UserName=other)
    with pytest.raises(iam.exceptions.NoSuchEntityException):
        iam.get_user(UserName=other)


def test_terraform_managed_policy_updates(iam: Any, unique_names: Iterator[str]) -> None:
    """Replays the calls of `aws_iam_policy` up to its sixth version."""
    arn = iam.create_policy(PolicyName=next(unique_names), Description="", PolicyDocument=allow("s3:*"))["Policy"][
        "Arn"
    ]
    assert "Description" not in iam.get_policy(PolicyArn=arn)["Policy"]
    for number in range(2, 7):
        versions = iam.list_policy_versions(PolicyArn=arn)["Versions"]
        if len(versions) == 5:
            iam.delete_policy_version(PolicyArn=arn, VersionId=versions[-1]["VersionId"])
        created = iam.create_policy_version(PolicyArn=arn, PolicyDocument=allow(f"s3:Get{number}"), SetAsDefault=True)[
            "PolicyVersion"
        ]
        assert (created["VersionId"], created["IsDefaultVersion"]) == (f"v{number}", True)
    document = iam.get_policy_version(PolicyArn=arn, VersionId="v6")["PolicyVersion"]["Document"]
    assert document["Statement"][0]["Action"] == "s3:Get6"


def test_oidc_provider_instance_profile_and_account_alias(iam: Any, unique_names: Iterator[str]) -> None:
    """The other resources that eksctl and Terraform create when they set up a cluster."""
    host = f"{next(unique_names)}.example.com"
    provider = iam.create_open_id_connect_provider(
        Url=f"https://{host}:443/id/A", ClientIDList=["sts.amazonaws.com"], ThumbprintList=["a" * 40]
    )
    arn = provider["OpenIDConnectProviderArn"]
    assert arn == f"arn:aws:iam::{ACCOUNT}:oidc-provider/{host}/id/A"
    assert iam.get_open_id_connect_provider(OpenIDConnectProviderArn=arn)["ClientIDList"] == ["sts.amazonaws.com"]
    assert arn in [one["Arn"] for one in iam.list_open_id_connect_providers()["OpenIDConnectProviderList"]]
    # AWS sends no message with this error.
    assert refusal(iam.create_open_id_connect_provider, Url=f"http://{host}") == ("InvalidInput", None)

    role = next(unique_names)
    profile = next(unique_names)
    iam.create_role(RoleName=role, AssumeRolePolicyDocument=json.dumps(TRUST))
    iam.create_instance_profile(InstanceProfileName=profile)
    iam.add_role_to_instance_profile(InstanceProfileName=profile, RoleName=role)
    iam.get_waiter("instance_profile_exists").wait(InstanceProfileName=profile)
    assert [
        one["RoleName"] for one in iam.get_instance_profile(InstanceProfileName=profile)["InstanceProfile"]["Roles"]
    ] == [role]
    iam.create_account_alias(AccountAlias=next(unique_names))
    assert len(iam.list_account_aliases()["AccountAliases"]) == 1
    assert iam.get_account_summary()["SummaryMap"]["UsersQuota"] == 5000
    roles = [
        one
        for page in iam.get_paginator("get_account_authorization_details").paginate(Filter=["Role"])
        for one in page["RoleDetailList"]
    ]
    assert role in [one["RoleName"] for one in roles]


def test_simulator_matches_the_servers_decisions(iam: Any, user: str) -> None:
    iam.put_user_policy(UserName=user, PolicyName="read", PolicyDocument=allow("secretsmanager:Get*"))
    arn = iam.get_user(UserName=user)["User"]["Arn"]
    results = iam.simulate_principal_policy(
        PolicySourceArn=arn, ActionNames=["secretsmanager:GetSecretValue", "secretsmanager:DeleteSecret"]
    )
    assert [one["EvalDecision"] for one in results["EvaluationResults"]] == ["allowed", "implicitDeny"]
    assert results["EvaluationResults"][0]["MatchedStatements"][0]["SourcePolicyId"] == f"user_{user}_read"
    custom = iam.simulate_custom_policy(PolicyInputList=[allow("s3:*")], ActionNames=["s3:GetObject"])
    assert custom["EvaluationResults"][0]["EvalDecision"] == "allowed"


@LONG
def test_aws_cli_manages_users(node: Node, unique_names: Iterator[str], tmp_path: Path) -> None:
    def aws(*arguments: str) -> dict:
        done = subprocess.run(
            [str(Path(sys.executable).with_name("aws")), "iam", *arguments, "--output", "json"],
            env={**node.client_environment(), "HOME": str(tmp_path)},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        assert done.returncode == 0, done.stderr
        return json.loads(done.stdout) if done.stdout else {}

    name = next(unique_names)
    assert aws("create-user", "--user-name", name, "--tags", "Key=a,Value=b c+d")["User"]["Tags"] == [
        {"Key": "a", "Value": "b c+d"}
    ]
    aws("attach-user-policy", "--user-name", name, "--policy-arn", "arn:aws:iam::aws:policy/AdministratorAccess")
    attached = aws("list-attached-user-policies", "--user-name", name)["AttachedPolicies"]
    assert attached == [
        {"PolicyName": "AdministratorAccess", "PolicyArn": "arn:aws:iam::aws:policy/AdministratorAccess"}
    ]
    assert name in [one["UserName"] for one in aws("list-users")["Users"]]


def test_identities_survive_a_restart(own_node: Node, unique_names: Iterator[str]) -> None:
    iam = client(own_node, "iam")
    name = next(unique_names)
    iam.create_user(UserName=name)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    iam.put_user_policy(UserName=name, PolicyName="all", PolicyDocument=allow("*"))
    own_node.kill()
    own_node.start(same_port=True)
    assert client(own_node, "iam", key).get_user()["User"]["UserName"] == name
