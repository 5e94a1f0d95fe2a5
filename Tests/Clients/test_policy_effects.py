"""No access restriction is accepted and then ignored, and each error about a policy limit names that limit."""

from __future__ import annotations

import json
from typing import Any

import pytest

from support.functions import TRUST, policy, register
from support.keys import allow_statement, make_key, outcome
from support.node import ACCOUNT, new_name, new_value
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


@pytest.mark.parametrize(
    ("statements", "limit"),
    [
        ([{}] * 101, "100 statements"),
        ([{"Condition": {"StringEquals": {"aws:username": ["a"] * 501}}}], "500 values"),
        ([{"Condition": {"StringLike": {"aws:username": "a*" * 1025}}}], "2048 bytes"),
        ([{"Condition": {"NumericEquals": {f"aws:k{number}": [1] * 500 for number in range(9)}}}], "4096 JSON values"),
    ],
    ids=["statements", "values", "pattern", "all values"],
)
def test_error_names_the_exceeded_policy_limit(node, sm, secret, statements, limit):
    def document(**members: Any) -> str:
        return policy(*({"Effect": "Deny", "Action": "sts:AssumeRole", **members, **more} for more in statements))

    iam = node.client(service="iam")
    with refusal("MalformedPolicyDocumentException", containing=[limit]):
        sm.put_resource_policy(SecretId=secret["ARN"], ResourcePolicy=document(Principal="*", Resource="*"))
    with refusal("MalformedPolicyDocumentException", containing=[limit]):
        node.client(service="kms").create_key(Policy=document(Principal="*", Resource="*"))
    with refusal("MalformedPolicyDocument", containing=[limit]):
        iam.create_policy(PolicyName=new_name(""), PolicyDocument=document(Resource="*"))
    with refusal("MalformedPolicyDocument", containing=[limit]):
        iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=document(Principal={"AWS": ACCOUNT}))


def test_error_names_the_size_limit_that_includes_whitespace(node):
    iam = node.client(service="iam")
    name = new_name("")
    document = policy({"Effect": "Allow", "Action": READ, "Resource": "*"}) + " " * 100_000
    iam.create_user(UserName=name)
    for inline in "ab":
        iam.put_user_policy(UserName=name, PolicyName=inline, PolicyDocument=document)
    with refusal("LimitExceeded", containing=["262144 bytes"], status=409):
        iam.put_user_policy(UserName=name, PolicyName="c", PolicyDocument=document)
    arn = iam.create_policy(PolicyName=name, PolicyDocument=document)["Policy"]["Arn"]
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=document)
    with refusal("LimitExceeded", containing=["262144 bytes"], status=409):
        iam.create_policy_version(PolicyArn=arn, PolicyDocument=document)


def test_error_names_the_limit_on_function_permissions(node):
    function = register(node, FunctionName="many-permissions")
    functions = node.client(service="lambda")
    for number in range(99):
        functions.add_permission(
            FunctionName=function, StatementId=f"s{number}", Action="lambda:GetFunction", Principal="*"
        )
    with refusal("PolicyLengthExceededException", containing=["100 statements"]):
        functions.add_permission(FunctionName=function, StatementId="last", Action="lambda:GetFunction", Principal="*")


@pytest.mark.parametrize(
    ("mode", "sentence"), [("416", 'like "0640"'), ("420", 'like "0644"'), ("0666", "lets everybody change")]
)
def test_agent_rejects_decimal_and_world_writable_file_modes(tmp_path, mode, sentence):
    # The agent reads its config file before it notices the missing endpoint, so it never starts.
    (tmp_path / "agent.yaml").write_text(f"secrets: [{{name: db, path: {tmp_path / 'db'}, mode: {mode}}}]\n")
    done = conclave("agent", "--config", tmp_path / "agent.yaml")
    assert done.returncode != 0 and sentence in done.stderr
