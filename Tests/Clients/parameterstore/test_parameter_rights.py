"""IAM actions, resources and condition keys of Parameter Store, and the KMS permissions that a SecureString needs."""

from __future__ import annotations

import json
from typing import Any

import pytest

from support.identities import client_with_credentials
from support.keys import make_key, new_account_root, outcome
from support.node import Node
from support.parameters import (
    User,
    all_pages,
    arn,
    get,
    new_path,
    parameter_filter,
    parameter_policy,
    put,
    statement,
    tag_list,
)
from support.refusals import refusal

pytestmark = pytest.mark.about("parameterstore")

DENIED = "AccessDeniedException"


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm")


@pytest.fixture
def name() -> str:
    return new_path()


def calls_by_action(name: str) -> dict[str, tuple[str, dict]]:
    """Maps each IAM action on one parameter to its boto3 method and arguments. The deletions come last."""
    resource = {"ResourceType": "Parameter", "ResourceId": name}
    labels = {"Name": name, "ParameterVersion": 1, "Labels": ["a"]}
    return {
        "PutParameter": ("put_parameter", {"Name": name, "Value": "x", "Type": "String", "Overwrite": True}),
        "GetParameter": ("get_parameter", {"Name": name + ":1"}),
        "GetParameters": ("get_parameters", {"Names": [name]}),
        "GetParameterHistory": ("get_parameter_history", {"Name": name}),
        "LabelParameterVersion": ("label_parameter_version", labels),
        "UnlabelParameterVersion": ("unlabel_parameter_version", labels),
        "AddTagsToResource": ("add_tags_to_resource", {**resource, "Tags": tag_list(a="b")}),
        "RemoveTagsFromResource": ("remove_tags_from_resource", {**resource, "TagKeys": ["a"]}),
        "ListTagsForResource": ("list_tags_for_resource", resource),
        "DeleteParameter": ("delete_parameter", {"Name": name}),
        "DeleteParameters": ("delete_parameters", {"Names": [name]}),
    }


def test_each_operation_needs_the_action_of_the_same_name(node, ssm, name):
    user = User(node, *(statement("Allow", action, arn(node, f"{name}/{action}")) for action in calls_by_action(name)))
    for action in calls_by_action(name):
        put(ssm, f"{name}/{action}")
        allowed = [
            one
            for one, (method, members) in calls_by_action(f"{name}/{action}").items()
            if outcome(getattr(user.ssm, method), **members) != DENIED
        ]
        assert allowed == [action]
    with refusal(
        DENIED,
        f"User: {user.arn} is not authorized to perform: ssm:GetParameter on resource: "
        f"{arn(node, name)} because no identity-based policy allows "
        "the ssm:GetParameter action",
    ):
        get(user.ssm, name)


@pytest.mark.parametrize("key", ["aws:ResourceTag/team", "ssm:resourceTag/team"])
def test_resource_tag_conditions_apply_to_every_operation(node, ssm, name, key):
    user = User(node, statement("Allow", "*", StringEquals={key: "blue"}))
    for team, expected in [("red", DENIED), ("blue", "ok")]:
        for method, members in calls_by_action(name).values():
            if method == "put_parameter" or method.startswith("delete"):
                ssm.delete_parameters(Names=[name])
                put(ssm, name, Tags=tag_list(team=team))
            assert outcome(getattr(user.ssm, method), **members) == expected, method


