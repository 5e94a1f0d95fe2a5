"""SearchSecrets, and who made each version."""
from __future__ import annotations

import base64
import json
from typing import Any

import pytest

from support.audit import awaited
from support.denials import signed
from support.functions import Turn, ask, call, policy, register
from support.identities import as_somebody
from support.keys import Somebody, neighbour, user
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name, new_value
from support.operator import conclave
from support.regions import Regions
from support.release import previous
from support.waiting import wait_for

pytestmark = pytest.mark.about("secretsmanager")

DESCRIBE = "secretsmanager:DescribeSecret"
NAMES = [
    "dev/stripe", "prod/billing/stripe", "prod/payments-old/key", "prod/payments/Stripe-key", "prod/payments/db", "prod/payments/eu/a",
    "prod/payments/eu/b", "prod/web/stripe", "top"]


class Shop:
    """An account with NAMES."""

    def __init__(self, node: Node) -> None:
        self.node, self.root = node, neighbour(node)
        self.iam = as_somebody(node, self.root.credentials, "iam")
        self.arns = {name: self.root.sm.create_secret(Name=name, SecretString=new_value())["ARN"] for name in NAMES}

    def ask(self, who: Somebody, **members: Any) -> Any:
        return signed(self.node, who.credentials, "conclave", "SearchSecrets", members)

    def search(self, who: Somebody, **members: Any) -> dict:
        answer = self.ask(who, **members)
        assert answer.status == 200, answer.body
        return answer.json

    def names(self, who: Somebody, **members: Any) -> list[str]:
        return [secret["Name"] for secret in self.search(who, **members)["SecretList"]]

    def somebody(self, *statements: dict) -> Somebody:
        who = user(self.node, of=self.root)
        if statements:
            self.iam.put_user_policy(UserName=who.arn.rpartition("/")[2], PolicyName="own", PolicyDocument=policy(*statements))
        return who

    def command(self, who: Somebody, *arguments: str) -> Any:
        key = {"AWS_ACCESS_KEY_ID": who.credentials["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": who.credentials["SecretAccessKey"]}
        return conclave(*arguments, **{**self.node.client_environment(), **key})


@pytest.fixture(scope="module")
def shop(node: Node) -> Shop:
    return Shop(node)


@pytest.fixture(scope="module")
def ana(shop: Shop) -> Somebody:
    """She may read one folder, and not list secrets."""
    who = shop.somebody()
    done = shop.command(shop.root, "access", "grant", "--read", "prod/payments/*", "--user", who.arn.rpartition("/")[2])
    assert done.returncode == 0, done.stderr
    return who


def allow(resource: str = "*", **more: Any) -> dict:
    return {"Effect": "Allow", "Action": DESCRIBE, "Resource": resource, **more}


def test_any_part_of_a_name_in_any_case(shop: Shop) -> None:
    assert shop.names(shop.root) == NAMES
    assert shop.names(shop.root, Text="sTRIp") == [name for name in NAMES if "strip" in name.lower()]
    assert shop.names(shop.root, Text="stripe", Prefix="prod/w") == ["prod/web/stripe"]
    assert shop.names(shop.root, Prefix="PROD/") == shop.names(shop.root, Text="ü*") == []
    assert shop.search(shop.root, Text="top")["SecretList"] == [
        signed(shop.node, shop.root.credentials, "secretsmanager", "ListSecrets", {}).json["SecretList"][-1]]


def test_whole_names(shop: Shop, ana: Somebody) -> None:
    names = ["top", "prod/payments/db", "prod/payments/eu", "DEV/stripe"]
    assert (shop.names(shop.root, Names=names), shop.names(ana, Names=names)) == (["prod/payments/db", "top"], ["prod/payments/db"])
    token = shop.search(shop.root, Names=names, MaxResults=1)["NextToken"]
    assert shop.names(shop.root, Names=names, NextToken=token) == ["top"]
    assert shop.ask(shop.root, NextToken=token).json["__type"] == "InvalidNextTokenException"


def test_folders_and_their_counts(shop: Shop, ana: Somebody) -> None:
    assert shop.search(shop.root, Folders=True)["Folders"] == [{"Name": "dev/"}, {"Name": "prod/"}]
    assert shop.names(shop.root, Folders=True) == ["top"]
    assert shop.search(shop.root, Folders=True, Counts=True, Text="stripe")["Folders"][1] == {"Name": "prod/", "SecretCount": 3}
    token = shop.search(shop.root, Folders=True, MaxResults=1)["NextToken"]
    assert shop.search(shop.root, Folders=True, Counts=True, NextToken=token)["Folders"] == [{"Name": "prod/", "SecretCount": 7}]
    assert shop.search(ana, Folders=True, Counts=True) == {"SecretList": [], "Folders": [{"Name": "prod/", "SecretCount": 4}]}


def test_a_grant_of_one_folder_is_enough_and_shows_no_other_name(shop: Shop, ana: Somebody) -> None:
    assert shop.search(ana, Prefix="prod/web/") == shop.search(ana, Prefix="none/") == shop.search(shop.somebody()) == {"SecretList": []}
    pages = [shop.search(ana, MaxResults=1)]
    while "NextToken" in pages[-1]:
        pages.append(shop.search(ana, MaxResults=1, NextToken=pages[-1]["NextToken"]))
    assert [[secret["Name"] for secret in page["SecretList"]] for page in pages] == [[name] for name in NAMES if name.startswith("prod/payments/")]
    # Between its header and its authenticator, a token has the name that the page ended with.
    assert all(base64.b64decode(page["NextToken"])[9:-32] == page["SecretList"][0]["Name"].encode() + b"\0" for page in pages[:-1])
    assert "NextToken" not in shop.search(ana, Text="stripe", MaxResults=1)
    for who, more in (shop.root, {}), (ana, {"Text": "e"}):
        assert shop.ask(who, NextToken=pages[0]["NextToken"], **more).json["__type"] == "InvalidNextTokenException"


def test_the_search_agrees_with_describe_secret(shop: Shop) -> None:
    sm, guest = shop.root.sm, shop.somebody()
    secrets = "arn:aws:secretsmanager:*:*:secret:"
    callers = [
        guest,
        shop.somebody(allow(shop.arns["prod/payments/db"])),
        shop.somebody(allow(secrets + "top-??????"), allow(secrets + "*/stripe-*")),
        shop.somebody(allow(Condition={"StringEquals": {"aws:ResourceTag/team": "web"}})),
        shop.somebody(allow(), {**allow(secrets + "prod/payments/*"), "Effect": "Deny"}),
        shop.somebody({"Effect": "Allow", "NotAction": "iam:*", "NotResource": secrets + "prod/*"}),
        shop.root,
    ]
    sm.tag_resource(SecretId="prod/web/stripe", Tags=[{"Key": "team", "Value": "web"}])
    sm.put_resource_policy(SecretId="prod/billing/stripe", ResourcePolicy=policy(allow(Principal={"AWS": guest.arn})))
    sm.put_resource_policy(SecretId="dev/stripe", ResourcePolicy=policy({**allow(Principal="*"), "Effect": "Deny"}))
    try:
        for who in callers:
            answers = {name: signed(shop.node, who.credentials, "secretsmanager", "DescribeSecret", {"SecretId": name}) for name in NAMES}
            described = [name for name in NAMES if answers[name].status == 200]
            assert shop.names(who) == described and 0 < len(described) < len(NAMES)
    finally:
        for name in "dev/stripe", "prod/billing/stripe":
            sm.delete_resource_policy(SecretId=name)


@pytest.mark.parametrize("action", ["secretsmanager:ListSecrets", "conclave:SearchSecrets"])
def test_only_a_deny_refuses_the_search(shop: Shop, ana: Somebody, action: str) -> None:
    denied = shop.somebody(allow(), {"Effect": "Deny", "Action": action, "Resource": "*"})
    refusal = shop.ask(denied).json
    assert refusal["__type"] == "AccessDeniedException" and action in refusal["Message"]
    for who, decision in (denied, "explicit_deny"), (ana, "allowed"):
        question = {"principal": who.arn, "action": "conclave:SearchSecrets", "resource": "*"}
        assert signed(shop.node, shop.root.credentials, "conclave", "ExplainAccess", question).json["decision"] == decision


def test_deleted_secrets_expiry_and_rotation(node: Node, sm: Any, secret: dict) -> None:
    sm.tag_resource(SecretId=secret["ARN"], Tags=[{"Key": "conclave:expires", "Value": "2100-01-01"}])
    sm.rotate_secret(SecretId=secret["ARN"], RotationLambdaARN=register(node), RotationRules={"AutomaticallyAfterDays": 30})
    (found,) = call(node, "SearchSecrets", Prefix=secret["Name"])["SecretList"]
    assert (found["ConclaveExpiryDate"], found["RotationState"]) == (4_102_444_800, "waiting")
    sm.cancel_rotate_secret(SecretId=secret["ARN"])
    sm.delete_secret(SecretId=secret["ARN"])
    assert call(node, "SearchSecrets", Prefix=secret["Name"])["SecretList"] == []
    assert "DeletedDate" in call(node, "SearchSecrets", Prefix=secret["Name"], IncludePlannedDeletion=True)["SecretList"][0]


def test_a_rotation_stays_failing_during_its_retry(node: Node, sm: Any, secret: dict) -> None:
    def found() -> dict:
        return call(node, "SearchSecrets", Names=[secret["Name"]])["SecretList"][0]

    function = register(node)
    sm.rotate_secret(SecretId=secret["ARN"], RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})
    assert "RotationFailingSince" not in found()
    Turn(node, function).end("the database refuses")
    retry = Turn(node, function)
    assert found()["RotationState"] == "running" and "RotationFailingSince" in found()
    retry.work(new_value()).end()
    for _ in range(3):
        Turn(node, function).work(new_value()).end()
    assert found()["RotationState"] == "idle" and "RotationFailingSince" not in found()


