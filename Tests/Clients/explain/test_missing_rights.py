"""ListMissingRights reports a permission as missing only if the real call would be denied."""

import json

import pytest
from botocore.exceptions import ClientError

from support.identities import client_with_credentials, document
from support.node import ACCOUNT, new_name, with_options

pytestmark = pytest.mark.about("explain")

READ, DELETE, CREATE = (f"secretsmanager:{name}" for name in ("GetSecretValue", "DeleteSecret", "CreateSecret"))


def list_missing_rights(node, key, questions):
    by = with_options(
        node.signer, service="conclave", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
    )
    token = [("X-Amz-Security-Token", key["SessionToken"])] if "SessionToken" in key else []
    members = {"Questions": [dict(zip(("Action", "Resource"), question)) for question in questions]}
    return node.call(None, members, by=by, signed=[("X-Amz-Target", "Conclave.ListMissingRights"), *token]).json


def missing_rights(node, key, *questions):
    return [
        answer.get("Missing") or answer.get("Problem")
        for answer in list_missing_rights(node, key, questions)["Answers"]
    ]


def policy(*statements):
    return json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Resource": "*", **each} for each in statements]}
    )


@pytest.fixture
def user(node):
    iam = node.client(service="iam")

    def make(*statements):
        name = iam.create_user(UserName=new_name("user-"))["User"]["UserName"]
        iam.put_user_policy(UserName=name, PolicyName="work", PolicyDocument=policy(*statements))
        return iam.create_access_key(UserName=name)["AccessKey"]

    return make


def test_the_answers_agree_with_real_calls(node, user):
    sm = node.client()
    folder = new_name("rights-")
    key = user(
        {"Action": READ, "Resource": f"arn:aws:secretsmanager:*:*:secret:{folder}/own*"},
        {
            "Action": READ,
            "Condition": {
                "StringEquals": {"aws:ResourceTag/team": folder},
                "IpAddress": {"aws:SourceIp": "127.0.0.0/8"},
            },
        },
    )
    caller = f"arn:aws:iam::{ACCOUNT}:user/{key['UserName']}"
    arns = [
        sm.create_secret(Name=f"{folder}/{name}", SecretString="x")["ARN"]
        for name in ("own", "tagged", "shared", "own-denied", "other")
    ]
    sm.tag_resource(SecretId=arns[1], Tags=[{"Key": "team", "Value": folder}])
    sm.put_resource_policy(SecretId=arns[2], ResourcePolicy=policy({"Action": READ, "Principal": {"AWS": caller}}))
    sm.put_resource_policy(
        SecretId=arns[3], ResourcePolicy=policy({"Effect": "Deny", "Action": READ, "Principal": {"AWS": caller}})
    )

    assert missing_rights(node, key, *((READ, arn) for arn in arns), (DELETE, arns[0])) == [
        None,
        None,
        None,
        READ,
        READ,
        DELETE,
    ]
    for arn in arns[:3]:
        client_with_credentials(node, key).get_secret_value(SecretId=arn)
    for arn in arns[3:]:
        with pytest.raises(ClientError, match="AccessDenied"):
            client_with_credentials(node, key).get_secret_value(SecretId=arn)
    # The answer does not reveal whether a secret exists.
    assert missing_rights(node, key, (READ, f"{folder}/other"), (READ, f"{folder}/absent")) == [READ, READ]


def test_right_that_depends_on_request_parameters_is_not_reported_missing(node, user):
    arn = node.client().create_secret(Name=new_name("rights-"))["ARN"]
    key = user(
        {"Action": DELETE, "Condition": {"NumericGreaterThan": {"secretsmanager:RecoveryWindowInDays": "20"}}},
        {"Action": CREATE, "Resource": "arn:aws:secretsmanager:*:*:secret:mine/*"},
    )
    questions = (
        (DELETE, arn),
        (CREATE,),
        (CREATE, "mine/a"),
        (CREATE, "yours/a"),
        ("iam:CreateUser",),
        ("conclave:SearchSecrets",),
    )
    assert missing_rights(node, key, *questions) == [None, None, None, CREATE, "iam:CreateUser", None]


def test_conditional_deny_does_not_reveal_that_a_secret_exists(node, user):
    sm = node.client()
    name = new_name("rights-")
    sm.create_secret(Name=name, SecretString="x")
    only_current = {"StringNotEquals": {"secretsmanager:VersionStage": "AWSCURRENT"}}
    sm.put_resource_policy(
        SecretId=name,
        ResourcePolicy=policy({"Effect": "Deny", "Action": READ, "Principal": "*", "Condition": only_current}),
    )
    assert missing_rights(node, user({"Action": CREATE}), (READ, name), (READ, new_name("rights-"))) == [READ, READ]
    assert missing_rights(node, user({"Action": READ}), (READ, name)) == [None]


