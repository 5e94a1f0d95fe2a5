"""The policy editor: its statement form, syntax highlighting, and errors marked at their line."""

import json

import pytest
from playwright.sync_api import expect

from support.identities import client_with_credentials, document
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT

GOOD = {"Effect": "Allow", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
TRUSTED = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}}


def two_statements(first, **changes):
    """Returns a policy with `first` and a copy of it that has `changes` applied. A value of None removes that
    element.
    """
    second = {name: value for name, value in {**first, **changes}.items() if value is not None}
    return "\n" + json.dumps({"Version": "2012-10-17", "Statement": [first, second]}, indent=2, ensure_ascii=False)


def last_line_with(text, part):
    return max(number for number, line in enumerate(text.split("\n"), 1) if part in line)


def assert_line_marked(console, line):
    expect(console.active_area.locator(".faulty")).to_have_count(1)
    expect(console.active_area.locator(".line").nth(line - 1)).to_have_class("line faulty")


@LONG
@pytest.mark.parametrize(
    ("noun", "label", "faults"),
    [
        (
            "policy",
            "Policy",
            [
                ('{\n"a": 1\n"b": 2}', '"a"', "A comma is missing"),
                ('{\n"a": [1,\n]}', '"a"', "Remove the comma"),
                ('{"a": 1,\n"a": 2\n}', '"a"', "occurs twice"),
                ('{\n"a": "open\n}', '"a"', "closing quote"),
                ('{\n"a": {\n"b": 1', '"b"', "ends too early"),
                (two_statements(GOOD, Effect="allow"), '"allow"', "Effect must be"),
                (two_statements(GOOD, Resouce="*"), "Resouce", "is not an element"),
                (two_statements(GOOD, Resource=None), "    {", "must contain resources"),
                (two_statements(GOOD, Resource=["*", "prod/db"]), "prod/db", "ARN format"),
                (
                    two_statements(GOOD, Action=["s3:Get*", "GetSecretValue", "s3:List*"]),
                    '"GetSecretValue"',
                    "prefaced by a vendor",
                ),
                (two_statements(GOOD, Principal="*"), "Principal", "should not specify a principal"),
                (two_statements(GOOD, Condition={"StringEquals": {"aws:UserAgent": "€"}}), "€", "printable ASCII"),
            ],
        ),
        (
            "role",
            "Trust policy",
            [
                (
                    two_statements(TRUSTED, Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:user/nobody-at-all"}),
                    "nobody-at-all",
                    "Invalid principal",
                ),
                (two_statements(TRUSTED, Resource="*"), "Resource", "prohibited field"),
                (two_statements(TRUSTED, Action="s3:Get*"), "s3:", "only specify STS"),
            ],
        ),
    ],
    ids=["identity", "trust"],
)
def test_syntax_errors_and_refusals_are_shown_at_their_line(console, name, noun, label, faults):
    console.load("access", {"policy": "policies", "role": "roles"}[noun]).sign_in().press(f"Create {noun}")
    console.enter("Name", name)
    for text, culprit, sentence in faults:
        console.enter(label, text)
        console.press("Create")
        line = last_line_with(text, culprit)
        console.assert_text(sentence, f"Line {line}")
        assert_line_marked(console, line)


def test_form_adds_statements_and_keeps_existing_ones(console, node, iam, sm, name):
    own = (
        '{"Sid":"Own","Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::<b>x</b>",'
        '"Condition":{"NumericEquals":{"s3:max-keys":1.10}}}'
    )
    arn = iam.create_policy(PolicyName=name, PolicyDocument=f'{{"Version":"2012-10-17","Statement":{own}}}')["Policy"][
        "Arn"
    ]
    iam.create_user(UserName=name)
    iam.attach_user_policy(UserName=name, PolicyArn=arn)
    for secret in ("open", "closed"):
        sm.create_secret(Name=f"{name}/{secret}", SecretString="x")
    node.client(service="ssm").put_parameter(Name=f"/{name}/port", Value="1", Type="String")
    console.load("access", "policies", arn).sign_in().press("Edit policy")
    expect(console.active_area.locator(".policy .deny")).to_have_text('"Deny"')
    expect(console.active_area.locator(".policy .literal")).to_have_text("1.10")
    console.expand("Add a common statement")
    for statement, label, text in (
        ("Read secrets", "Secrets", f"{name}/*"),
        ("Deny all access to secrets", "Secrets", f"{name}/closed"),
        ("Read parameters", "Path", f"/{name}/"),
    ):
        console.choose("Statement", statement)
        console.enter(label, text)
        console.page.keyboard.press("Enter")
    console.choose("Statement", "List the names of all secrets")
    console.press("Add to the policy", "Add to the policy", "Save")
    console.assert_text("The policy is saved", '"arn:aws:s3:::<b>x</b>"', "1.10")
    statements = iam.get_policy_version(PolicyArn=arn, VersionId="v2")["PolicyVersion"]["Document"]["Statement"]
    assert (statements[0], len(statements)) == (json.loads(own), 6)
    key = iam.create_access_key(UserName=name)["AccessKey"]
    client = client_with_credentials(node, key)
    assert [outcome(client.get_secret_value, SecretId=f"{name}/{each}") for each in ("open", "closed")] == [
        "ok",
        "AccessDeniedException",
    ]
    assert (
        outcome(client.list_secrets)
        == outcome(client_with_credentials(node, key, "ssm").get_parameters_by_path, Path=f"/{name}")
        == "ok"
    )

    console.press("Edit policy")
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=document("s3:*", Resource="*"), SetAsDefault=True)
    console.press("Save")
    console.assert_text("Somebody has changed this policy")


@LONG
def test_deny_statements_from_the_form_take_effect(console, node, sm, iam, user, name):
    sm.create_secret(Name=name, SecretString="x")
    keys = [user(document("secretsmanager:GetSecretValue", Resource="*")) for _ in range(2)]

    def reads():
        return [outcome(client_with_credentials(node, key).get_secret_value, SecretId=name) == "ok" for key in keys]

    console.load("secrets", name, "permissions").sign_in()
    for statement, label, text, expected in (
        (
            "Deny reading to all others",
            "Users and roles",
            iam.get_user(UserName=keys[0]["UserName"])["User"]["Arn"],
            [True, False],
        ),
        ("Deny reading from other networks", "Networks", "10.0.0.0/8, 127.0.0.0/8", [True, False]),
        ("Deny reading from other networks", "Networks", "10.0.0.0/8", [False, False]),
    ):
        console.expand("Add a common statement")
        console.choose("Statement", statement)
        console.enter(label, text)
        console.press("Add to the policy", "Save policy")
        console.assert_text("The policy is saved")
        assert reads() == expected