@pytest.mark.parametrize("members, code", [
    ({"Text": "x" * 513}, "ValidationException"), ({"MaxResults": 0}, "ValidationException"), ({"Counts": True}, "InvalidParameterException"),
    ({"NextToken": "AAAA"}, "InvalidNextTokenException"), ({"Names": []}, "ValidationException"), ({"Names": ["x"] * 101}, "ValidationException")])
def test_bad_input(node: Node, members: dict, code: str) -> None:
    assert ask(node, "SearchSecrets", **members).json["__type"] == code


def test_a_search_is_on_record_without_its_text(own_node: Node) -> None:
    own_node.client().create_secret(Name="prod/stripe")
    call(own_node, "SearchSecrets", Text="stripe")
    record = json.dumps(awaited(own_node, "SearchSecrets"))
    assert "stripe" not in record and "found" in record


def test_a_mistyped_name_gets_only_suggestions_that_the_caller_may_see(shop: Shop, ana: Somebody) -> None:
    for typed in "prod/payments/bd", "prod/paymnets/db", "db":
        assert "Did you mean 'prod/payments/db'?" in shop.command(ana, "secret", "get", typed).stderr
    assert "Did you mean 'prod/web/stripe'?" in shop.command(shop.root, "secret", "get", "prod/web/strpe").stderr
    assert "Did you mean" not in shop.command(ana, "secret", "get", "prod/web/strpe").stderr


