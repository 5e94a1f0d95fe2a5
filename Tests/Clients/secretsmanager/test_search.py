"""SearchSecrets: matching, folders, and what each caller may find."""

from __future__ import annotations

import base64
import json
from typing import Any

import pytest

from support.audit import wait_for_records
from support.denials import signed_call
from support.functions import Invocation, call, policy, raw_call, register
from support.identities import client_with_credentials
from support.keys import Identity, new_account_root, user
from support.node import Node, new_value
from support.operator import conclave

pytestmark = pytest.mark.about("secretsmanager")

DESCRIBE = "secretsmanager:DescribeSecret"
NAMES = [
    "dev/stripe",
    "prod/billing/stripe",
    "prod/payments-old/key",
    "prod/payments/Stripe-key",
    "prod/payments/db",
    "prod/payments/eu/a",
    "prod/payments/eu/b",
    "prod/web/stripe",
    "top",
]


class SampleAccount:
    """A separate account that has a secret for each of NAMES."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.root = new_account_root(node)
        self.iam = client_with_credentials(node, self.root.credentials, "iam")
        self.arns = {name: self.root.sm.create_secret(Name=name, SecretString=new_value())["ARN"] for name in NAMES}

    def raw_search(self, who: Identity, **members: Any) -> Any:
        return signed_call(self.node, who.credentials, "conclave", "SearchSecrets", members)

    def search(self, who: Identity, **members: Any) -> dict:
        answer = self.raw_search(who, **members)
        assert answer.status == 200, answer.body
        return answer.json

    def names(self, who: Identity, **members: Any) -> list[str]:
        return [secret["Name"] for secret in self.search(who, **members)["SecretList"]]

    def new_user(self, *statements: dict) -> Identity:
        who = user(self.node, of=self.root)
        if statements:
            self.iam.put_user_policy(
                UserName=who.arn.rpartition("/")[2], PolicyName="own", PolicyDocument=policy(*statements)
            )
        return who

    def command(self, who: Identity, *arguments: str) -> Any:
        key = {
            "AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"],
            "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"],
        }
        return conclave(*arguments, **{**self.node.client_environment(), **key})


@pytest.fixture(scope="module")
def account(node: Node) -> SampleAccount:
    return SampleAccount(node)


@pytest.fixture(scope="module")
def folder_reader(account: SampleAccount) -> Identity:
    """A user who may read one folder, but may not list secrets."""
    who = account.new_user()
    done = account.command(
        account.root, "access", "grant", "--read", "prod/payments/*", "--user", who.arn.rpartition("/")[2]
    )
    assert done.returncode == 0, done.stderr
    return who


def allow(resource: str = "*", **more: Any) -> dict:
    return {"Effect": "Allow", "Action": DESCRIBE, "Resource": resource, **more}


def test_search_matches_substrings_case_insensitively(account: SampleAccount) -> None:
    assert account.names(account.root) == NAMES
    assert account.names(account.root, Text="sTRIp") == [name for name in NAMES if "strip" in name.lower()]
    assert account.names(account.root, Text="stripe", Prefix="prod/w") == ["prod/web/stripe"]
    assert account.names(account.root, Prefix="PROD/") == account.names(account.root, Text="ü*") == []
    assert account.search(account.root, Text="top")["SecretList"] == [
        signed_call(account.node, account.root.credentials, "secretsmanager", "ListSecrets", {}).json["SecretList"][-1]
    ]


def test_names_filter_matches_exact_names(account: SampleAccount, folder_reader: Identity) -> None:
    names = ["top", "prod/payments/db", "prod/payments/eu", "DEV/stripe"]
    assert (account.names(account.root, Names=names), account.names(folder_reader, Names=names)) == (
        ["prod/payments/db", "top"],
        ["prod/payments/db"],
    )
    token = account.search(account.root, Names=names, MaxResults=1)["NextToken"]
    assert account.names(account.root, Names=names, NextToken=token) == ["top"]
    assert account.raw_search(account.root, NextToken=token).json["__type"] == "InvalidNextTokenException"


def test_search_lists_folders_with_their_counts(account: SampleAccount, folder_reader: Identity) -> None:
    assert account.search(account.root, Folders=True)["Folders"] == [{"Name": "dev/"}, {"Name": "prod/"}]
    assert account.names(account.root, Folders=True) == ["top"]
    assert account.search(account.root, Folders=True, Counts=True, Text="stripe")["Folders"][1] == {
        "Name": "prod/",
        "SecretCount": 3,
    }
    token = account.search(account.root, Folders=True, MaxResults=1)["NextToken"]
    assert account.search(account.root, Folders=True, Counts=True, NextToken=token)["Folders"] == [
        {"Name": "prod/", "SecretCount": 7}
    ]
    assert account.search(folder_reader, Folders=True, Counts=True) == {
        "SecretList": [],
        "Folders": [{"Name": "prod/", "SecretCount": 4}],
    }


def test_folder_grant_allows_search_and_reveals_no_other_names(account: SampleAccount, folder_reader: Identity) -> None:
    assert (
        account.search(folder_reader, Prefix="prod/web/")
        == account.search(folder_reader, Prefix="none/")
        == account.search(account.new_user())
        == {"SecretList": []}
    )
    pages = [account.search(folder_reader, MaxResults=1)]
    while "NextToken" in pages[-1]:
        pages.append(account.search(folder_reader, MaxResults=1, NextToken=pages[-1]["NextToken"]))
    assert [[secret["Name"] for secret in page["SecretList"]] for page in pages] == [
        [name] for name in NAMES if name.startswith("prod/payments/")
    ]
    # A token holds only the last name of its page, between the header and the authenticator, so it leaks no hidden
    # name.
    assert all(
        base64.b64decode(page["NextToken"])[9:-32] == page["SecretList"][0]["Name"].encode() + b"\0"
        for page in pages[:-1]
    )
    assert "NextToken" not in account.search(folder_reader, Text="stripe", MaxResults=1)
    for who, more in (account.root, {}), (folder_reader, {"Text": "e"}):
        assert (
            account.raw_search(who, NextToken=pages[0]["NextToken"], **more).json["__type"]
            == "InvalidNextTokenException"
        )


def test_the_search_agrees_with_describe_secret(account: SampleAccount) -> None:
    sm = account.root.sm
    guest = account.new_user()
    secrets = "arn:aws:secretsmanager:*:*:secret:"
    callers = [
        guest,
        account.new_user(allow(account.arns["prod/payments/db"])),
        account.new_user(allow(secrets + "top-??????"), allow(secrets + "*/stripe-*")),
        account.new_user(allow(Condition={"StringEquals": {"aws:ResourceTag/team": "web"}})),
        account.new_user(allow(), {**allow(secrets + "prod/payments/*"), "Effect": "Deny"}),
        account.new_user({"Effect": "Allow", "NotAction": "iam:*", "NotResource": secrets + "prod/*"}),
        account.root,
    ]
    sm.tag_resource(SecretId="prod/web/stripe", Tags=[{"Key": "team", "Value": "web"}])
    sm.put_resource_policy(SecretId="prod/billing/stripe", ResourcePolicy=policy(allow(Principal={"AWS": guest.arn})))
    sm.put_resource_policy(SecretId="dev/stripe", ResourcePolicy=policy({**allow(Principal="*"), "Effect": "Deny"}))
    try:
        for who in callers:
            answers = {
                name: signed_call(account.node, who.credentials, "secretsmanager", "DescribeSecret", {"SecretId": name})
                for name in NAMES
            }
            described = [name for name in NAMES if answers[name].status == 200]
            assert account.names(who) == described and 0 < len(described) < len(NAMES)
    finally:
        for name in "dev/stripe", "prod/billing/stripe":
            sm.delete_resource_policy(SecretId=name)


@pytest.mark.parametrize("action", ["secretsmanager:ListSecrets", "conclave:SearchSecrets"])
def test_only_an_explicit_deny_blocks_the_search(account: SampleAccount, folder_reader: Identity, action: str) -> None:
    denied = account.new_user(allow(), {"Effect": "Deny", "Action": action, "Resource": "*"})
    refusal = account.raw_search(denied).json
    assert refusal["__type"] == "AccessDeniedException" and action in refusal["Message"]
    for who, decision in (denied, "explicit_deny"), (folder_reader, "allowed"):
        query = {"principal": who.arn, "action": "conclave:SearchSecrets", "resource": "*"}
        assert (
            signed_call(account.node, account.root.credentials, "conclave", "ExplainAccess", query).json["decision"]
            == decision
        )


def test_results_show_expiry_rotation_and_deletion_state(node: Node, sm: Any, secret: dict) -> None:
    sm.tag_resource(SecretId=secret["ARN"], Tags=[{"Key": "conclave:expires", "Value": "2100-01-01"}])
    sm.rotate_secret(
        SecretId=secret["ARN"], RotationLambdaARN=register(node), RotationRules={"AutomaticallyAfterDays": 30}
    )
    (found,) = call(node, "SearchSecrets", Prefix=secret["Name"])["SecretList"]
    assert (found["ConclaveExpiryDate"], found["RotationState"]) == (4_102_444_800, "waiting")
    sm.cancel_rotate_secret(SecretId=secret["ARN"])
    sm.delete_secret(SecretId=secret["ARN"])
    assert call(node, "SearchSecrets", Prefix=secret["Name"])["SecretList"] == []
    assert (
        "DeletedDate"
        in call(node, "SearchSecrets", Prefix=secret["Name"], IncludePlannedDeletion=True)["SecretList"][0]
    )


def test_rotation_is_still_shown_as_failing_during_its_retry(node: Node, sm: Any, secret: dict) -> None:
    def found() -> dict:
        return call(node, "SearchSecrets", Names=[secret["Name"]])["SecretList"][0]

    function = register(node)
    sm.rotate_secret(SecretId=secret["ARN"], RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    assert "RotationFailingSince" not in found()
    Invocation(node, function).end("the database refuses")
    retry = Invocation(node, function)
    assert found()["RotationState"] == "running" and "RotationFailingSince" in found()
    retry.perform_step(new_value()).end()
    for _ in range(3):
        Invocation(node, function).perform_step(new_value()).end()
    assert found()["RotationState"] == "idle" and "RotationFailingSince" not in found()


@pytest.mark.parametrize(
    "members, code",
    [
        ({"Text": "x" * 513}, "ValidationException"),
        ({"MaxResults": 0}, "ValidationException"),
        ({"Counts": True}, "InvalidParameterException"),
        ({"NextToken": "AAAA"}, "InvalidNextTokenException"),
        ({"Names": []}, "ValidationException"),
        ({"Names": ["x"] * 101}, "ValidationException"),
    ],
)
def test_invalid_search_requests_are_rejected(node: Node, members: dict, code: str) -> None:
    assert raw_call(node, "SearchSecrets", **members).json["__type"] == code


def test_search_is_audited_without_its_text(own_node: Node) -> None:
    own_node.client().create_secret(Name="prod/stripe")
    call(own_node, "SearchSecrets", Text="stripe")
    record = json.dumps(wait_for_records(own_node, "SearchSecrets"))
    assert "stripe" not in record and "found" in record


def test_a_mistyped_name_gets_only_suggestions_that_the_caller_may_see(
    account: SampleAccount, folder_reader: Identity
) -> None:
    for typed in "prod/payments/bd", "prod/paymnets/db", "db":
        assert "Did you mean 'prod/payments/db'?" in account.command(folder_reader, "secret", "get", typed).stderr
    assert "Did you mean 'prod/web/stripe'?" in account.command(account.root, "secret", "get", "prod/web/strpe").stderr
    assert "Did you mean" not in account.command(folder_reader, "secret", "get", "prod/web/strpe").stderr
