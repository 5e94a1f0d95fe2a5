"""Messages, error codes and response members of STS, KMS and IAM that are known from recorded AWS responses."""

from __future__ import annotations

import json

import pytest
from botocore.exceptions import ClientError

from support.functions import policy
from support.identities import client_with_credentials
from support.keys import make_key, user
from support.node import ACCOUNT, new_name
from support.web_identity import Platform

pytestmark = pytest.mark.about("iam", "kms")

ROLE = {"RoleArn": f"arn:aws:iam::{ACCOUNT}:role/any", "RoleSessionName": "session"}
READ = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
SECRET = f"arn:aws:secretsmanager:us-east-1:{ACCOUNT}:secret:db-AbCdEf"


def error(call, **members):
    with pytest.raises(ClientError) as caught:
        call(**members)
    return caught.value.response["Error"]["Code"], caught.value.response["Error"]["Message"]


@pytest.fixture(scope="module")
def kms(node):
    return node.client(service="kms", check_parameters=False)


@pytest.fixture(scope="module")
def sts(node):
    return node.client(service="sts", check_parameters=False)


@pytest.fixture(scope="module")
def iam(node):
    return node.client(service="iam")


def test_kms_and_sts_errors_quote_the_full_value(kms, sts):
    for call, members, value in [
        (kms.create_key, {"Tags": [{"TagKey": "k" * 129, "TagValue": "v"}]}, "k" * 129),
        (kms.create_key, {"Tags": [{"TagKey": "k", "TagValue": "v" * 257}]}, "v" * 257),
        (kms.create_key, {"Description": "é" * 8193}, "é" * 8193),
        (sts.assume_role, {**ROLE, "Tags": [{"Key": "k", "Value": "v" * 257}]}, "v" * 257),
        (sts.assume_role, {**ROLE, "Policy": "<" * 2049}, "<" * 2049),
    ]:
        assert error(call, **members)[1].startswith(f"1 validation error detected: Value '{value}' at ")


def test_quoted_values_share_one_size_limit_per_response(kms):
    assert f"Value '{'d' * 64} ...' at 'description'" in error(kms.create_key, Description="d" * 100_000)[1]
    message = error(kms.create_key, Tags=[{"TagKey": "k", "TagValue": "v" * 10_000}] * 10)[1]
    assert (message.count("v" * 10_000), message.count(" ...'")) == (1, 9)


def test_tokens_and_plaintext_are_never_quoted(kms, sts):
    hidden = "s3cret" * 4_000
    for call, members in [
        (kms.encrypt, {"KeyId": "k", "Plaintext": hidden}),
        (kms.encrypt, {"KeyId": "k", "Plaintext": "x", "GrantTokens": [hidden]}),
        (kms.encrypt, {"KeyId": "k", "Plaintext": "x", "GrantTokens": ["s3cret"] * 11}),
        (kms.retire_grant, {"GrantToken": hidden}),
        (sts.assume_role_with_web_identity, {**ROLE, "WebIdentityToken": hidden}),
        (sts.get_session_token, {"SerialNumber": "123456789", "TokenCode": "s3cret7"}),
    ]:
        assert error(call, **members)[1].startswith("1 validation error detected: Value at '")


def test_retiring_an_unknown_grant_does_not_reveal_whether_the_key_exists(node, kms):
    key = make_key(node)
    refused = (
        f"User: arn:aws:iam::{ACCOUNT}:root is not authorized to perform: kms:RetireGrant on this "
        "resource because the resource does not exist in "
        "this Region, no resource-based policies allow access, or a resource-based policy explicitly denies access"
    )
    for arn in (key, key[:-12] + "0" * 12):
        assert error(kms.retire_grant, KeyId=arn, GrantId="0" * 64) == ("AccessDeniedException", refused)
    assert error(kms.revoke_grant, KeyId=key, GrantId="0" * 64) == (
        "NotFoundException",
        f"Grant ID {'0' * 64} not found",
    )


@pytest.mark.parametrize(
    "arn", ["arn::b:::something/test-role", f"arn:aws:::{ACCOUNT}:role/any", f"arn:aws:iam::{ACCOUNT}:"]
)
def test_a_role_arn_with_an_empty_part_is_invalid(node, arn):
    sts = client_with_credentials(node, user(node).credentials, "sts")
    members = {**ROLE, "RoleArn": arn}
    assert error(sts.assume_role, **members) == ("ValidationError", f"{arn} is invalid")
    assert error(sts.assume_role_with_web_identity, WebIdentityToken="token", **members) == (
        "ValidationError",
        f"{arn} is invalid",
    )


