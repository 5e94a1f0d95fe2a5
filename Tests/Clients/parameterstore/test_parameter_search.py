"""SearchParameters: folders, substring matches, and results limited to what other operations would show the caller."""

from __future__ import annotations

import json
from typing import Any

import pytest

from support.denials import signed_call
from support.node import Node, new_value
from support.parameters import RawSSM, User, arn, new_path, put, statement, tag_list

pytestmark = pytest.mark.about("parameterstore")

NAMES = ["/app/db/host", "/app/db/password", "/app/Stripe-key", "/app-old/stripe", "/top"]


@pytest.fixture(scope="module")
def path(node: Node) -> str:
    made = new_path()
    for name in NAMES:
        put(
            node.client(service="ssm"),
            made + name,
            Description="about",
            Tags=tag_list(team="blue" if "/db/" in name else "red"),
        )
    return made


def search(node: Node, who: User | None = None, call: str = "SearchParameters", **members: Any) -> dict:
    variables = who.variables if who else node.client_environment()
    key = {"AccessKeyId": variables["AWS_ACCESS_KEY_ID"], "SecretAccessKey": variables["AWS_SECRET_ACCESS_KEY"]}
    return signed_call(node, key, "conclave", call, members).json


def names(answer: dict, path: str) -> list[str]:
    folders = [f"{folder['Name']} {folder['ParameterCount']}" for folder in answer["Folders"]]
    return [name.removeprefix(path) for name in folders + [entry["Name"] for entry in answer["Parameters"]]]


def test_search_supports_folders_substrings_and_pagination(node: Node, path: str) -> None:
    assert names(search(node, Prefix=f"{path}/", Folders=True), path) == ["/app-old/ 1", "/app/ 3", "/top"]
    assert names(search(node, Prefix=path, Text="sTRIPE"), path) == ["/app-old/stripe", "/app/Stripe-key"]
    query = {"Prefix": f"{path}/", "Folders": True, "MaxResults": 2}
    token = search(node, **query)["NextToken"]
    last = search(node, **query, NextToken=token)
    assert names(last, path) == ["/top"] and "NextToken" not in last
    assert search(node, Prefix="/other", NextToken=token)["__type"] == "InvalidNextTokenException"
    assert search(node, MaxResults=51)["__type"] == "ValidationException"


def test_results_contain_no_values(node: Node) -> None:
    name = new_path()
    value = new_value()
    put(node.client(service="ssm"), name, Value=value, Description="about", Tags=tag_list(team="blue"))
    [entry] = search(node, Prefix=name)["Parameters"]
    assert (entry["Description"], entry["Tags"]) == ("about", tag_list(team="blue")) and value not in json.dumps(entry)


def test_each_caller_sees_what_other_calls_would_show(node: Node, path: str) -> None:
    app = arn(node, f"{path}/app")
    password = arn(node, f"{path}/app/db/password")
    for statements, expected in [
        ([statement("Allow", "PutParameter")], []),
        ([statement("Allow", "DescribeParameters")], ["/app-old/ 1", "/app/ 3", "/top"]),
        ([statement("Allow", "GetParameter", f"{app}/*")], ["/app/ 3"]),
        ([statement("Allow", "GetParametersByPath", app), statement("Deny", "GetParameter", password)], ["/app/ 2"]),
        (
            [statement("Allow", "GetParameters", StringEquals={"aws:ResourceTag/team": "red"})],
            ["/app-old/ 1", "/app/ 1", "/top"],
        ),
    ]:
        assert names(search(node, User(node, *statements), Prefix=f"{path}/", Folders=True), path) == expected, (
            statements
        )


@pytest.mark.parametrize(
    "actions, more", [("", set()), ("GetParameterHistory", {"Description"}), ("ListTagsForResource", {"Tags"})]
)
def test_details_and_tags_need_their_own_permissions(node: Node, path: str, actions: str, more: set) -> None:
    [entry] = search(node, User(node, statement("Allow", f"GetParameter {actions}")), Prefix=f"{path}/top")[
        "Parameters"
    ]
    assert set(entry) & {"Description", "Tags"} == more and ("LastModifiedUser" in entry) == ("Description" in more)


def test_hidden_parameters_do_not_shorten_a_page(node: Node) -> None:
    path = new_path()
    RawSSM(node).put_all([f"{path}/{number:03}" for number in range(600)])
    answer = search(node, User(node, statement("Allow", "GetParameter", arn(node, f"{path}/*99"))), MaxResults=6)
    assert names(answer, path) == [f"/{hundreds}99" for hundreds in range(6)] and "NextToken" not in answer


@pytest.mark.parametrize("action", ["ssm:DescribeParameters", "conclave:SearchParameters"])
def test_only_an_explicit_deny_blocks_the_search(node: Node, action: str) -> None:
    denied = User(node, statement("Allow", "*"), statement("Deny", action))
    refusal = search(node, denied)
    assert refusal["__type"] == "AccessDeniedException" and action in refusal["Message"]
    for who, decision in (denied, "explicit_deny"), (User(node, statement("Allow", "PutParameter")), "allowed"):
        assert (
            search(node, call="ExplainAccess", principal=who.arn, action="conclave:SearchParameters", resource="*")[
                "decision"
            ]
            == decision
        )
