"""Each error about a policy limit names that limit."""

from __future__ import annotations

from typing import Any

import pytest

from support.functions import policy, register
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.refusals import refusal

pytestmark = pytest.mark.about("iam")


READ = "secretsmanager:GetSecretValue"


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


@LONG
def test_error_names_the_limit_on_function_permissions(node):
    function = register(node, FunctionName="many-permissions")
    functions = node.client(service="lambda")
    for number in range(99):
        functions.add_permission(
            FunctionName=function, StatementId=f"s{number}", Action="lambda:GetFunction", Principal="*"
        )
    with refusal("PolicyLengthExceededException", containing=["100 statements"]):
        functions.add_permission(FunctionName=function, StatementId="last", Action="lambda:GetFunction", Principal="*")
