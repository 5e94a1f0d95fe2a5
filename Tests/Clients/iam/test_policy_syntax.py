"""Which policy documents each service accepts, and how errors locate a syntax problem."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from support.functions import policy
from support.keys import outcome, user
from support.node import ACCOUNT, new_name
from support.refusals import refusal

pytestmark = pytest.mark.about("iam")

ROOT = {"AWS": f"arn:aws:iam::{ACCOUNT}:root"}
READ = "secretsmanager:GetSecretValue"


class PolicyTarget:
    """An API that takes a policy: the call that submits a document, a valid statement, and AWS's code and message for a
    syntax error.
    """

    def __init__(self, put: Callable[[str], Any], statement: dict, code: str, sentence: str) -> None:
        self.put = put
        self.statement = {"Effect": "Allow", **statement}
        self.code = code
        self.sentence = sentence


@pytest.fixture
def targets(node, sm, secret) -> dict[str, PolicyTarget]:
    iam, kms, sts = (node.client(service=service) for service in ("iam", "kms", "sts"))
    plain = {"Action": READ, "Resource": "*"}
    syntax = "Syntax errors in policy. "
    return {
        "managed": PolicyTarget(
            lambda text: iam.create_policy(PolicyName=new_name(""), PolicyDocument=text),
            plain,
            "MalformedPolicyDocument",
            syntax,
        ),
        "session": PolicyTarget(
            lambda text: sts.get_federation_token(Name="nn", Policy=text), plain, "MalformedPolicyDocument", syntax
        ),
        "trust": PolicyTarget(
            lambda text: iam.create_role(RoleName=new_name(""), AssumeRolePolicyDocument=text),
            {"Action": "sts:AssumeRole", "Principal": ROOT},
            "MalformedPolicyDocument",
            syntax,
        ),
        "secret": PolicyTarget(
            lambda text: sm.put_resource_policy(SecretId=secret["ARN"], ResourcePolicy=text),
            {**plain, "Principal": ROOT},
            "MalformedPolicyDocumentException",
            "This resource policy contains a syntax error. ",
        ),
        "key": PolicyTarget(
            lambda text: kms.create_key(Policy=text),
            {"Action": "kms:*", "Resource": "*", "Principal": ROOT},
            "MalformedPolicyDocumentException",
            "",
        ),
        "simulation": PolicyTarget(
            lambda text: iam.simulate_custom_policy(PolicyInputList=[text], ActionNames=[READ]),
            plain,
            "InvalidInput",
            "Policy input list item 1 has invalid content. ",
        ),
    }


def test_several_statements_may_have_an_empty_sid(targets):
    for use in targets.values():
        use.put(policy(*[{**use.statement, "Sid": ""}] * 2))
    with refusal("MalformedPolicyDocument", "Statement IDs (SID) in a single policy must be unique."):
        targets["managed"].put(policy(*[{**targets["managed"].statement, "Sid": "A"}] * 2))


@pytest.mark.parametrize("action", [f"{READ},DescribeSecret", f"{READ} ", "secretsmanager: GetSecretValue"])
def test_action_with_a_comma_or_space_is_stored_and_matches_nothing(node, secret, action):
    somebody = user(node)
    iam = node.client(service="iam")
    inline_policy = {"UserName": somebody.credentials["UserName"], "PolicyName": "odd"}
    iam.put_user_policy(**inline_policy, PolicyDocument=policy({"Effect": "Allow", "Action": action, "Resource": "*"}))
    assert iam.get_user_policy(**inline_policy)["PolicyDocument"]["Statement"][0]["Action"] == action
    assert outcome(somebody.sm.get_secret_value, SecretId=secret["ARN"]) == "AccessDeniedException"


@pytest.mark.parametrize("action", [f"{READ},DescribeSecret", f"{READ} "])
def test_malformed_action_is_rejected_where_it_would_widen_access(targets, action):
    for use in (targets[kind] for kind in ("managed", "session", "secret", "key")):
        rest = {name: value for name, value in use.statement.items() if name != "Action"}
        for wrong in ({"Effect": "Deny", "Action": action}, {"Effect": "Allow", "NotAction": action}):
            with refusal(use.code, containing=[f'Statement 2: "{action}" is not valid.']):
                use.put(policy(use.statement, {**rest, **wrong}))
    targets["managed"].put(policy({"Effect": "Deny", "NotAction": action, "Resource": "*"}))


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"Effect": "allow"}, 'Effect must be "Allow" or "Deny".'),
        ({"Actions": READ}, '"Actions" is not an element.'),
        ({"NotAction": READ}, "Action and NotAction cannot be used together."),
        ({"Action": []}, "Action must be one or more strings"),
        ({"Condition": {"StringEqual": {"aws:username": "a"}}}, '"StringEqual" is not valid. Condition must be'),
        ({"Sid": 2}, "Sid must be a string of letters and digits."),
    ],
)
def test_syntax_error_appends_statement_and_cause_to_the_aws_message(targets, wrong, words):
    for use in targets.values():
        with refusal(use.code) as refused:
            use.put(policy(use.statement, {**use.statement, **wrong}))
        assert refused.value.response["Error"]["Message"].startswith(f"{use.sentence}Statement 2: {words}")


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ({"Sid": "read-db"}, '"read-db" is not valid. Sid must be'),
        ({"Action": "GetSecretValue"}, "Actions/Conditions must be prefaced by a vendor"),
        ({"Resource": "shop/db"}, "Resource shop/db must be in ARN format"),
        ({"Principal": {"Aws": ACCOUNT}}, '"Aws" is not valid. Principal must be'),
        (
            {"Condition": {"IpAddress": {"aws:SourceIp": "office"}}},
            "A condition has a value that its operator cannot compare.",
        ),
    ],
)
def test_secret_policy_errors_are_as_detailed_as_iam_errors(targets, wrong, words):
    use = targets["secret"]
    with refusal(use.code, containing=[f"{use.sentence}Statement 1: {words}"]):
        use.put(policy({**use.statement, **wrong}))


def test_broken_json_is_reported_with_line_and_column(targets):
    for kind, use in targets.items():
        sentence = "This policy contains invalid Json. " if kind == "trust" else use.sentence
        with refusal(use.code, containing=[f"{sentence}Line 3, column 13: "]):
            use.put('{\r\n  "Version": "2012-10-17",\r\n  "Id": "\xe9" "Statement": []\r\n}')
    # The Windows shell passes single quotes on as part of the argument.
    with refusal(targets["managed"].code, containing=["Line 1, column 1: "]):
        targets["managed"].put(f"'{policy(targets['managed'].statement)}'")


def test_a_character_that_aws_forbids_is_reported_with_line_and_column(targets):
    use = targets["secret"]
    with refusal(use.code, containing=["Line 2, column 9: a character outside U+0020 to U+00FF"]):
        use.put(json.dumps({"Id": "\u20ac", "Statement": use.statement}, ensure_ascii=False, indent=1))


def test_non_policy_text_gets_only_the_aws_message(targets):
    for kind, sentence in (
        ("managed", "Syntax errors in policy."),
        ("secret", "This resource policy contains a syntax error."),
        ("key", ""),
    ):
        with refusal(targets[kind].code, sentence):
            targets[kind].put("no policy")
