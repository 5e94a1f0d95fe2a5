"""Parameter Store writes: versions, tiers, deletions and policies. Error messages must match AWS's exactly."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest

from support.keys import outcome
from support.marks import LONG
from support.node import Node, new_value
from support.parameters import (
    EXPIRATION_POLICY,
    INVALID,
    NO_CHANGE_POLICY,
    TOO_MANY_POLICIES,
    RawSSM,
    arn,
    describe_parameter,
    get,
    history,
    labels,
    new_path,
    parameter_policy,
    put,
    tag_list,
    tags,
)
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("parameterstore")


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_path()


@pytest.mark.parametrize("kind", ["String", "StringList", "SecureString"])
def test_value_round_trips_unchanged(node, ssm, name, kind):
    value = new_value(' , ,"ü😀\\\n')
    made = ssm.put_parameter(Name=name, Type=kind, Value=value)
    assert (made["Version"], made["Tier"]) == (1, "Standard")
    found = get(ssm, name)
    assert abs(found.pop("LastModifiedDate").timestamp() - time.time()) < 60
    assert found == {
        "Name": name,
        "Type": kind,
        "Value": value,
        "Version": 1,
        "ARN": arn(node, name),
        "DataType": "text",
    }


def test_writes_do_not_accept_an_arn_as_the_name(node, ssm, name):
    put(ssm, name)
    full_arn = arn(node, name)
    assert outcome(ssm.put_parameter, Name=full_arn, Value="x", Overwrite=True) != "ok"
    assert outcome(ssm.label_parameter_version, Name=full_arn, Labels=["a"]) != "ok"
    assert ssm.delete_parameters(Names=[full_arn])["InvalidParameters"] == [full_arn]
    assert labels(ssm, name) == [[]]


def test_overwrite_keeps_omitted_fields(node, ssm, name):
    key = node.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    first = {"Type": "SecureString", "Description": "d", "AllowedPattern": "[a-z]+", "KeyId": key, "Tier": "Advanced"}
    ssm.put_parameter(Name=name, Value="a", Policies=json.dumps([NO_CHANGE_POLICY]), Tags=tag_list(k="v"), **first)
    with refusal(
        "ParameterAlreadyExists",
        "The parameter already exists. To overwrite this value, set the overwrite option in the request to true.",
    ):
        ssm.put_parameter(Name=name, Value="b", Type="SecureString")
    made = ssm.put_parameter(Name=name, Value="a", Overwrite=True)
    assert (made["Version"], made["Tier"]) == (2, "Advanced")
    found = describe_parameter(ssm, name)
    assert (
        {member: found[member] for member in first} == first
        and len(found["Policies"]) == 1
        and tags(ssm, name) == {"k": "v"}
    )

    ssm.put_parameter(Name=name, Value="1,2", Overwrite=True, Type="StringList", AllowedPattern="", Policies="[{}]")
    found = describe_parameter(ssm, name)
    assert (found["Type"], found["Policies"], found.get("AllowedPattern"), found.get("KeyId")) == (
        "StringList",
        [],
        None,
        None,
    )
    assert [(one["Type"], one["Value"]) for one in history(ssm, name)] == [
        ("SecureString", "a"),
        ("SecureString", "a"),
        ("StringList", "1,2"),
    ]


def test_tier_depends_on_size_and_policies_and_cannot_be_downgraded(ssm, name):
    def tier(leaf: str, value: str, **members: str) -> str:
        chosen = ssm.put_parameter(Name=f"{name}/{leaf}", Value=value, **{"Type": "String", **members})["Tier"]
        assert (get(ssm, f"{name}/{leaf}")["Value"], describe_parameter(ssm, f"{name}/{leaf}")["Tier"]) == (
            value,
            chosen,
        )
        return chosen

    assert tier("characters", "€" * 4096) == tier("small", "x", Tier="Intelligent-Tiering") == "Standard"
    assert tier("secure", "x" * 4096, Type="SecureString") == "Standard"
    assert tier("large", "x" * 4097, Tier="Intelligent-Tiering") == "Advanced"
    assert tier("largest", "€" * 8192, Tier="Advanced", Type="SecureString") == "Advanced"
    assert tier("policy", "x", Tier="Intelligent-Tiering", Policies=json.dumps([NO_CHANGE_POLICY])) == "Advanced"
    with refusal(
        INVALID,
        "This parameter uses the advanced-parameter tier. You can't downgrade a parameter from the "
        "advanced-parameter tier to the standard-parameter "
        "tier. If necessary, you can delete the advanced parameter and recreate it as a standard "
        "parameter. Be aware that standard parameters have a "
        "value limit of 4096 characters.",
    ):
        put(ssm, f"{name}/large", Tier="Standard")


@LONG
def test_standard_tier_is_limited_to_10000_parameters(own_node):
    ssm = own_node.client(service="ssm")
    RawSSM(own_node).put_all([f"/many/{number}" for number in range(10_000)])
    with refusal(
        "ParameterLimitExceeded",
        "You have reached the maximum number of standard parameters for this AWS account and Region "
        "(10000). To add more parameters, either delete "
        "existing parameters or upgrade to the advanced-parameter tier (charges apply).",
    ):
        put(ssm, "/one/more")
    put(ssm, "/many/0")
    assert (
        ssm.put_parameter(Name="/one/more", Type="String", Value="x", Tier="Intelligent-Tiering")["Tier"] == "Advanced"
    )
    put(ssm, "/many/1", Tier="Advanced")
    ssm.delete_parameter(Name="/many/2")
    assert [outcome(ssm.put_parameter, Name=f"/room/{one}", Type="String", Value="x") for one in "abc"] == [
        "ok",
        "ok",
        "ParameterLimitExceeded",
    ]


def test_101st_version_drops_the_oldest_unless_it_is_labeled(node, ssm, name):
    RawSSM(node).put_all([name] * 100, Overwrite=True)
    ssm.label_parameter_version(Name=name, ParameterVersion=1, Labels=["old"])
    with refusal(
        "ParameterMaxVersionLimitExceeded",
        f"You attempted to create a new version of {name[1:]} by calling the PutParameter API "
        "with the overwrite flag. Version 1, the oldest "
        "version, can\u2019t be deleted because it has a label associated with it. Move the label "
        "to another version of the parameter, and try "
        "again.",
    ):
        put(ssm, name)
    ssm.label_parameter_version(Name=name, Labels=["old"])
    put(ssm, name)
    assert [one["Version"] for one in history(ssm, name)] == list(range(2, 102))
    assert outcome(ssm.get_parameter, Name=f"{name}:1") == "ParameterVersionNotFound"
    page = ssm.get_parameter_history(Name=name)
    assert len(page["Parameters"]) == 50 and page["NextToken"]


def test_racing_writers_get_versions_without_gaps(ssm, name):
    def write(number: int) -> str:
        return outcome(ssm.put_parameter, Name=name, Type="String", Value=str(number), Overwrite=number >= 8)

    with ThreadPoolExecutor(8) as pool:
        assert sorted(pool.map(write, range(8))) == ["ParameterAlreadyExists"] * 7 + ["ok"]
        results = dict(zip(range(8, 40), pool.map(write, range(8, 40))))
    assert set(results.values()) <= {"ok", "TooManyUpdates"}
    versions = history(ssm, name)
    assert [one["Version"] for one in versions] == list(range(1, len(versions) + 1))
    assert sorted(int(one["Value"]) for one in versions[1:]) == [
        number for number, result in results.items() if result == "ok"
    ]


def test_delete_removes_all_data_and_frees_the_name(ssm, name):
    put(ssm, name, Tags=tag_list(k="v"), Description="d")
    put(ssm, name)
    ssm.label_parameter_version(Name=name, Labels=["live"])
    assert list(ssm.delete_parameter(Name=name)) == ["ResponseMetadata"]
    for call in (ssm.delete_parameter, ssm.get_parameter, ssm.get_parameter_history):
        with refusal("ParameterNotFound", ""):
            call(Name=name)
    put(ssm, name)
    assert (
        get(ssm, name)["Version"],
        labels(ssm, name),
        tags(ssm, name),
        describe_parameter(ssm, name).get("Description"),
    ) == (
        1,
        [[]],
        {},
        None,
    )


def test_delete_parameters_lists_deleted_and_invalid_names(ssm, name):
    for leaf in "ab":
        put(ssm, f"{name}/{leaf}")
    done = ssm.delete_parameters(Names=[f"{name}/b", "no name", f"{name}/none", f"{name}/a"])
    assert (done["DeletedParameters"], done["InvalidParameters"]) == (
        [f"{name}/a", f"{name}/b"],
        [f"{name}/none", "no name"],
    )
    assert ssm.get_parameters_by_path(Path=name)["Parameters"] == []
    for names in ([], list("abcdefghijk")):
        with refusal(INVALID, containing=["at 'names' failed to satisfy constraint"]):
            ssm.delete_parameters(Names=names)


def test_an_expiration_notification_needs_an_expiration(ssm, name):
    reminder = parameter_policy("ExpirationNotification", Before="15", Unit="Days")
    put(ssm, name, Tier="Advanced", Policies=json.dumps([EXPIRATION_POLICY, reminder]))
    for target in (name, f"{name}/new"):
        with refusal("IncompatiblePolicyException", "Expiration notification policies are missing expiration policy"):
            put(ssm, target, Tier="Advanced", Policies=json.dumps([reminder]))
    with refusal("PoliciesLimitExceededException", TOO_MANY_POLICIES):
        put(ssm, name, Policies=json.dumps([reminder] * 11))
    assert [len(one["Policies"]) for one in history(ssm, name)] == [2] and outcome(
        ssm.get_parameter, Name=f"{name}/new"
    ) == "ParameterNotFound"


def test_policies_are_returned_and_replaced_on_overwrite(ssm, name):
    before = parameter_policy("ExpirationNotification", Before="15", Unit="Days")
    put(
        ssm,
        name,
        Tier="Advanced",
        Policies=json.dumps([parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00.000Z"), before], indent=2),
    )
    expected = [
        {"PolicyText": json.dumps(one, separators=(",", ":")), "PolicyType": one["Type"], "PolicyStatus": "Pending"}
        for one in (EXPIRATION_POLICY, before)
    ]
    assert describe_parameter(ssm, name)["Policies"] == history(ssm, name)[0]["Policies"] == expected
    put(ssm, name, Policies=json.dumps([NO_CHANGE_POLICY]))
    assert [one["PolicyType"] for one in describe_parameter(ssm, name)["Policies"]] == ["NoChangeNotification"]


def test_expiry_deletes_unless_the_policy_was_removed(ssm, name):
    soon = (datetime.now(timezone.utc) + timedelta(seconds=3)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")[:-4] + "Z"
    for leaf in ("a-spared", "b-expires"):
        put(
            ssm,
            f"{name}/{leaf}",
            Tier="Advanced",
            Policies=json.dumps([parameter_policy("Expiration", Timestamp=soon)]),
        )
    put(ssm, f"{name}/a-spared", Policies="[{}]")
    put(ssm, f"{name}/b-expires")
    wait_for(
        lambda: outcome(ssm.get_parameter, Name=f"{name}/b-expires") == "ParameterNotFound",
        30,
        "the expiry",
        every=0.25,
    )
    assert datetime.now(timezone.utc) >= datetime.fromisoformat(soon.replace("Z", "+00:00"))
    assert get(ssm, f"{name}/a-spared")["Version"] == 2
