"""Reading parameters by name: name forms, ARNs, selectors, history, and SecureString encryption with KMS."""

from __future__ import annotations

import base64
import re
from typing import Any

import pytest

from support.keys import make_key, outcome
from support.node import MARKER, Node, new_name
from support.parameters import (
    BAD_NAME,
    INVALID,
    RawSSM,
    User,
    all_pages,
    arn,
    describe_parameter,
    get,
    history,
    new_level,
    new_path,
    put,
    statement,
)
from support.refusals import refusal, too_long, violation

pytestmark = pytest.mark.about("parameterstore")


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm", check_parameters=False)


@pytest.fixture
def name() -> str:
    return new_path()


def test_leading_slash_is_optional_for_a_top_level_name(node, ssm):
    name = new_level()
    put(ssm, "/" + name)
    assert ssm.put_parameter(Name=name, Value="x", Overwrite=True)["Version"] == 2
    for spelling in (name, "/" + name):
        assert (get(ssm, spelling)["Name"], get(ssm, spelling)["ARN"]) == (spelling, arn(node, name))
        assert describe_parameter(ssm, spelling)["Name"] == history(ssm, spelling)[0]["Name"] == name
        with refusal(
            "ParameterVersionNotFound",
            f"Systems Manager could not find version 9 of {name}. Verify the version and try again.",
        ):
            get(ssm, f"{spelling}:9")
    assert name in [one["Name"] for one in all_pages(ssm, "get_parameters_by_path", Path="/")]
    assert [one["Name"] for one in ssm.get_parameters(Names=[name, "/" + name, name])["Parameters"]] == [
        "/" + name,
        name,
    ]


def test_selectors_work_with_names_and_arns(node, ssm, name):
    first = put(ssm, name)
    second = put(ssm, name)
    ssm.label_parameter_version(Name=name, ParameterVersion=1, Labels=["old"])
    for base in (name, arn(node, name)):
        for selector, value, version in [("", second, 2), (":1", first, 1), (":2", second, 2), (":old", first, 1)]:
            found = get(ssm, base + selector)
            assert (found["Name"], found["ARN"], found["Value"], found["Version"]) == (
                name,
                arn(node, name),
                value,
                version,
            )
            assert found.get("Selector") == (selector or None)
        assert [one["Value"] for one in history(ssm, base)] == [first, second]


def test_invalid_reads_get_aws_errors(node, ssm, name):
    put(ssm, name)
    full_arn = arn(node, name)
    other_region_arn = full_arn.replace(node.region, "eu-west-3")
    document = full_arn.replace(":parameter/", ":document/")
    for requested, code, text in [
        *((name + "/none" + selector, "ParameterNotFound", "") for selector in ("", ":1", ":live")),
        *(
            (
                f"{name}:{number}",
                "ParameterVersionNotFound",
                f"Systems Manager could not find version {number} of {name}. Verify the version and try again.",
            )
            for number in (0, 9)
        ),
        (
            f"{name}:live",
            "ParameterVersionNotFound",
            f"Systems Manager could not find a version of {name} that has the specified label, "
            "live. Verify the parameter label and try again.",
        ),
        (
            f"{name}:1:2",
            INVALID,
            "Invalid parameter name. Please use correct syntax for referencing a version/label  <name>:<version/label>",
        ),
        (f"{name}:{'9' * 30}", [INVALID, "ParameterVersionNotFound"], None),
        ("a/b", INVALID, BAD_NAME),
        (other_region_arn, INVALID, f"Incorrect region in: {other_region_arn}"),
        (document, INVALID, f"Incorrect resource type document in: {document}"),
        ("", INVALID, None),
    ]:
        with refusal(code, text):
            get(ssm, requested)
    with refusal(
        "AccessDeniedException", containing=["because no resource-based policy allows the ssm:GetParameter action"]
    ):
        get(ssm, full_arn.replace(node.account, "210987654321"))


def test_get_parameters_sorts_deduplicates_and_lists_invalid_names(node, ssm, name):
    first = put(ssm, f"{name}/a")
    _ = put(ssm, f"{name}/a")
    other = put(ssm, f"{name}/b", Type="SecureString")
    invalid = [f"{name}/a:1:2", f"{name}/a:9", f"{name}/a:none", f"{name}/none", "a/b", "no name"]
    found = ssm.get_parameters(Names=[f"{name}/b", *reversed(invalid), f"{name}/a:1", f"{name}/b"], WithDecryption=True)
    answered = [(one["Name"], one.get("Selector"), one["Value"]) for one in found["Parameters"]]
    assert answered == [(f"{name}/a", ":1", first), (f"{name}/b", None, other)]
    assert found["InvalidParameters"] == invalid
    assert ssm.get_parameters(Names=[arn(node, f"{name}/b")])["Parameters"][0]["Name"] == f"{name}/b"
    with refusal(INVALID, violation(too_long(10), value="[a, b, c, d, e, f, g, h, i, j, k]", at="names")):
        ssm.get_parameters(Names=list("abcdefghijk"))


