"""Labels and tags of parameters. Error messages must match AWS's exactly."""

from __future__ import annotations

from typing import Any

import pytest

from support.node import Node
from support.parameters import INVALID, arn, get, labels, new_level, new_path, put, tag_list, tags
from support.refusals import refusal, too_long

pytestmark = pytest.mark.about("parameterstore")


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_path()


def test_labels_move_and_do_not_follow_overwrites(ssm, name):
    first = put(ssm, name)
    modified = get(ssm, name)["LastModifiedDate"]
    bad = ["a:b", "a/b", "1st", "awsome", "SSM-x"]
    done = ssm.label_parameter_version(Name=name, Labels=["live", "A.b-c_9", *bad])
    assert (done["ParameterVersion"], sorted(done["InvalidLabels"])) == (1, sorted(bad))
    assert get(ssm, name)["LastModifiedDate"] == modified
    put(ssm, name)
    assert labels(ssm, name) == [["A.b-c_9", "live"], []] and get(ssm, f"{name}:live")["Value"] == first
    assert ssm.label_parameter_version(Name=name, ParameterVersion=2, Labels=["live"])["InvalidLabels"] == []
    assert labels(ssm, name) == [["A.b-c_9"], ["live"]]
    done = ssm.unlabel_parameter_version(Name=name, ParameterVersion=1, Labels=["live", "A.b-c_9"])
    assert (done["RemovedLabels"], done["InvalidLabels"]) == (["A.b-c_9"], ["live"])
    assert labels(ssm, name) == [[], ["live"]]


def test_invalid_label_requests_are_rejected(ssm, name):
    calls = (ssm.label_parameter_version, ssm.unlabel_parameter_version)
    for call in calls:
        with refusal("ParameterNotFound", f"Parameter {name} not found."):
            call(Name=name, ParameterVersion=1, Labels=["a"])
    put(ssm, name)
    for call in calls:
        with refusal(
            "ParameterVersionNotFound",
            f"Systems Manager could not find version 9 of {name}. Verify the version and try again.",
        ):
            call(Name=name, ParameterVersion=9, Labels=["a"])
        for bad in ([], list("abcdefghijk"), ["a" * 101]):
            with refusal(INVALID):
                call(Name=name, ParameterVersion=1, Labels=bad)
    with refusal(INVALID):
        ssm.unlabel_parameter_version(Name=name, Labels=["a"])
    ssm.label_parameter_version(Name=name, Labels=[*"abcdefgh", "i" * 100])
    with refusal(
        "ParameterVersionLabelLimitExceeded",
        "A parameter version can have maximum 10 labels.Move one or more labels to another version and try again.",
    ):
        ssm.label_parameter_version(Name=name, Labels=["j", "k"])
    ssm.label_parameter_version(Name=name, Labels=["a", "j"])
    assert labels(ssm, name) == [[*"abcdefgh", "i" * 100, "j"]]


def test_tags_can_be_added_and_removed_within_limits(node, ssm):
    name = new_level()

    def add(given: list[dict], to: str = name) -> None:
        ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId=to, Tags=given)

    def remove(*keys: str) -> None:
        ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId=name, TagKeys=keys)

    for call in (lambda: add(tag_list(a="b")), lambda: remove("a"), lambda: tags(ssm, name)):
        with refusal("InvalidResourceId", ""):
            call()
    put(ssm, name)
    add([*tag_list(a="first", empty=""), *tag_list(a="last")], arn(node, name))
    add([{"Key": "ü _.:/=+-@", "Value": "v" * 256}], "/" + name)
    assert tags(ssm, name) == tags(ssm, arn(node, name)) == {"a": "last", "empty": "", "ü _.:/=+-@": "v" * 256}
    remove("empty", "absent", "ü _.:/=+-@")
    add(tag_list(**{f"k{number}": "v" for number in range(49)}))
    with refusal("TooManyTagsError", ""):
        add(tag_list(a="changed", more="v"))
    with refusal(INVALID, "Caller is an end user and not allowed to mutate system tags"):
        add([{"Key": "aws:mine", "Value": "v"}])
    with refusal(INVALID, containing=[too_long(128)]):
        add(tag_list(**{"k" * 129: "v"}))
    with refusal("InvalidResourceId", ""):
        ssm.list_tags_for_resource(ResourceType="Document", ResourceId=name)
    assert (len(tags(ssm, name)), tags(ssm, name)["a"], get(ssm, name)["Version"]) == (50, "last", 1)


def test_tags_are_found_without_the_leading_slash(ssm, name):
    put(ssm, name, Tags=tag_list(k="v"))
    assert tags(ssm, name[1:]) == {"k": "v"}


def test_a_label_error_names_a_missing_parameter_as_it_was_sent(ssm):
    level = new_level()
    for name in (level, f"/{level}"):
        with refusal("ParameterNotFound", f"Parameter {name} not found."):
            ssm.label_parameter_version(Name=name, Labels=["a"])
