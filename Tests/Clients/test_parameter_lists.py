"""GetParametersByPath and DescribeParameters: paths, filters and pages."""
from __future__ import annotations

import time
from statistics import median
from typing import Any

import pytest

from support.marks import LONG
from support.node import Node
from support.parameters import ByHand, every, new_path, put, tag_list, where
from support.refusals import refusal, too_large, too_small

pytestmark = pytest.mark.about("parameterstore")

INVALID = "ValidationException"
# As many as the Advanced tier holds.
COUNT = 100_000
BAD_PATH = (
    "The parameter doesn't meet the parameter name requirements. The parameter name must begin with a forward slash \"/\". It can't be prefixed "
    'with \\"aws\\" or \\"ssm\\" (case-insensitive). It must use only letters, numbers, or the following symbols: . (period), - (hyphen), '
    '_ (underscore). Special characters are not allowed. All sub-paths, if specified, must use the forward slash symbol "/". '
    "Valid example: /get/parameters2-/by1./path0_.")


@pytest.fixture(scope="module")
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture(scope="module")
def root(ssm: Any) -> str:
    """A small tree, which no test changes."""
    root = new_path()
    put(ssm, f"{root}/a")
    put(ssm, f"{root}/a/list", Type="StringList", Tags=tag_list(team="blue", paid="yes"))
    put(ssm, f"{root}/a/secure", Type="SecureString", Tier="Advanced", Tags=tag_list(team="bluegreen"))
    put(ssm, f"{root}/a/deep/Number", Value="1", DataType="integer")
    ssm.label_parameter_version(Name=f"{root}/a/deep/Number", Labels=["old"])
    put(ssm, f"{root}/a/deep/Number", Value="2")
    put(ssm, f"{root}/ab/x")
    return root


def leaves(parameters: list[dict]) -> str:
    return " ".join(one["Name"].rpartition("/")[2] for one in parameters)


def test_a_path_matches_whole_levels(ssm, root):
    for path, is_recursive, expected in [
        ("/a", False, "list secure"), ("/a/", False, "list secure"), ("/a", True, "Number list secure"), ("", False, "a"),
        ("", True, "a Number list secure x"), ("/a/list", True, ""), ("/A", True, ""),
    ]:
        assert leaves(every(ssm, "get_parameters_by_path", Path=root + path, Recursive=is_recursive)) == expected
        option = "Recursive" if is_recursive else None
        assert leaves(every(ssm, "describe_parameters", ParameterFilters=[where("Path", root + path, option=option)])) == expected


def test_bad_paths(ssm):
    for path in ["a", "a/b", "/a b", "/a//b", "/a/*", "/ssm", "/AWS/x", "/aws/reference/secretsmanager/"]:
        with refusal(INVALID, BAD_PATH):
            ssm.get_parameters_by_path(Path=path)


def test_filters_by_path(ssm, root):
    def found(*filters: dict) -> list[dict]:
        return every(ssm, "get_parameters_by_path", Path=f"{root}/a", Recursive=True, ParameterFilters=filters)

    assert leaves(found(where("Type", "SecureString", "StringList"))) == "list secure"
    assert leaves(found(where("Type", "String", option="BeginsWith"))) == "Number list"
    assert leaves(found(where("KeyId", "alias/aws/ssm"))) == leaves(found(where("KeyId", "alias/", option="BeginsWith"))) == "secure"
    assert leaves(found(where("Type", "String"), where("KeyId", "alias/aws/ssm"))) == ""
    assert found(where("tag:team", "nobody")) == found() != []
    [labelled] = found(where("Label", "old"))
    assert (labelled["Value"], labelled["Version"], labelled.get("Selector")) == ("1", 1, None)


def test_filters_of_describe(ssm, root):
    for filters, expected in [
        ([where("Name", f"{root}/a", f"{root}/ab/x")], "a x"), ([where("Name", f"{root}/a/", option="BeginsWith")], "Number list secure"),
        ([where("Name", "NUMB", option="Contains")], "Number"), ([where("Type", "StringList")], "list"),
        ([where("KeyId", "alias/aws", option="BeginsWith")], "secure"), ([where("Tier", "Advanced")], "secure"),
        ([where("DataType", "integer")], "Number"), ([where("DataType", "int", option="BeginsWith")], "Number"),
        ([where("tag:team")], "list secure"), ([where("tag:team", "blue")], "list"), ([where("tag:team", "blue", option="BeginsWith")], "list"),
        ([where("tag:team", "blue", "bluegreen"), where("tag:paid", "yes")], "list"), ([where("tag:none")], ""),
    ]:
        assert leaves(every(ssm, "describe_parameters", ParameterFilters=[where("Path", root, option="Recursive"), *filters])) == expected, filters
    old = [where("Name", f"{root}/a/")]
    assert leaves(every(ssm, "describe_parameters", Filters=old)) == "Number list secure"
    assert leaves(every(ssm, "describe_parameters", Filters=[*old, where("Type", "SecureString")])) == "secure"
    assert every(ssm, "describe_parameters", Shared=True) == []


