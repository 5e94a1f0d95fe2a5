"""GetParametersByPath and DescribeParameters: paths, filters and pagination."""

from __future__ import annotations

import time
from statistics import median
from typing import Any

import pytest

from support.marks import IS_LONG, LONG
from support.node import Node
from support.parameters import RawSSM, all_pages, new_path, parameter_filter, put, tag_list
from support.refusals import refusal, too_large, too_small

pytestmark = pytest.mark.about("parameterstore")

INVALID = "ValidationException"
# The maximum number of parameters in the Advanced tier.
ADVANCED_TIER_MAX = 100_000
BAD_PATH = (
    "The parameter doesn't meet the parameter name requirements. The parameter name must begin "
    'with a forward slash "/". It can\'t be prefixed '
    'with \\"aws\\" or \\"ssm\\" (case-insensitive). It must use only letters, numbers, or '
    "the following symbols: . (period), - (hyphen), "
    "_ (underscore). Special characters are not allowed. All sub-paths, if specified, "
    'must use the forward slash symbol "/". '
    "Valid example: /get/parameters2-/by1./path0_."
)


@pytest.fixture(scope="module")
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture(scope="module")
def root(ssm: Any) -> str:
    """Creates a small parameter tree that no test changes, and returns its root path."""
    root = new_path()
    put(ssm, f"{root}/a")
    put(ssm, f"{root}/a/list", Type="StringList", Tags=tag_list(team="blue", paid="yes"))
    put(ssm, f"{root}/a/secure", Type="SecureString", Tier="Advanced", Tags=tag_list(team="bluegreen"))
    put(ssm, f"{root}/a/deep/Number", Value="1", DataType="integer")
    ssm.label_parameter_version(Name=f"{root}/a/deep/Number", Labels=["old"])
    put(ssm, f"{root}/a/deep/Number", Value="2")
    put(ssm, f"{root}/ab/x")
    return root


def leaf_names(parameters: list[dict]) -> str:
    return " ".join(one["Name"].rpartition("/")[2] for one in parameters)


def test_a_path_matches_whole_levels(ssm, root):
    for path, is_recursive, expected in [
        ("/a", False, "list secure"),
        ("/a/", False, "list secure"),
        ("/a", True, "Number list secure"),
        ("", False, "a"),
        ("", True, "a Number list secure x"),
        ("/a/list", True, ""),
        ("/A", True, ""),
    ]:
        assert (
            leaf_names(all_pages(ssm, "get_parameters_by_path", Path=root + path, Recursive=is_recursive)) == expected
        )
        option = "Recursive" if is_recursive else None
        assert (
            leaf_names(
                all_pages(
                    ssm, "describe_parameters", ParameterFilters=[parameter_filter("Path", root + path, option=option)]
                )
            )
            == expected
        )


def test_invalid_paths_are_rejected(ssm):
    for path in ["a", "a/b", "/a b", "/a//b", "/a/*", "/ssm", "/AWS/x", "/aws/reference/secretsmanager/"]:
        with refusal(INVALID, BAD_PATH):
            ssm.get_parameters_by_path(Path=path)


def test_get_parameters_by_path_applies_filters(ssm, root):
    def found(*filters: dict) -> list[dict]:
        return all_pages(ssm, "get_parameters_by_path", Path=f"{root}/a", Recursive=True, ParameterFilters=filters)

    assert leaf_names(found(parameter_filter("Type", "SecureString", "StringList"))) == "list secure"
    assert leaf_names(found(parameter_filter("Type", "String", option="BeginsWith"))) == "Number list"
    assert (
        leaf_names(found(parameter_filter("KeyId", "alias/aws/ssm")))
        == leaf_names(found(parameter_filter("KeyId", "alias/", option="BeginsWith")))
        == "secure"
    )
    assert leaf_names(found(parameter_filter("Type", "String"), parameter_filter("KeyId", "alias/aws/ssm"))) == ""
    assert found(parameter_filter("tag:team", "nobody")) == found() != []
    [labelled] = found(parameter_filter("Label", "old"))
    assert (labelled["Value"], labelled["Version"], labelled.get("Selector")) == ("1", 1, None)


def test_describe_parameters_applies_filters(ssm, root):
    for filters, expected in [
        ([parameter_filter("Name", f"{root}/a", f"{root}/ab/x")], "a x"),
        ([parameter_filter("Name", f"{root}/a/", option="BeginsWith")], "Number list secure"),
        ([parameter_filter("Name", "NUMB", option="Contains")], "Number"),
        ([parameter_filter("Type", "StringList")], "list"),
        ([parameter_filter("KeyId", "alias/aws", option="BeginsWith")], "secure"),
        ([parameter_filter("Tier", "Advanced")], "secure"),
        ([parameter_filter("DataType", "integer")], "Number"),
        ([parameter_filter("DataType", "int", option="BeginsWith")], "Number"),
        ([parameter_filter("tag:team")], "list secure"),
        ([parameter_filter("tag:team", "blue")], "list"),
        ([parameter_filter("tag:team", "blue", option="BeginsWith")], "list"),
        ([parameter_filter("tag:team", "blue", "bluegreen"), parameter_filter("tag:paid", "yes")], "list"),
        ([parameter_filter("tag:none")], ""),
    ]:
        assert (
            leaf_names(
                all_pages(
                    ssm,
                    "describe_parameters",
                    ParameterFilters=[parameter_filter("Path", root, option="Recursive"), *filters],
                )
            )
            == expected
        ), filters
    legacy_filters = [parameter_filter("Name", f"{root}/a/")]
    assert leaf_names(all_pages(ssm, "describe_parameters", Filters=legacy_filters)) == "Number list secure"
    assert (
        leaf_names(
            all_pages(ssm, "describe_parameters", Filters=[*legacy_filters, parameter_filter("Type", "SecureString")])
        )
        == "secure"
    )
    assert all_pages(ssm, "describe_parameters", Shared=True) == []


