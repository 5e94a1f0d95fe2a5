"""PutParameter validates names, values, patterns and keys. Error messages must match AWS's exactly."""

from __future__ import annotations

import json
import time
from typing import Any

import pytest

from support.keys import outcome
from support.node import MARKER, Node, new_value
from support.parameters import (
    BAD_NAME,
    EXPIRATION_POLICY,
    INVALID,
    NO_CHANGE_POLICY,
    TOO_MANY_POLICIES,
    User,
    arn,
    describe_parameter,
    get,
    history,
    new_path,
    parameter_policy,
    put,
    statement,
    tag_list,
)
from support.refusals import refusal, too_short, violation

pytestmark = pytest.mark.about("parameterstore")


RESERVED = 'Parameter name: can\'t be prefixed with "aws" or "ssm" (case-insensitive).'
AWS_DOCS_SUFFIX = (
    " For more information, see "
    "https://docs.aws.amazon.com/systems-manager/latest/userguide/parameter-store-advanced-parameters.html"
)
MISMATCH = "ParameterPatternMismatchException"


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_path()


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
