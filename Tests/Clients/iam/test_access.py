"""Tests access to secrets through boto3, as granted by user, group and resource policies."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from support.keys import allow_statement, make_key
from support.node import ACCOUNT, Node, new_name, new_token, new_value
from support.operator import conclave
from support.refusals import NOT_FOUND, refusal

pytestmark = pytest.mark.about("iam")

ANY_SECRET = f"arn:aws:secretsmanager:*:{ACCOUNT}:secret:"
DEFAULT_KEY = (
    "You can't access a secret from a different AWS account if you encrypt the secret with the default KMS service key."
)


def statement(actions: Any, resource: str = "*", effect: str = "Allow", **more: Any) -> dict:
    listed = [actions] if isinstance(actions, str) else actions
    return {"Effect": effect, "Action": [f"secretsmanager:{action}" for action in listed], "Resource": resource, **more}


def document(*statements: dict) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def denial(user: str, action: str, resource: str | None, reason: str = "") -> str:
    on = f" on resource: {resource}" if resource else ""
    why = reason or f"because no identity-based policy allows the secretsmanager:{action} action"
    return f"User: arn:aws:iam::{ACCOUNT}:user/{user} is not authorized to perform: secretsmanager:{action}{on} {why}"


@pytest.fixture
def iam(node: Node) -> Any:
    return node.client(service="iam")


@pytest.fixture
def login(node: Node, iam: Any) -> Callable[..., Any]:
    """Returns a function that creates a user, with an inline policy if statements are given, and returns the user's
    client.
    """

    def make(name: str, *statements: dict, **more: Any) -> Any:
        iam.create_user(UserName=name, **more)
        if statements:
            iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=document(*statements))
        key = iam.create_access_key(UserName=name)["AccessKey"]
        return node.client(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])

    return make


@pytest.fixture
def user() -> str:
    return new_name("access-")


def test_user_may_do_only_what_its_policy_allows(sm, secret, name, value, login, user):
    client = login(user, statement(["GetSecretValue", "DescribeSecret"], f"{ANY_SECRET}{name}-??????"))
    other = new_name()
    sm.create_secret(Name=other, SecretString=value)
    for identifier in (name, secret["ARN"], secret["ARN"][:-7]):
        assert client.get_secret_value(SecretId=identifier)["SecretString"] == value
    assert client.describe_secret(SecretId=name)["ARN"] == secret["ARN"]
    with refusal("AccessDeniedException", denial(user, "GetSecretValue", other)):
        client.get_secret_value(SecretId=other)
    with refusal("AccessDeniedException", denial(user, "PutSecretValue", secret["ARN"])):
        client.put_secret_value(SecretId=secret["ARN"], SecretString="mine")
    with refusal("AccessDeniedException", denial(user, "ListSecrets", None)):
        client.list_secrets()
    with refusal("AccessDeniedException", denial(user, "CreateSecret", "anything")):
        client.create_secret(Name="anything", SecretString=value)


def test_denial_does_not_reveal_whether_a_secret_exists(secret, name, login, user):
    client = login(user, statement("*"), statement("*", f"{ANY_SECRET}clients/*", "Deny"))
    for identifier in (name, new_name()):
        why = "with an explicit deny in an identity-based policy"
        with refusal("AccessDeniedException", denial(user, "DescribeSecret", identifier, why)):
            client.describe_secret(SecretId=identifier)
    with refusal("ResourceNotFoundException", NOT_FOUND):
        client.describe_secret(SecretId=new_name("other/"))


def test_policy_changes_take_effect_immediately(secret, name, value, iam, login, user):
    client = login(user)
    for _ in range(5):
        with refusal("AccessDeniedException", denial(user, "GetSecretValue", name)):
            client.get_secret_value(SecretId=name)
        iam.put_user_policy(UserName=user, PolicyName="own", PolicyDocument=document(statement("GetSecretValue")))
        for _ in range(3):
            assert client.get_secret_value(SecretId=name)["SecretString"] == value
        iam.delete_user_policy(UserName=user, PolicyName="own")


def test_permissions_boundary_limits_group_policies(secret, name, value, iam, login, user):
    boundary = iam.create_policy(PolicyName=f"{user}-boundary", PolicyDocument=document(statement("Get*")))["Policy"][
        "Arn"
    ]
    client = login(user, PermissionsBoundary=boundary)
    iam.create_group(GroupName=user)
    iam.put_group_policy(GroupName=user, PolicyName="all", PolicyDocument=document(statement("*")))
    iam.add_user_to_group(GroupName=user, UserName=user)
    assert client.get_secret_value(SecretId=name)["SecretString"] == value
    why = "because no permissions boundary allows the secretsmanager:DeleteSecret action"
    with refusal("AccessDeniedException", denial(user, "DeleteSecret", name, why)):
        client.delete_secret(SecretId=name)


def test_tag_conditions_restrict_teams_to_their_own_secrets(sm, value, login, user):
    """A typical team policy: users must tag new secrets with their team, and may use only secrets with that tag."""
    team = {"StringEquals": {"aws:ResourceTag/Team": "${aws:PrincipalTag/Team}"}}
    client = login(user, statement("*", Condition=team), Tags=[{"Key": "Team", "Value": "red"}])
    ours = new_name()
    theirs = new_name()
    client.create_secret(Name=ours, SecretString=value, Tags=[{"Key": "Team", "Value": "red"}])
    sm.create_secret(Name=theirs, SecretString=value, Tags=[{"Key": "Team", "Value": "blue"}])
    assert client.get_secret_value(SecretId=ours)["SecretString"] == value
    with refusal("AccessDeniedException", denial(user, "GetSecretValue", theirs)):
        client.get_secret_value(SecretId=theirs)
    for tags in ({}, {"Tags": [{"Key": "Team", "Value": "blue"}]}):
        with refusal("AccessDeniedException"):
            client.create_secret(Name=new_name(), SecretString=value, **tags)
    sm.tag_resource(SecretId=ours, Tags=[{"Key": "Team", "Value": "blue"}])
    with refusal("AccessDeniedException", denial(user, "GetSecretValue", ours)):
        client.get_secret_value(SecretId=ours)


def test_conditions_apply_to_request_parameters(secret, name, login, user):
    short = {"NumericLessThan": {"secretsmanager:RecoveryWindowInDays": "30"}}
    client = login(user, statement("*"), statement("DeleteSecret", effect="Deny", Condition=short))
    why = "with an explicit deny in an identity-based policy"
    with refusal("AccessDeniedException", denial(user, "DeleteSecret", name, why)):
        client.delete_secret(SecretId=name, RecoveryWindowInDays=7)
    client.delete_secret(SecretId=name, RecoveryWindowInDays=30)
    client.restore_secret(SecretId=name)
    client.delete_secret(SecretId=name)


def test_batch_get_reports_denied_secrets(sm, secret, name, value, login, user):
    client = login(user, statement("BatchGetSecretValue"), statement("GetSecretValue", secret["ARN"]))
    other = new_name()
    sm.create_secret(Name=other, SecretString=value)
    answer = client.batch_get_secret_value(SecretIdList=[name, other])
    assert [found["Name"] for found in answer["SecretValues"]] == [name]
    assert answer["Errors"] == [
        {"SecretId": other, "ErrorCode": "AccessDeniedException", "Message": denial(user, "GetSecretValue", other)}
    ]
    with refusal("AccessDeniedException", denial(user, "ListSecrets", None)):
        client.batch_get_secret_value(Filters=[{"Key": "name", "Values": [name]}])


# ---------------------------------------------------------------- resource policies


def test_resource_policy_grant_does_not_pass_to_a_recreated_user(sm, secret, name, value, iam, login, user):
    arn = f"arn:aws:iam::{ACCOUNT}:user/{user}"
    policy = document(statement("GetSecretValue", Principal={"AWS": arn}))
    with refusal("MalformedPolicyDocumentException", "This resource policy contains an unsupported principal."):
        sm.put_resource_policy(SecretId=name, ResourcePolicy=policy)
    first = login(user)
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy)
    assert sm.get_resource_policy(SecretId=name)["ResourcePolicy"] == policy
    assert first.get_secret_value(SecretId=name)["SecretString"] == value
    for key in iam.list_access_keys(UserName=user)["AccessKeyMetadata"]:
        iam.delete_access_key(UserName=user, AccessKeyId=key["AccessKeyId"])
    iam.delete_user(UserName=user)
    second = login(user)
    with refusal("AccessDeniedException", denial(user, "GetSecretValue", name)):
        second.get_secret_value(SecretId=name)
    assert arn not in sm.get_resource_policy(SecretId=name)["ResourcePolicy"]


def test_resource_policy_deny_blocks_everyone_until_it_is_deleted(sm, secret, name, value, login, user):
    client = login(user, statement("*"))
    policy = document(statement("GetSecretValue", effect="Deny", Principal="*"))
    client.put_resource_policy(SecretId=name, ResourcePolicy=policy)
    why = "with an explicit deny in a resource-based policy"
    with refusal("AccessDeniedException", denial(user, "GetSecretValue", name, why)):
        client.get_secret_value(SecretId=name)
    with refusal("AccessDeniedException", containing=[f"arn:aws:iam::{ACCOUNT}:root", why]):
        sm.get_secret_value(SecretId=name)
    client.delete_resource_policy(SecretId=name)
    assert (
        client.get_secret_value(SecretId=name)["SecretString"]
        == sm.get_secret_value(SecretId=name)["SecretString"]
        == value
    )


def test_lockout_policy_fails_validation(sm, secret, name, login, user):
    client = login(user, statement("*"))
    policy = document(statement("*", effect="Deny", Principal="*"))
    answer = client.validate_resource_policy(SecretId=name, ResourcePolicy=policy)
    assert answer["PolicyValidationPassed"] is False
    assert [error["CheckName"] for error in answer["ValidationErrors"]] == ["PolicyLockoutSafetyCheck"]


def test_resource_policy_grants_cross_account_access(node, sm, value):
    made = conclave("operator", "account", "create", "--data-dir", node.data, "--format", "json")
    assert made.returncode == 0, made.stderr
    account = json.loads(made.stdout)
    other = node.client(aws_access_key_id=account["access_key_id"], aws_secret_access_key=account["secret_access_key"])
    default = new_name()
    shared = new_name()
    arns = [
        sm.create_secret(Name=default, SecretString=value)["ARN"],
        sm.create_secret(
            Name=shared, SecretString=value, KmsKeyId=make_key(node, allow_statement(account["account"], "kms:*"))
        )["ARN"],
    ]
    for arn in arns:
        with refusal(
            "AccessDeniedException",
            containing=["because no resource-based policy allows the secretsmanager:DescribeSecret action"],
        ):
            other.describe_secret(SecretId=arn)
        sm.put_resource_policy(
            SecretId=arn, ResourcePolicy=document(statement("*", Principal={"AWS": account["account"]}))
        )
        assert other.describe_secret(SecretId=arn)["ARN"] == arn
    with refusal("InvalidRequestException", DEFAULT_KEY):
        other.get_secret_value(SecretId=arns[0])
    assert other.get_secret_value(SecretId=arns[1])["SecretString"] == value
    later = new_value()
    other.put_secret_value(SecretId=arns[1], SecretString=later, ClientRequestToken=new_token())
    assert sm.get_secret_value(SecretId=shared)["SecretString"] == later
    assert other.list_secrets()["SecretList"] == []
    with refusal("ResourceNotFoundException", NOT_FOUND):
        other.describe_secret(SecretId=shared)