def test_conditional_allow_does_not_reveal_that_a_secret_exists(node, user):
    sm = node.client()
    shared = new_name("rights-")
    tagged = new_name("rights-")
    absent = new_name("rights-")
    # No request from this test satisfies the condition, whichever version stage it asks for.
    never = {
        "StringEquals": {"secretsmanager:VersionStage": "AWSCURRENT"},
        "IpAddress": {"aws:SourceIp": "192.0.2.0/24"},
    }
    sm.create_secret(Name=shared, SecretString="x")
    sm.put_resource_policy(
        SecretId=shared,
        ResourcePolicy=policy({"Action": READ, "Principal": "*", "Condition": never}),
        BlockPublicPolicy=False,
    )
    sm.create_secret(Name=tagged, SecretString="x", Tags=[{"Key": "team", "Value": "a"}])
    by_tag = {"Action": READ, "Condition": {"Null": {"aws:ResourceTag/team": "false"}, **never}}
    questions = (READ, shared), (READ, tagged), (READ, absent)
    assert missing_rights(node, user({"Action": CREATE}), *questions) == [READ] * 3
    assert len(set(missing_rights(node, user(by_tag), *questions))) == 1
    # A caller who may describe the secret already knows that it exists, so the conditional Allow is taken into account.
    assert missing_rights(node, user({"Action": "secretsmanager:DescribeSecret"}), (READ, shared), (READ, absent)) == [
        None,
        READ,
    ]


def test_answers_for_other_actions_do_not_reveal_that_a_resource_exists(node, user):
    sm = node.client()
    name = new_name("rights-")
    absent = new_name("rights-")
    sm.create_secret(Name=name, SecretString="x", Tags=[{"Key": "team", "Value": "b"}])
    node.client(service="ssm").put_parameter(
        Name=f"/{name}", Type="String", Value="x", Tags=[{"Key": "team", "Value": "b"}]
    )
    team_a, team_b = ({"StringEquals": {"aws:ResourceTag/team": team}} for team in "ab")
    start = f"arn:aws:secretsmanager:{node.region}:{ACCOUNT}:secret:"
    for statement, action, prefix in (
        ({"Effect": "Deny", "Action": "*", "Condition": team_b}, "conclave:ListMissingRights", start),
        (
            {"Action": "secretsmanager:ValidateResourcePolicy", "Condition": team_b},
            "secretsmanager:ValidateResourcePolicy",
            "",
        ),
        ({"Action": "ssm:PutParameter", "Condition": team_a}, "ssm:PutParameter", "/"),
    ):
        for_existing, for_absent = missing_rights(
            node, user(statement), (action, prefix + name), (action, prefix + absent)
        )
        assert for_existing == for_absent, action


def test_session_policy_is_taken_into_account(node, user):
    arn = node.client().create_secret(Name=new_name("rights-"))["ARN"]
    key = user({"Action": "*"})
    session = client_with_credentials(node, key, "sts").get_federation_token(
        Name="guest", Policy=document(READ, Resource="*")
    )["Credentials"]
    questions = (READ, arn), (DELETE, arn), (CREATE,)
    assert (missing_rights(node, key, *questions), missing_rights(node, session, *questions)) == (
        [None] * 3,
        [None, DELETE, CREATE],
    )


def test_root_session_has_no_missing_rights(node):
    session = node.client(service="sts").get_session_token()["Credentials"]
    assert missing_rights(node, session, (CREATE,), (DELETE, "any")) == [None, None]


def test_reports_rights_on_kms_keys_parameters_and_identities(node, user):
    kms = node.client(service="kms")
    name = new_name("/rights-")
    granted, other = (kms.create_key()["KeyMetadata"]["Arn"] for _ in range(2))
    key = user(
        {"Action": "ssm:PutParameter", "Resource": f"arn:aws:ssm:*:*:parameter{name}"},
        {"Action": "iam:CreateAccessKey"},
    )
    caller = f"arn:aws:iam::{ACCOUNT}:user/{key['UserName']}"
    kms.create_grant(KeyId=granted, GranteePrincipal=caller, Operations=["DescribeKey"])
    assert missing_rights(node, key, ("kms:DescribeKey", granted), ("kms:DescribeKey", other)) == [
        None,
        "kms:DescribeKey",
    ]
    assert missing_rights(node, key, ("ssm:PutParameter", name), ("ssm:PutParameter", "/other")) == [
        None,
        "ssm:PutParameter",
    ]
    assert missing_rights(node, key, ("iam:CreateAccessKey", caller), ("iam:DeleteUser", caller)) == [
        None,
        "iam:DeleteUser",
    ]


def test_handles_other_accounts_invalid_queries_and_an_explicit_deny(node, user):
    key = user({"Action": CREATE})
    assert missing_rights(
        node, key, (READ, f"arn:aws:secretsmanager:{node.region}:999999999999:secret:theirs-abcdef")
    ) == [None]
    assert "did you mean GetSecretValue" in missing_rights(node, key, ("secretsmanager:GetSecretValu", "a"))[0]
    assert list_missing_rights(node, key, [(READ,)] * 101)["__type"] == "ValidationException"
    assert (
        list_missing_rights(node, user({"Effect": "Deny", "Action": "conclave:*"}), [(READ,)])["__type"]
        == "AccessDeniedException"
    )
