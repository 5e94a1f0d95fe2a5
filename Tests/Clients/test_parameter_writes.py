"""Parameter Store writes: PutParameter, deletions, labels, tags and policies. Error messages must match AWS's
exactly.
"""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any

import pytest

from support.keys import outcome
from support.marks import LONG
from support.node import MARKER, Node, new_value
from support.parameters import (
    RawSSM,
    User,
    arn,
    describe_parameter,
    get,
    history,
    new_level,
    new_path,
    parameter_policy,
    put,
    statement,
    tag_list,
    tags,
)
from support.refusals import refusal, too_long, too_short, violation
from support.waiting import wait_for

pytestmark = pytest.mark.about("parameterstore")

INVALID = "ValidationException"
BAD_NAME = (
    'Parameter name: can\'t be prefixed with "ssm" (case-insensitive). If formed as a path, it can '
    "consist of sub-paths divided by slash symbol; "
    "each sub-path can be formed as a mix of letters, numbers and the following 3 symbols .-_"
)
RESERVED = 'Parameter name: can\'t be prefixed with "aws" or "ssm" (case-insensitive).'
AWS_DOCS_SUFFIX = (
    " For more information, see "
    "https://docs.aws.amazon.com/systems-manager/latest/userguide/parameter-store-advanced-parameters.html"
)
NO_CHANGE_POLICY = parameter_policy("NoChangeNotification", After="20", Unit="Days")
EXPIRATION_POLICY = parameter_policy("Expiration", Timestamp="2099-01-01T00:00:00Z")
TOO_MANY_POLICIES = "Number of policies attached to a parameter cannot exceed 10"
MISMATCH = "ParameterPatternMismatchException"


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_path()


def labels(ssm: Any, name: str) -> list[list[str]]:
    return [sorted(version.get("Labels", [])) for version in history(ssm, name)]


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


def test_invalid_names_are_rejected(ssm):
    for name, code, text in [
        *((name, INVALID, BAD_NAME) for name in ["/a b/c", "/a/b$", "/a/ü", "/a//b", "/ssm/x"]),
        ("a/b", INVALID, "Parameter name must be a fully qualified name."),
        ("/a/b/", INVALID, "Parameter name must not end with slash."),
        ("awsome", INVALID, RESERVED),
        ("SSMx", INVALID, RESERVED),
        ("/aws/x", "AccessDeniedException", "No access to reserved parameter name: aws/x."),
        (
            "/aws/reference/secretsmanager/app",
            "AccessDeniedException",
            "No access to reserved parameter name: aws/reference/secretsmanager/app.",
        ),
        ("/a" * 17, "HierarchyLevelLimitExceededException", "Depth of the tree cannot exceed 15"),
    ]:
        with refusal(code, text):
            put(ssm, name)


def test_names_at_the_limits_are_accepted(node, ssm, name):
    longest = name + "x" * (1011 - len(arn(node, name)))
    for good in [name + "/aws/x", name + "/a" * 14, name + "/A.b-c_9", name + "/a.b-c_9", longest]:
        value = put(ssm, good)
        assert (get(ssm, good)["Value"], get(ssm, good)["Version"]) == (value, 1)
    with refusal("AccessDeniedException", containing=["is not authorized to perform: ssm:PutParameter"]) as caught:
        put(ssm, longest + "x")
    assert "because" not in str(caught.value)
    value = put(ssm, f"  {name} ")
    assert get(ssm, name)["Value"] == value


def test_writes_do_not_accept_an_arn_as_the_name(node, ssm, name):
    put(ssm, name)
    full_arn = arn(node, name)
    assert outcome(ssm.put_parameter, Name=full_arn, Value="x", Overwrite=True) != "ok"
    assert outcome(ssm.label_parameter_version, Name=full_arn, Labels=["a"]) != "ok"
    assert ssm.delete_parameters(Names=[full_arn])["InvalidParameters"] == [full_arn]
    assert labels(ssm, name) == [[]]