def test_role_chaining_checks_the_inherited_source_identity(node, iam):
    def role(wanted, trusted=ACCOUNT, **more):
        trust = {
            "Effect": "Allow",
            "Principal": {"AWS": trusted},
            "Action": ["sts:AssumeRole", "sts:SetSourceIdentity"],
            "Condition": {"StringEquals": {"sts:SourceIdentity": wanted}, **more},
        }
        created = iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=policy(trust))["Role"]
        iam.put_role_policy(
            RoleName=created["RoleName"], PolicyName="chain", PolicyDocument=policy({**READ, "Action": "sts:*"})
        )
        return {**ROLE, "RoleArn": created["Arn"]}

    ann = user(node, "sts:*")
    first = client_with_credentials(node, ann.credentials, "sts").assume_role(SourceIdentity="alice", **role("alice"))
    sts = client_with_credentials(node, first["Credentials"], "sts")
    assert "perform: sts:SetSourceIdentity on" in error(sts.assume_role, **role("bob"))[1]
    assert "perform: sts:AssumeRole on" in error(sts.assume_role, **role("bob", trusted=ann.arn))[1], (
        "as if there were no such role"
    )
    assert (
        "perform: sts:AssumeRole on" in error(sts.assume_role, **role("bob", StringLike={"sts:ExternalId": "word"}))[1]
    )
    assert sts.assume_role(**role("alice"))["SourceIdentity"] == "alice"


def test_web_identity_response_contains_the_provider_arn(node, sts, tmp_path):
    platform = Platform(node, tmp_path)
    assert platform.register().returncode == 0
    answer = sts.assume_role_with_web_identity(
        RoleArn=platform.role, RoleSessionName="pod", WebIdentityToken=platform.provider.token()
    )
    assert answer["Provider"] == platform.arn


def positions(result):
    return [
        (each["SourcePolicyId"], *each["StartPosition"].values(), *each["EndPosition"].values())
        for each in result["MatchedStatements"]
    ]


def test_simulator_reports_the_position_of_each_matched_statement(iam):
    tricky = {**READ, "Resource": ["*", 'arn:aws:s3:::}]\\"{\\']}
    lines = json.dumps({"Version": "2012-10-17", "Statement": [READ, {**READ, "Action": "s3:*"}, tricky]}, indent=2)
    one = json.dumps({"Version": "2012-10-17", "Statement": READ}, separators=(",", ":"))
    [result] = iam.simulate_custom_policy(PolicyInputList=[lines, one], ActionNames=[READ["Action"]])[
        "EvaluationResults"
    ]
    assert positions(result) == [
        ("PolicyInputList.1", 3, 17, 8, 6),
        ("PolicyInputList.1", 13, 6, 21, 6),
        ("PolicyInputList.2", 1, 38, 1, len(one)),
    ]
    assert "EvalDecisionDetails" not in result

    name = new_name("")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=one)
    iam.attach_user_policy(
        UserName=name, PolicyArn=iam.create_policy(PolicyName=name, PolicyDocument=lines)["Policy"]["Arn"]
    )
    [result] = iam.simulate_principal_policy(PolicySourceArn=arn, ActionNames=[READ["Action"]], ResourceArns=[SECRET])[
        "EvaluationResults"
    ]
    assert positions(result) == [(f"user_{name}_own", 1, 38, 1, len(one)), (name, 3, 17, 8, 6), (name, 13, 6, 21, 6)]
    assert positions(result["ResourceSpecificResults"][0]) == positions(result)
    assert result["EvalDecisionDetails"] == {}


def test_simulator_reports_both_decisions_for_a_cross_account_call(iam):
    [result] = iam.simulate_custom_policy(
        PolicyInputList=[policy(READ)],
        ActionNames=[READ["Action"]],
        ResourceArns=[SECRET.replace(ACCOUNT, "000000000042")],
        ResourceOwner="arn:aws:iam::000000000042:root",
        CallerArn=f"arn:aws:iam::{ACCOUNT}:user/ann",
    )["EvaluationResults"]
    assert (result["EvalDecision"], result["EvalDecisionDetails"]) == (
        "implicitDeny",
        {"IAM Policy": "allowed", "Resource Policy": "implicitDeny"},
    )