def authors(node: Node, name: str) -> list[str | None]:
    versions = node.call("ListSecretVersionIds", {"SecretId": name, "IncludeDeprecated": True}).json["Versions"]
    return [version.get("ConclaveCreatedBy") for version in versions]


def test_each_version_names_its_author(node: Node, sm: Any, secret: dict) -> None:
    name, writer, token = secret["Name"], user(node, "secretsmanager:*"), new_name("")[:32].ljust(32, "0")
    value = new_value()
    writer.sm.put_secret_value(SecretId=name, SecretString=value, ClientRequestToken=token)
    # A repeated request makes no version.
    sm.put_secret_value(SecretId=name, SecretString=value, ClientRequestToken=token)
    writer.sm.update_secret(SecretId=name, SecretString=new_value())
    sm.update_secret(SecretId=name, SecretString=new_value(), KmsKeyId="alias/aws/secretsmanager")
    root = f"arn:aws:iam::{ACCOUNT}:root"
    assert authors(node, name) == [root, writer.arn, writer.arn, root]


@LONG
@pytest.mark.about("replicas")
def test_a_replica_in_another_region_knows_the_authors(tmp_path: Any) -> None:
    regions = Regions(tmp_path)
    try:
        writer = user(regions.home, "secretsmanager:*")
        regions.home.client().create_secret(Name="db", SecretString=new_value(), AddReplicaRegions=[{"Region": regions.away.region}])
        version = writer.sm.put_secret_value(SecretId="db", SecretString=new_value())["VersionId"]
        wait_for(lambda: regions.away.call("GetSecretValue", {"SecretId": "db", "VersionId": version}).status == 200, 30, "the replica")
        assert sorted(map(str, authors(regions.away, "db"))) == [f"arn:aws:iam::{ACCOUNT}:root", writer.arn]
    finally:
        regions.end()


@LONG
@pytest.mark.about("replicas")
def test_a_region_of_the_last_release_gets_no_author_and_is_searched_with_list_secrets(tmp_path: Any) -> None:
    regions = Regions(tmp_path, away_binary=previous("--0.8"))
    try:
        for name in "prod/Stripe", "prod/db", "dev/stripe":
            regions.home.client().create_secret(Name=name, SecretString=new_value(), AddReplicaRegions=[{"Region": regions.away.region}])
        wait_for(lambda: len(regions.away.client().list_secrets()["SecretList"]) == 3, 30, "the replicas")
        assert authors(regions.away, "prod/db") == [None]
        done = conclave("secret", "list", "tripe", "--prefix", "prod/", **regions.away.client_environment())
        assert [name in done.stdout for name in ("prod/Stripe", "prod/db", "dev/stripe")] == [True, False, False], done.stderr
    finally:
        regions.end()