def test_invalid_filters_are_rejected(ssm):
    def by_path(**members: Any) -> None:
        ssm.get_parameters_by_path(Path="/", **members)

    describe = ssm.describe_parameters
    key = "The following filter key is not valid: {}. Valid filter keys include: {}."
    option = "The following filter option is not valid: {}."
    for call, filters, code, text in [
        (
            describe,
            [parameter_filter("Label", "a")],
            "InvalidFilterKey",
            key.format("Label", "[Path, Name, Type, KeyId, Tier, DataType]"),
        ),
        *(
            (by_path, [parameter_filter(name, "a")], "InvalidFilterKey", key.format(name, "[Type, KeyId, Label]"))
            for name in ("Name", "Tier")
        ),
        (by_path, [parameter_filter("Type", "Str", option="BeginsWith")], "InvalidFilterValue", None),
        *(
            (
                call,
                [parameter_filter("Type", "String", option="Contains")],
                "InvalidFilterOption",
                option.format("Contains") + " Valid options include: [BeginsWith, Equals].",
            )
            for call in (describe, by_path)
        ),
        (
            by_path,
            [parameter_filter("Label", "a", option="BeginsWith")],
            "InvalidFilterOption",
            option.format("BeginsWith") + " Valid options include: [Equals].",
        ),
        (
            describe,
            [parameter_filter("Path", "/a", option="Equals")],
            "InvalidFilterOption",
            option.format("Equals") + " Valid options include: [Recursive, OneLevel].",
        ),
        *(
            (describe, filters, [INVALID, "InvalidFilterKey", "InvalidFilterValue"], None)
            for filters in [
                [parameter_filter("Name", "a"), parameter_filter("Name", "b")],
                [parameter_filter("Name")],
                [parameter_filter("Type", "Number")],
                [parameter_filter("Tier", "Gold")],
                [parameter_filter("Colour", "a")],
                [parameter_filter("Path", "a")],
                [parameter_filter("Name", *map(str, range(51)))],
            ]
        ),
    ]:
        with refusal(code, text):
            call(ParameterFilters=filters)
    with refusal(INVALID, "You can use either Filters or ParameterFilters in a single request."):
        describe(Filters=[parameter_filter("Name", "a")], ParameterFilters=[parameter_filter("Name", "a")])


@pytest.mark.parametrize("operation", ["get_parameters_by_path", "describe_parameters"])
def test_pages_default_to_ten_and_deletions_cause_no_skips(node, ssm, operation):
    path = new_path()
    names = [f"{path}/{number:02d}" for number in range(25)]
    RawSSM(node).put_all(names)
    members = (
        {"Path": path}
        if operation == "get_parameters_by_path"
        else {"ParameterFilters": [parameter_filter("Path", path)]}
    )
    page = getattr(ssm, operation)(**members)
    found = page["Parameters"]
    assert len(found) == 10
    ssm.delete_parameters(Names=names[5:11])
    while "NextToken" in page:
        page = getattr(ssm, operation)(**members, NextToken=page["NextToken"], MaxResults=7)
        assert len(page["Parameters"]) <= 7
        found += page["Parameters"]
    assert [one["Name"] for one in found] == names[:10] + names[11:]


def test_invalid_page_tokens_and_sizes_are_rejected(ssm, root):
    for call, members, size_max in [
        (ssm.get_parameters_by_path, {"Path": root}, 10),
        (ssm.describe_parameters, {}, 50),
        (ssm.get_parameter_history, {"Name": f"{root}/a"}, 50),
    ]:
        with refusal("InvalidNextToken", "The following token is invalid: nonsense."):
            call(**members, NextToken="nonsense")
        for size, constraint in [(0, too_small(1)), (size_max + 1, too_large(size_max))]:
            with refusal(INVALID, containing=[f"at 'maxResults' failed to satisfy constraint: {constraint}"]):
                call(**members, MaxResults=size)


@LONG
@pytest.mark.timeout(1800)
def test_page_latency_does_not_grow_with_the_parameter_count(own_node):
    total = ADVANCED_TIER_MAX if IS_LONG else 20_000
    store = RawSSM(own_node)
    store.put_all([f"/few/{number:06d}" for number in range(20)])
    store.put_all([f"/many/deep/{number:06d}" for number in range(total)], Tier="Advanced")

    def timed(**members: Any) -> tuple[float, Any]:
        began = time.monotonic()
        page = store.call("GetParametersByPath", **members)
        return time.monotonic() - began, page

    token: dict = {}
    ratios = []
    count = 0
    while not ratios or token:
        seconds, page = timed(Path="/many", Recursive=True, **token)
        # Alternate between the large and the small path, so that both are timed under the same machine load.
        if count < 1_000 or count >= total - 1_000:
            ratios.append(seconds / timed(Path="/few")[0])
        count += len(page["Parameters"])
        token = {"NextToken": page["NextToken"]} if "NextToken" in page else {}
    assert count == total
    assert max(median(ratios[:100]), median(ratios[100:])) < 3
    # A call must not scan all parameters, whether they are in deeper levels or a filter matches none of them.
    assert store.call("GetParametersByPath", Path="/many") == {"Parameters": []}
    assert median(timed(Path="/many")[0] / timed(Path="/few")[0] for _ in range(50)) < 3
    assert "NextToken" in store.call(
        "GetParametersByPath", Path="/many", Recursive=True, ParameterFilters=[parameter_filter("Label", "none")]
    )
