"""`conclave access explain`: why a call is denied or allowed, and what would change the decision."""

from __future__ import annotations

import json
from typing import Any, Callable

import boto3
import pytest

from support.explain import READ, explain, run_explain
from support.keys import allow_statement, make_key
from support.manual import Terminal, blocks
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal

pytestmark = pytest.mark.about("explain")


def iam(node: Node) -> Any:
    return boto3.client(
        "iam",
        region_name=node.region,
        endpoint_url=node.endpoint,
        verify=node.ca_file,
        aws_access_key_id=node.access_key_id,
        aws_secret_access_key=node.secret_access_key,
    )


def document(*statements: dict) -> str:
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


def allow(resource: str, **more: Any) -> dict:
    return {"Effect": "Allow", "Action": READ, "Resource": resource, **more}


@pytest.fixture
def user(node: Node) -> Callable[..., str]:
    """Creates a user with an inline policy and returns its ARN."""

    def make(*statements: dict) -> str:
        name = new_name("")
        arn = iam(node).create_user(UserName=name)["User"]["Arn"]
        if statements:
            iam(node).put_user_policy(UserName=name, PolicyName="read", PolicyDocument=document(*statements))
        return arn

    return make


def test_decision_matches_a_real_call(node, user, sm, secret):
    arn = user(allow("*"))
    key = iam(node).create_access_key(UserName=arn.split("/")[-1])["AccessKey"]
    own = node.client(aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
    assert own.get_secret_value(SecretId=secret["Name"])["ARN"] == secret["ARN"]
    assert explain(node, arn, READ, secret["Name"])["decision"] == "allowed"

    sm.put_resource_policy(
        SecretId=secret["Name"], ResourcePolicy=document({**allow("*"), "Effect": "Deny", "Principal": {"AWS": arn}})
    )
    with pytest.raises(own.exceptions.ClientError, match="explicit deny in a resource-based policy"):
        own.get_secret_value(SecretId=secret["Name"])
    answer = explain(node, arn, READ, secret["ARN"])
    assert answer["decision"] == "explicit_deny"
    assert answer["decided_by"]["place"] == "statement 1 of the secret's own policy"


def test_text_output_says_what_to_change(node, user, secret):
    other = secret["ARN"].replace(secret["Name"], "other")
    arn = user(allow(other), allow("*", Condition={"StringEquals": {"aws:ResourceTag/team": "red"}}))
    done = run_explain(node, arn, READ, secret["Name"])
    assert done.returncode == 0, done.stderr
    name = arn.split("/")[-1]
    assert done.stdout == (
        f"""REFUSED
  who   {arn}
  what  {READ}
  on    {secret["ARN"]}

No policy of the user {name} allows it.

What would change the answer:
- Statement 1 of the policy read of the user {name} allows the action on something else: let its Resource cover {secret["ARN"]}, too.
- Statement 2 of the policy read of the user {name} allows it only if this holds: StringEquals aws:ResourceTag/team."""
        f""" The request has no aws:ResourceTag/team.
- Give the user {name} this policy: {{"Version":"2012-10-17","Statement":[{{"Effect":"Allow","Action":"{READ}","Resource":"{secret["ARN"]}"}}]}}
"""
    )


def test_proposed_policy_grants_access(node, user, secret):
    arn = user()
    proposal = explain(node, arn, READ, secret["Name"])["changes"][-1]
    iam(node).put_user_policy(
        UserName=arn.split("/")[-1], PolicyName="new", PolicyDocument=proposal[proposal.index("{") :]
    )
    assert explain(node, arn, READ, secret["Name"])["decision"] == "allowed"


def test_context_option_supplies_request_condition_keys(node, user, secret):
    arn = user(
        allow("*"), {**allow("*"), "Effect": "Deny", "Condition": {"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}}
    )
    assert "--context aws:SourceIp=VALUE" in run_explain(node, arn, READ, secret["Name"]).stdout
    for address, decision in (("10.1.2.3", "allowed"), ("192.0.2.1", "explicit_deny")):
        assert explain(node, arn, READ, secret["Name"], "--context", f"aws:SourceIp={address}")["decision"] == decision


def test_root_is_allowed_unless_its_account_is_disabled(node, secret):
    assert explain(node, f"arn:aws:iam::{ACCOUNT}:root", READ, secret["Name"])["decision"] == "allowed"
    closed = json.loads(conclave("operator", "account", "create", "--data-dir", node.data, "--format", "json").stdout)[
        "account"
    ]
    assert conclave("operator", "account", "disable", closed, "--data-dir", node.data).returncode == 0
    answer = explain(node, f"arn:aws:iam::{closed}:root", "secretsmanager:ListSecrets", "*")
    assert (
        answer["decision"] == "account_disabled"
        and f"conclave operator account enable {closed}" in answer["changes"][0]
    )


def test_value_under_the_default_key_is_not_shared_across_accounts(node, sm, secret):
    account = json.loads(conclave("operator", "account", "create", "--data-dir", node.data, "--format", "json").stdout)
    other = node.client(aws_access_key_id=account["access_key_id"], aws_secret_access_key=account["secret_access_key"])
    root = f"arn:aws:iam::{account['account']}:root"
    policy = document({"Effect": "Allow", "Action": "*", "Resource": "*", "Principal": {"AWS": root}})
    sm.put_resource_policy(SecretId=secret["Name"], ResourcePolicy=policy)
    with pytest.raises(other.exceptions.InvalidRequestException):
        other.get_secret_value(SecretId=secret["ARN"])
    answer = explain(node, root, READ, secret["ARN"])
    assert answer["decision"] == "implicit_deny" and "values under the default key are never shared" in answer["reason"]
    assert explain(node, root, "secretsmanager:DescribeSecret", secret["ARN"])["decision"] == "allowed"

    sm.update_secret(SecretId=secret["Name"], KmsKeyId=make_key(node, allow_statement(root, "kms:Decrypt")))
    assert other.get_secret_value(SecretId=secret["ARN"])["ARN"] == secret["ARN"]
    assert explain(node, root, READ, secret["ARN"])["decision"] == "allowed"


@pytest.mark.parametrize(
    ("principal", "action", "resource", "more", "sentence"),
    [
        ("nobody", READ, "db", [], "'nobody' is not a principal: give the ARN of a user"),
        (
            f"arn:aws:iam::{ACCOUNT}:user/nobody",
            READ,
            "db",
            [],
            "has no user 'nobody'; 'conclave with aws iam list-users'",
        ),
        (f"arn:aws:iam::{ACCOUNT}:root", "read", "db", [], "there is no action 'read': write it as policies do"),
        (
            f"arn:aws:iam::{ACCOUNT}:root",
            "GetSecretValu",
            "db",
            [],
            "there is no action 'GetSecretValu': did you mean GetSecretValue?",
        ),
        (
            f"arn:aws:iam::{ACCOUNT}:root",
            "iam:CraeteUser",
            "db",
            [],
            "iam has no action 'CraeteUser': did you mean CreateUser?",
        ),
        (
            f"arn:aws:iam::{ACCOUNT}:root",
            "secretsmanager:Read",
            "db",
            [],
            "secretsmanager has no action 'Read': check the spelling",
        ),
        (f"arn:aws:iam::{ACCOUNT}:root", READ, "*", [], "is done to one secret: name it with --resource"),
        (
            f"arn:aws:iam::{ACCOUNT}:root",
            READ,
            "db",
            ["--context", "aws:SourceIp"],
            "'aws:SourceIp' is not a condition key with a value",
        ),
        (
            f"arn:aws:iam::{ACCOUNT}:root",
            READ,
            "db",
            ["--context", "SourceIp=1"],
            "'SourceIp' is not a condition key: write it as policies do",
        ),
    ],
)
def test_invalid_arguments_get_a_helpful_error(node, principal, action, resource, more, sentence):
    assert sentence in refusal(run_explain(node, principal, action, resource, *more))


@LONG
def test_documented_commands_let_an_application_read_one_secret(node, tmp_path):
    set_up, read = blocks("docs/use/access.md", "One application, one secret")
    variables = {name: text for name, text in node.client_environment().items() if name.startswith("AWS_")}
    administrator = Terminal(tmp_path / "administrator", **variables)
    (token,) = [line for line in administrator.run(set_up).splitlines() if line.startswith("conclave-app-v1.")]
    application = Terminal(tmp_path / "application")
    assert application.run(read.replace("conclave-app-v1...", token)).strip() == "s3cret"