def test_writes_supply_their_condition_keys(node, name):
    def try_put(user: User, leaf: str, **members: Any) -> str:
        return outcome(user.ssm.put_parameter, Name=f"{name}/{leaf}", Type="String", Value="x", **members)

    writing = statement("Allow", "PutParameter")
    restricted = User(
        node,
        writing,
        *(statement("Deny", "PutParameter", StringEquals={key: "true"}) for key in ("ssm:Overwrite", "ssm:Policies")),
    )
    policies = {
        "Tier": "Advanced",
        "Policies": json.dumps([parameter_policy("NoChangeNotification", After="1", Unit="Days")]),
    }
    assert [
        try_put(restricted, "a"),
        try_put(restricted, "a", Overwrite=True),
        try_put(restricted, "b", **policies),
    ] == ["ok", DENIED, DENIED]
    assert try_put(restricted, "b", Tags=tag_list(team="blue")) == DENIED
    condition = {
        "StringEquals": {"aws:RequestTag/team": "blue"},
        "ForAllValues:StringEquals": {"aws:TagKeys": ["team"]},
    }
    tagging = User(node, statement("Allow", "PutParameter AddTagsToResource", **condition))
    attempts = [tag_list(team="red"), tag_list(team="blue", more="x"), tag_list(team="blue")]
    assert [try_put(tagging, "b", Tags=one) for one in attempts] == [DENIED, DENIED, "ok"]
    resource = {"ResourceType": "Parameter", "ResourceId": f"{name}/b"}
    assert [outcome(tagging.ssm.add_tags_to_resource, **resource, Tags=one) for one in attempts] == [
        DENIED,
        DENIED,
        "ok",
    ]


def test_one_denied_name_fails_the_whole_batch(node, ssm, name):
    names = [f"{name}/allowed", f"{name}/other"]
    for one in names:
        put(ssm, one)
    user = User(node, statement("Allow", "*", arn(node, names[0])))
    assert [outcome(call, Names=names) for call in (user.ssm.get_parameters, user.ssm.delete_parameters)] == [
        DENIED,
        DENIED,
    ]
    assert ssm.get_parameters(Names=names)["InvalidParameters"] == []


def test_get_by_path_authorizes_the_path_and_omits_denied_parameters(node, ssm, name):
    for leaf in ("a", "deep/b", "hidden"):
        put(ssm, f"{name}/{leaf}")

    def found(user: User) -> list[str]:
        return [
            one["Name"].removeprefix(name + "/")
            for one in all_pages(user.ssm, "get_parameters_by_path", Path=name, Recursive=True, MaxResults=1)
        ]

    by_path = statement("Allow", "GetParametersByPath", arn(node, name))
    assert found(User(node, by_path)) == ["a", "deep/b", "hidden"]
    for action in ("GetParametersByPath", "GetParameter", "GetParameters"):
        assert found(User(node, by_path, statement("Deny", action, arn(node, f"{name}/hidden")))) == ["a", "deep/b"]
    non_recursive = User(
        node, by_path, statement("Deny", "GetParametersByPath", StringEquals={"ssm:Recursive": "true"})
    )
    requests = [{"Path": name}, {"Path": name, "Recursive": True}, {"Path": "/"}]
    assert [outcome(non_recursive.ssm.get_parameters_by_path, **members) for members in requests] == [
        "ok",
        DENIED,
        DENIED,
    ]


def test_describe_needs_permission_on_all_resources(node, ssm, name):
    put(ssm, name)
    filters = {"ParameterFilters": [parameter_filter("Name", name)]}
    assert (
        outcome(
            User(node, statement("Allow", "DescribeParameters", arn(node, name))).ssm.describe_parameters, **filters
        )
        == DENIED
    )
    assert (
        len(all_pages(User(node, statement("Allow", "DescribeParameters")).ssm, "describe_parameters", **filters)) == 1
    )


def test_parameters_are_isolated_between_accounts(node, ssm, name):
    value = put(ssm, name)
    other = client_with_credentials(node, new_account_root(node).credentials, "ssm")
    assert (
        all_pages(other, "describe_parameters")
        == all_pages(other, "get_parameters_by_path", Path="/", Recursive=True)
        == []
    )
    assert [outcome(other.get_parameter, Name=one) for one in (name, arn(node, name))] == ["ParameterNotFound", DENIED]
    put(other, name)
    assert get(ssm, name)["Value"] == value