def test_write_errors_match_aws_and_never_quote_the_value(ssm, name):
    advanced = {"Tier": "Advanced"}
    for members, code, text in [
        (
            {"Tags": tag_list(a="b"), "Overwrite": True},
            INVALID,
            "Invalid request: tags and overwrite can't be used together. To create a parameter with tags, "
            "please remove overwrite flag. To update tags "
            "for an existing parameter, please use AddTagsToResource or RemoveTagsFromResource.",
        ),
        ({"Type": None}, INVALID, "A parameter type is required when you create a parameter."),
        ({"KeyId": "alias/aws/ssm"}, INVALID, "KeyId is required for SecureString type parameter only."),
        ({"Value": ""}, INVALID, violation(too_short(1), at="value")),
        (
            {"Value": MARKER + "{{ssm:x}}"},
            INVALID,
            "Parameter value failed to satisfy constraint: Parameter value can't nest another "
            'parameter. Do not use "{{}}" in the value.',
        ),
        (
            {"Value": MARKER.ljust(4097)},
            INVALID,
            "Standard tier parameters support a maximum parameter value of 4096 characters. To create a "
            "larger parameter value, upgrade the parameter "
            "to use the advanced-parameter tier." + AWS_DOCS_SUFFIX,
        ),
        (
            {"Value": MARKER.ljust(8193), **advanced},
            INVALID,
            "The specified parameter value is too large. Advanced-tier parameters support a "
            "maximum parameter value of 8192 characters.",
        ),
        (
            {"AllowedPattern": "pl41n"},
            "ParameterPatternMismatchException",
            "Parameter value, cannot be validated against allowedPattern: pl41n",
        ),
        (
            {"AllowedPattern": "(["},
            "InvalidAllowedPatternException",
            "The syntax of the allowedPattern parameter is invalid.",
        ),
        (
            {"Policies": json.dumps([NO_CHANGE_POLICY])},
            INVALID,
            "You can't assign parameter policies to a standard-parameter tier. You must upgrade the "
            "parameter to use the advanced-parameter tier." + AWS_DOCS_SUFFIX,
        ),
        (
            {"Policies": json.dumps([parameter_policy("Nope")]), **advanced},
            "InvalidPolicyTypeException",
            "Policy type Nope is not supported.",
        ),
        (
            {
                "Policies": json.dumps(
                    [EXPIRATION_POLICY, parameter_policy("Expiration", Timestamp="2098-01-01T00:00:00Z")]
                ),
                **advanced,
            },
            "IncompatiblePolicyException",
            "There can be only one expiration policy",
        ),
        (
            {"Tags": [{"Key": "aws:mine", "Value": "x"}]},
            INVALID,
            "Caller is an end user and not allowed to mutate system tags",
        ),
        *(
            (members, INVALID, None)
            for members in [
                {"Type": "Number"},
                {"Tier": "Gold"},
                {"DataType": "picture"},
                {"Description": "x" * 1025},
                {"AllowedPattern": "x" * 1025},
                {"Type": "SecureString", "KeyId": "k" * 257},
                {"Tags": tag_list(**{"k" * 129: "v"})},
                {"Tags": tag_list(k="v" * 257)},
                {"Tags": tag_list(k="a#b")},
                {"Policies": " " * 4097, **advanced},
                {"Value": None},
                {"Name": "n" * 2049},
            ]
        ),
        *(
            (
                {"Policies": policies, **advanced},
                [INVALID, "InvalidPolicyAttributeException", "InvalidPolicyTypeException"],
                None,
            )
            for policies in [
                "nonsense",
                json.dumps([parameter_policy("Expiration", Timestamp="soon")]),
                json.dumps([parameter_policy("Expiration")]),
                json.dumps([parameter_policy("NoChangeNotification", After="1", Unit="Years")]),
                json.dumps([parameter_policy("NoChangeNotification", After="9" * 30, Unit="Days")]),
            ]
        ),
        (
            {
                "Policies": json.dumps(
                    [parameter_policy("NoChangeNotification", After=str(days), Unit="Days") for days in range(1, 12)]
                ),
                **advanced,
            },
            "PoliciesLimitExceededException",
            TOO_MANY_POLICIES,
        ),
    ]:
        members = {"Name": name, "Type": "String", "Value": new_value(), **members}
        with refusal(code, text) as caught:
            ssm.put_parameter(**{member: given for member, given in members.items() if given is not None})
        assert MARKER not in str(caught.value.response)
    assert outcome(ssm.get_parameter, Name=name) == "ParameterNotFound"