def test_bad_filters(ssm):
    def by_path(**members: Any) -> None:
        ssm.get_parameters_by_path(Path="/", **members)

    describe = ssm.describe_parameters
    key, option = "The following filter key is not valid: {}. Valid filter keys include: {}.", "The following filter option is not valid: {}."
    for call, filters, code, text in [
        (describe, [where("Label", "a")], "InvalidFilterKey", key.format("Label", "[Path, Name, Type, KeyId, Tier, DataType]")),
        *((by_path, [where(name, "a")], "InvalidFilterKey", key.format(name, "[Type, KeyId, Label]")) for name in ("Name", "Tier")),
        (by_path, [where("Type", "Str", option="BeginsWith")], "InvalidFilterValue", None),
        *((call, [where("Type", "String", option="Contains")], "InvalidFilterOption",
           option.format("Contains") + " Valid options include: [BeginsWith, Equals].") for call in (describe, by_path)),
        (by_path, [where("Label", "a", option="BeginsWith")], "InvalidFilterOption",
         option.format("BeginsWith") + " Valid options include: [Equals]."),
        (describe, [where("Path", "/a", option="Equals")], "InvalidFilterOption",
         option.format("Equals") + " Valid options include: [Recursive, OneLevel]."),
        *((describe, filters, [INVALID, "InvalidFilterKey", "InvalidFilterValue"], None) for filters in [
            [where("Name", "a"), where("Name", "b")], [where("Name")], [where("Type", "Number")], [where("Tier", "Gold")], [where("Colour", "a")],
            [where("Path", "a")], [where("Name", *map(str, range(51)))],
        ]),
    ]:
        with refusal(code, text):
            call(ParameterFilters=filters)
    with refusal(INVALID, "You can use either Filters or ParameterFilters in a single request."):
        describe(Filters=[where("Name", "a")], ParameterFilters=[where("Name", "a")])


@pytest.mark.parametrize("operation", ["get_parameters_by_path", "describe_parameters"])
def test_pages_have_ten_and_miss_nothing_that_stays(node, ssm, operation):
    path = new_path()
    names = [f"{path}/{number:02d}" for number in range(25)]
    ByHand(node).put_all(names)
    members = {"Path": path} if operation == "get_parameters_by_path" else {"ParameterFilters": [where("Path", path)]}
    page = getattr(ssm, operation)(**members)
    found = page["Parameters"]
    assert len(found) == 10
    ssm.delete_parameters(Names=names[5:11])
    while "NextToken" in page:
        page = getattr(ssm, operation)(**members, NextToken=page["NextToken"], MaxResults=7)
        assert len(page["Parameters"]) <= 7
        found += page["Parameters"]
    assert [one["Name"] for one in found] == names[:10] + names[11:]


def test_bad_pages(ssm, root):
    for call, members, most in [
        (ssm.get_parameters_by_path, {"Path": root}, 10), (ssm.describe_parameters, {}, 50), (ssm.get_parameter_history, {"Name": f"{root}/a"}, 50),
    ]:
        with refusal("InvalidNextToken", "The following token is invalid: nonsense."):
            call(**members, NextToken="nonsense")
        for size, constraint in [(0, too_small(1)), (most + 1, too_large(most))]:
            with refusal(INVALID, containing=[f"at 'maxResults' failed to satisfy constraint: {constraint}"]):
                call(**members, MaxResults=size)


@LONG
@pytest.mark.timeout(1800)
def test_a_page_of_100000_parameters_costs_what_one_of_twenty_does(own_node):
    store = ByHand(own_node)
    store.put_all([f"/few/{number:06d}" for number in range(20)])
    store.put_all([f"/many/deep/{number:06d}" for number in range(COUNT)], Tier="Advanced")

    def timed(**members: Any) -> tuple[float, Any]:
        began = time.monotonic()
        page = store.call("GetParametersByPath", **members)
        return time.monotonic() - began, page

    token: dict = {}
    ratios, count = [], 0
    while not ratios or token:
        seconds, page = timed(Path="/many", Recursive=True, **token)
        # In turns, so that both meet the same load on the machine.
        if count < 1_000 or count >= COUNT - 1_000:
            ratios.append(seconds / timed(Path="/few")[0])
        count += len(page["Parameters"])
        token = {"NextToken": page["NextToken"]} if "NextToken" in page else {}
    assert count == COUNT
    assert max(median(ratios[:100]), median(ratios[100:])) < 3
    # Neither the levels below nor a filter that finds nothing make one call read them all.
    assert store.call("GetParametersByPath", Path="/many") == {"Parameters": []}
    assert median(timed(Path="/many")[0] / timed(Path="/few")[0] for _ in range(50)) < 3
    assert "NextToken" in store.call("GetParametersByPath", Path="/many", Recursive=True, ParameterFilters=[where("Label", "none")])