@pytest.mark.parametrize(("tier", "action"), [("Standard", "kms:Encrypt"), ("Advanced", "kms:GenerateDataKey")])
def test_only_a_customer_managed_key_needs_kms_permissions(node, name, tier, action):
    key = make_key(node)
    secure = {"Type": "SecureString", "Tier": tier}
    everything = statement("Allow", "*")
    condition = {
        "kms:ViaService": f"ssm.{node.region}.amazonaws.com",
        "kms:EncryptionContext:PARAMETER_ARN": arn(node, name),
    }
    plain, writer, reader = (
        User(node, everything, *(statement("Allow", one, key, StringEquals=condition) for one in actions)).ssm
        for actions in ([], [action], ["kms:Decrypt"])
    )
    assert put(plain, name, **secure) == get(plain, name)["Value"]
    with refusal(DENIED, containing=[action]):
        put(reader, name, KeyId=key, **secure)
    assert put(writer, name, KeyId=key, **secure) == get(reader, name)["Value"]
    assert plain.get_parameter(Name=name)["Parameter"]["Version"] == 2
    for method, members in [
        ("get_parameter", {"Name": name}),
        ("get_parameters", {"Names": [name]}),
        ("get_parameter_history", {"Name": name}),
    ]:
        with refusal(
            DENIED,
            containing=[
                "kms:Decrypt",
                "(Service: AWSKMS; Status Code: 400; Error Code: AccessDeniedException; Request ID: ",
            ],
        ):
            getattr(writer, method)(**members, WithDecryption=True)
    put(plain, f"{name}/below", **secure)
    put(node.client(service="ssm"), f"{name}/below", KeyId=key, **secure)
    assert outcome(reader.get_parameters_by_path, Path=name, WithDecryption=True) == DENIED


@pytest.mark.parametrize("denied", ["Delete*", "DeleteParameter", "DeleteParameters"])
def test_deny_on_delete_blocks_an_expiration_policy(node, ssm, name, denied):
    expires = {
        "Tier": "Advanced",
        "Policies": json.dumps([parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00Z")]),
    }
    writer = User(node, statement("Allow", "PutParameter"), statement("Deny", denied, arn(node, f"{name}/kept*"))).ssm
    put(writer, f"{name}/kept")
    for leaf in ("kept", "kept-new"):
        with refusal(
            DENIED,
            containing=["ssm:DeleteParameter", "explicit deny", "An Expiration policy would delete the parameter."],
        ):
            put(writer, f"{name}/{leaf}", **expires)
    put(
        writer,
        f"{name}/kept",
        Tier="Advanced",
        Policies=json.dumps([parameter_policy("NoChangeNotification", After="1", Unit="Days")]),
    )
    # An Expiration policy needs no explicit permission to delete, and a write that only inherits the policy is allowed.
    put(writer, f"{name}/other", **expires)
    put(ssm, f"{name}/kept", **expires)
    put(writer, f"{name}/kept")
    assert [(one["Name"], one["Version"]) for one in all_pages(ssm, "get_parameters_by_path", Path=name)] == [
        (f"{name}/kept", 4),
        (f"{name}/other", 1),
    ]


def test_tag_based_deny_on_delete_blocks_an_expiration_policy(node, ssm, name):
    expires = {
        "Tier": "Advanced",
        "Policies": json.dumps([parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00Z")]),
    }
    deny = statement("Deny", "Delete*", StringEquals={"aws:ResourceTag/keep": "yes"})
    writer = User(node, statement("Allow", "PutParameter AddTagsToResource"), deny).ssm
    put(ssm, name, Tags=tag_list(keep="yes"))
    for target, members in ((name, {}), (f"{name}/new", {"Tags": tag_list(keep="yes")})):
        with refusal(DENIED, containing=["An Expiration policy would delete the parameter."]):
            put(writer, target, **expires, **members)
    assert put(writer, f"{name}/new", Tags=tag_list(keep="no"), **expires) == get(ssm, f"{name}/new")["Value"]