def test_allowed_pattern_uses_java_syntax_and_has_bounded_run_time(ssm, name):
    put(ssm, name, Value="abc1", AllowedPattern=r"^(?=.*\d)\p{Lower}+\d$")
    with refusal("ParameterPatternMismatchException"):
        put(ssm, name, Value="abcd")
    assert put(ssm, name, Value="ab", AllowedPattern="a|ab") == get(ssm, name)["Value"]
    began = time.monotonic()
    with refusal(["InvalidAllowedPatternException", "ParameterPatternMismatchException"]):
        put(ssm, name, Value="a" * 4000 + "!", AllowedPattern=r"(a|aa|a+)+\1[b-c]?")
    assert time.monotonic() - began < 5
    assert get(ssm, name)["Version"] == 2


@pytest.mark.parametrize(
    ("pattern", "good", "bad"),
    [
        (r"^[\w-.]+$", "a-b.c", "a,b"),
        (r"[\p{Alnum}-_]+", "a-1_", "a.b"),
        (r"\p{IsAlphabetic}+", "é", "1"),
        (r"(?U)\w+", "é", "-"),
        ("([a-z0-9]|-){1,1024}", "ab", "aB"),
    ],
)
def test_common_java_patterns_work(ssm, name, pattern, good, bad):
    put(ssm, name, Value=good, AllowedPattern=pattern)
    with refusal(MISMATCH):
        put(ssm, name, Value=bad)
    assert get(ssm, name)["Value"] == good


@pytest.mark.parametrize(
    ("pattern", "good", "bad"),
    [
        ("^[0-9]+$", "80,443", "80,x"),
        ("^https://.*$", "https://a,https://b", "https://a,http://b"),
    ],
)
def test_a_pattern_is_matched_against_each_item_of_a_list(ssm, name, pattern, good, bad):
    with refusal(MISMATCH):
        put(ssm, name, Type="StringList", Value=bad, AllowedPattern=pattern)
    put(ssm, name, Type="StringList", Value=good, AllowedPattern=pattern)
    with refusal(MISMATCH):
        put(ssm, name, Type="StringList", Value=bad)
    assert [one["Value"] for one in history(ssm, name)] == [good]


def test_aws_managed_key_is_accepted_by_id_arn_or_alias_arn(node, ssm, name):
    key = node.client(service="kms").describe_key(KeyId="alias/aws/ssm")["KeyMetadata"]
    writer = User(node, statement("Allow", "PutParameter GetParameter"))
    for given in (key["KeyId"], key["Arn"], key["Arn"].split("key/")[0] + "alias/aws/ssm"):
        assert put(writer.ssm, name, Type="SecureString", KeyId=given) == get(writer.ssm, name)["Value"]
        assert describe_parameter(ssm, name)["KeyId"] == given


@pytest.mark.parametrize(
    ("kind", "good", "bad"),
    [
        ("aws:region", "eu-central-1", "Europe"),
        ("aws:account:id", "123456789012", "123"),
        ("boolean", "true", "perhaps"),
        ("integer", "-42", "4.2"),
        ("float", "4.2", "four"),
        ("binary", "AAEC", "not base64!"),
        ("hostname", "db.example.org", "db example"),
        ("email", "a@example.org", "a"),
        ("ipv4-address", "192.0.2.1", "192.0.2.256"),
        ("ipv6-address", "2001:db8::1", "2001:::1"),
        ("url", "https://example.org/a", "no url"),
        ("json", '{"a": 1}', '{"a": }'),
        ("jsonc", '{"a": 1} // one', '{"a"'),
        ("aws:ec2:image", "ami-0123456789abcdef0", "image"),
    ],
)
def test_data_type_is_validated_on_write(ssm, name, kind, good, bad):
    put(ssm, name, Value=good, DataType=kind)
    with refusal(INVALID):
        put(ssm, name, Value=bad)
    found = get(ssm, name)
    assert (found["Value"], found["DataType"], found["Version"]) == (good, kind, 1)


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