def test_history_and_metadata_report_the_fields_of_each_version(node, ssm, name):
    writer = User(node, statement("Allow", "PutParameter"))
    first = put(ssm, name)
    second = put(writer.ssm, name, Type="SecureString", Description="d", AllowedPattern=".+", Tier="Advanced")
    ssm.label_parameter_version(Name=name, Labels=["live"])
    old, new = versions = history(ssm, name)
    metadata = describe_parameter(ssm, name)
    dates = [one.pop("LastModifiedDate") for one in (*versions, metadata)]
    assert dates[0] <= dates[1] == dates[2]
    common = {"Name": name, "DataType": "text", "Policies": []}
    root = node.client(service="sts").get_caller_identity()["Arn"]
    assert old == {
        **common,
        "Type": "String",
        "Value": first,
        "Version": 1,
        "Tier": "Standard",
        "Labels": [],
        "LastModifiedUser": root,
    }
    newest = {
        **common,
        "Type": "SecureString",
        "Version": 2,
        "Tier": "Advanced",
        "LastModifiedUser": writer.arn,
        "Description": "d",
        "AllowedPattern": ".+",
        "KeyId": "alias/aws/ssm",
    }
    assert new == {**newest, "Value": second, "Labels": ["live"]} and metadata == {**newest, "ARN": arn(node, name)}
    assert [one["Version"] for one in all_pages(ssm, "get_parameter_history", Name=name, MaxResults=1)] == [1, 2]


def test_raw_responses_match_aws(node, ssm, name):
    call = RawSSM(node).call
    put(ssm, name)
    assert call("GetParameter", Name=name + "/none") == {"__type": "ParameterNotFound"}
    assert (
        call("GetParameters", Names=[name + "/none"])["Parameters"]
        == call("GetParameters", Names=[name])["InvalidParameters"]
        == []
    )
    assert call("GetParametersByPath", Path=name) == {"Parameters": []}
    assert call("ListTagsForResource", ResourceType="Parameter", ResourceId=name) == {"TagList": []}
    assert call("LabelParameterVersion", Name=name, Labels=["a"]) == {"InvalidLabels": [], "ParameterVersion": 1}
    assert call("PutParameter", Name=name, Type="String", Value="x")["message"].startswith(
        "The parameter already exists."
    )
    assert call("DescribeParameters", NextToken="x")["Message"] == "The following token is invalid: x."
    assert call("DeleteParameter", Name=name) == {}


@pytest.mark.parametrize("tier", ["Standard", "Advanced"])
def test_without_decryption_a_secure_value_is_ciphertext_in_every_read(ssm, name, tier):
    plain = put(ssm, f"{name}/plain")
    put(ssm, f"{name}/secure", Type="SecureString", Tier=tier)
    by_path = ssm.get_parameters_by_path(Path=name)["Parameters"]
    assert by_path[0]["Value"] == plain
    for found in [
        by_path[1],
        ssm.get_parameter(Name=f"{name}/secure")["Parameter"],
        ssm.get_parameters(Names=[f"{name}/secure"])["Parameters"][0],
        ssm.get_parameter_history(Name=f"{name}/secure")["Parameters"][0],
    ]:
        assert MARKER.encode() not in base64.b64decode(found["Value"], validate=True)


def test_kms_decrypts_a_standard_value_only_with_its_context_and_a_customer_key(node, ssm, name):
    kms = node.client(service="kms")
    alias = new_name("alias/")
    kms.create_alias(AliasName=alias, TargetKeyId=make_key(node))
    context = {"PARAMETER_ARN": arn(node, name)}
    put(ssm, name, Type="SecureString")
    value = put(ssm, name, Type="SecureString", KeyId=alias)
    default, own = (
        base64.b64decode(ssm.get_parameter(Name=f"{name}:{version}")["Parameter"]["Value"]) for version in (1, 2)
    )
    assert [one["KeyId"] for one in history(ssm, name)] == ["alias/aws/ssm", alias]
    assert kms.decrypt(CiphertextBlob=own, EncryptionContext=context)["Plaintext"].decode() == value
    assert (
        outcome(kms.decrypt, CiphertextBlob=own, EncryptionContext={"PARAMETER_ARN": arn(node, name + "x")})
        == "InvalidCiphertextException"
    )
    assert outcome(kms.decrypt, CiphertextBlob=default, EncryptionContext=context) in (
        "AccessDeniedException",
        "InvalidCiphertextException",
    )


def test_disabled_or_missing_kms_key_gives_invalid_key_id(node, ssm, name):
    key = make_key(node)
    put(ssm, name, Type="SecureString", KeyId=key)
    node.client(service="kms").disable_key(KeyId=key)
    for call, cause in [
        (lambda: get(ssm, name), "DisabledException"),
        (lambda: put(ssm, name, Type="SecureString"), "DisabledException"),
        (lambda: put(ssm, name, Type="SecureString", KeyId="alias/none"), "NotFoundException"),
    ]:
        with refusal("InvalidKeyId") as caught:
            call()
        ending = rf".+ \(Service: AWSKMS; Status Code: 400; Error Code: {cause}; Request ID: [\w-]+; Proxy: null\)"
        assert re.fullmatch(ending, caught.value.response["Error"]["Message"])
    assert ssm.get_parameter(Name=name)["Parameter"]["Version"] == 1


def test_get_parameters_echoes_whitespace_around_a_name(node):
    ssm = node.client(service="ssm")
    name = new_path()
    value = put(ssm, name)
    assert [(one["Name"], one["Value"]) for one in ssm.get_parameters(Names=[f" {name} "])["Parameters"]] == [
        (f" {name} ", value)
    ]


def test_reserved_and_public_names_cannot_be_read(node):
    ssm = node.client(service="ssm")
    with refusal("AccessDeniedException", "No access to reserved parameter name: aws/x."):
        ssm.get_parameter(Name="/aws/x")
    with refusal("ParameterNotFound", containing=["none of AWS's public parameters"]):
        ssm.get_parameter(Name="/aws/service/global-infrastructure/regions/us-east-1")
