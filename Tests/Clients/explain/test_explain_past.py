"""`access explain --last-denied` decides a recorded call with the input and the session that it had."""

from __future__ import annotations

import json
from datetime import timedelta

import pytest

from support.admin import admin_json
from support.explain import READ
from support.functions import policy
from support.identities import client_with_credentials, document
from support.keys import make_key, outcome, user
from support.marks import LONG
from support.waiting import wait_for

pytestmark = [pytest.mark.about("explain"), LONG]

DENIED = "AccessDeniedException"


@pytest.fixture(scope="module")
def node(audited_node):
    return audited_node


def refusals(node, arn):
    command = ("access", "explain", "--last-denied", "--principal", arn)
    return wait_for(lambda: admin_json(node, *command)[0]["refusals"], 30, "the audit record")


def decision(node, arn):
    return refusals(node, arn)[0]["answer"]["decision"]


def put_policy(node, who, text):
    node.client(service="iam").put_user_policy(UserName=who.arn.split("/")[-1], PolicyName="more", PolicyDocument=text)


def deny(operator, key, value):
    return policy({"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {operator: {key: value}}})


@pytest.mark.parametrize(
    ("operation", "members", "key", "value"),
    [
        ("get_secret_value", {"VersionStage": "AWSPREVIOUS"}, "secretsmanager:VersionStage", "AWSPREVIOUS"),
        ("delete_secret", {"ForceDeleteWithoutRecovery": True}, "secretsmanager:ForceDeleteWithoutRecovery", "true"),
        ("delete_secret", {"RecoveryWindowInDays": 7}, "secretsmanager:RecoveryWindowInDays", "7"),
        ("tag_resource", {"Tags": [{"Key": "team", "Value": "red"}]}, "aws:RequestTag/team", "red"),
        ("untag_resource", {"TagKeys": ["team"]}, "aws:TagKeys", "team"),
    ],
)
def test_deny_on_the_input_is_found(node, name, operation, members, key, value):
    node.client().create_secret(Name=name, SecretString="x")
    ann = user(node, "*")
    put_policy(node, ann, deny("ForAnyValue:StringEquals", key, value))
    assert outcome(getattr(ann.sm, operation), SecretId=name, **members) == DENIED
    assert decision(node, ann.arn) == "explicit_deny"


@pytest.mark.parametrize("case", ["new secret", "old version"])
def test_advice_names_the_key_that_refused(node, name, case):
    ann, key, sm = user(node, "secretsmanager:*"), make_key(node), node.client()
    call, members = ann.sm.create_secret, {"Name": name, "SecretString": "x", "KmsKeyId": key}
    if case == "old version":
        call, members = (
            ann.sm.get_secret_value,
            {"SecretId": name, "VersionId": sm.create_secret(**members)["VersionId"]},
        )
        for value in "12":
            sm.put_secret_value(SecretId=name, SecretString=value)
        sm.update_secret(SecretId=name, KmsKeyId="alias/aws/secretsmanager", SecretString="3")
    assert outcome(call, **members) == DENIED
    advice = [change for change in refusals(node, ann.arn)[0]["answer"]["changes"] if key in change]
    put_policy(node, ann, policy(*(json.loads(change[change.index("{") :])["Statement"][0] for change in advice)))
    assert (outcome(call, **members), decision(node, ann.arn)) == ("ok", "allowed")


def test_each_denied_secret_of_a_batch_is_explained(node, name):
    arns = [node.client().create_secret(Name=name + suffix, SecretString="x")["ARN"] for suffix in "ab"]
    ann = user(node, "secretsmanager:BatchGetSecretValue")
    ann.sm.batch_get_secret_value(SecretIdList=arns)
    assert sorted(refusal["answer"]["resource"] for refusal in refusals(node, ann.arn)) == arns


def test_limits_of_a_session_are_not_reported_as_allowed(node, name):
    ann, iam = user(node), node.client(service="iam")
    trust = document("sts:AssumeRole", Principal={"AWS": ann.arn})
    role = iam.create_role(RoleName="app", AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    iam.put_role_policy(RoleName="app", PolicyName="read", PolicyDocument=document(READ, Resource="*"))
    session = client_with_credentials(node, ann.credentials, "sts").assume_role(
        RoleArn=role, RoleSessionName="job", Policy=document("iam:GetUser", Resource="*")
    )
    arn = session["AssumedRoleUser"]["Arn"]
    assert outcome(client_with_credentials(node, session["Credentials"]).get_secret_value, SecretId=name) == DENIED
    assert "the session's own policy" in refusals(node, arn)[0]["problem"]

    issued = (session["Credentials"]["Expiration"] - timedelta(hours=1)).strftime("%FT%TZ")
    iam.put_role_policy(
        RoleName="app", PolicyName="end", PolicyDocument=deny("DateEquals", "aws:TokenIssueTime", issued)
    )
    query = ("access", "explain", "--principal", arn, "--action", READ, "--resource", name)
    wait_for(lambda: admin_json(node, *query)[0]["decision"] == "allowed", 30, "a new session to have a later time")
    assert decision(node, arn) == "explicit_deny"
