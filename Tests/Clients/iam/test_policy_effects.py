"""No access restriction is accepted and then ignored."""

from __future__ import annotations

import json

import pytest

from support.functions import TRUST, policy, register
from support.keys import allow_statement, make_key, outcome
from support.node import new_name, new_value
from support.operator import conclave
from support.refusals import refusal

pytestmark = pytest.mark.about("iam")

READ = "secretsmanager:GetSecretValue"


def deny(action: str, condition: dict) -> dict:
    return {**allow_statement("*", action, Condition=condition), "Effect": "Deny"}


@pytest.mark.parametrize(("header", "key"), [("User-Agent", "aws:UserAgent"), ("Referer", "aws:Referer")])
def test_deny_on_a_header_applies_to_root(node, sm, secret, header, key):
    sm.put_resource_policy(
        SecretId=secret["ARN"], ResourcePolicy=policy(deny(READ, {"StringEquals": {key: "browser"}}))
    )
    statuses = [
        node.call("GetSecretValue", {"SecretId": secret["ARN"]}, unsigned=[(header, value)]).status
        for value in ("browser", "script")
    ]
    assert statuses == [400, 200]


@pytest.mark.parametrize("key", ["aws:CalledViaFirst", "aws:CalledViaLast"])
def test_key_policy_can_deny_the_calling_service(node, sm, key):
    kms_key = make_key(node, deny("kms:GenerateDataKey", {"StringEquals": {key: "secretsmanager.amazonaws.com"}}))
    assert outcome(node.client(service="kms").generate_data_key, KeyId=kms_key, NumberOfBytes=32) == "ok"
    assert (
        outcome(sm.create_secret, Name=new_name(), SecretString=new_value(), KmsKeyId=kms_key)
        == "AccessDeniedException"
    )


@pytest.mark.parametrize(
    "condition",
    [
        {"DateGreaterThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"}},
        {"StringLike": {"aws:RequestedRegion": "*"}},
        {"StringEquals": {"aws:ResourceTag/state": "retired"}},
    ],
)
def test_deny_in_a_trust_policy_applies_to_a_service(node, condition):
    role = node.client(service="iam").create_role(
        RoleName=new_name(""),
        AssumeRolePolicyDocument=policy(TRUST, {**TRUST, "Effect": "Deny", "Condition": condition}),
        Tags=[{"Key": "state", "Value": "retired"}],
    )
    with refusal("InvalidParameterValueException", containing=["cannot be assumed"]):
        register(node, Role=role["Role"]["Arn"])


@pytest.mark.parametrize(
    "member", [{"InvokedViaFunctionUrl": True}, {"FunctionUrlAuthType": "AWS_IAM"}, {"EventSourceToken": "token"}]
)
def test_add_permission_rejects_unsupported_restrictions(node, member):
    function = register(node)
    with refusal("InvalidParameterValueException", containing=[*member]):
        node.client(service="lambda").add_permission(
            FunctionName=function, StatementId="s", Action="lambda:InvokeFunction", Principal="*", **member
        )


def test_explain_reports_condition_keys_that_are_never_set(node, secret):
    iam = node.client(service="iam")
    name = new_name("")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    absent = ["aws:SourceIpp", "aws:SourceVpc", "gitlab.com:ref"]
    present = ["aws:SourceIp", "gitlab.com:sub", "kms:ViaService"]
    condition = {"StringEquals": dict.fromkeys(absent + present, "x")}
    document = policy({"Effect": "Deny", "Action": READ, "Resource": "*", "Condition": condition})
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=document)
    done = conclave(
        "access",
        "explain",
        "--data-dir",
        node.data,
        "--principal",
        arn,
        "--action",
        READ,
        "--resource",
        secret["ARN"],
        "--format",
        "json",
    )
    assert [note.split("'")[1] for note in json.loads(done.stdout)["notes"]] == absent
