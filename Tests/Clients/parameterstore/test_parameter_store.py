"""Reading secrets through Parameter Store's /aws/reference/secretsmanager/ names, as many tools do."""

from __future__ import annotations

import json
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.node import Node, new_name, new_value

pytestmark = pytest.mark.about("parameterstore")

PREFIX = "/aws/reference/secretsmanager/"


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm")


def test_secret_is_readable_as_a_parameter(sm: Any, ssm: Any) -> None:
    name = new_name()
    value = new_value()
    made = sm.create_secret(Name=name, SecretString=value)
    parameter = ssm.get_parameter(Name=PREFIX + name, WithDecryption=True)["Parameter"]
    assert (parameter["Name"], parameter["ARN"], parameter["Type"], parameter["Value"], parameter["Version"]) == (
        PREFIX + name,
        made["ARN"],
        "SecureString",
        value,
        0,
    )
    source = json.loads(parameter["SourceResult"])
    assert (source["ARN"], source["name"], source["versionId"], source["secretString"], source["versionStages"]) == (
        made["ARN"],
        name,
        made["VersionId"],
        value,
        ["AWSCURRENT"],
    )


def test_selector_picks_a_label_or_version_of_the_secret(sm: Any, ssm: Any) -> None:
    name = new_name()
    first = new_value()
    second = new_value()
    made = sm.create_secret(Name=name, SecretString=first)
    sm.put_secret_value(SecretId=name, SecretString=second)

    def read(selector: str) -> dict:
        found: dict = ssm.get_parameter(Name=f"{PREFIX}{name}{selector}", WithDecryption=True)["Parameter"]
        return found

    assert read("")["Value"] == second
    previous = read(":AWSPREVIOUS")
    assert (previous["Value"], previous["Selector"], previous["Name"]) == (first, ":AWSPREVIOUS", PREFIX + name)
    assert read(f":{made['VersionId']}")["Value"] == first


@pytest.mark.parametrize(
    "name, decrypts, code, text",
    [
        ("/an/ordinary/one", True, "ParameterNotFound", ""),
        (PREFIX + "missing", True, "ParameterNotFound", "Secrets Manager can't find the specified secret."),
        (
            PREFIX + "missing",
            False,
            "ValidationException",
            "WithDecryption flag must be True for retrieving a Secret Manager secret.",
        ),
    ],
)
def test_invalid_references_get_aws_errors(ssm: Any, name: str, decrypts: bool, code: str, text: str) -> None:
    with pytest.raises(ClientError) as refusal:
        ssm.get_parameter(Name=name, WithDecryption=decrypts)
    assert refusal.value.response["Error"]["Code"] == code and text in refusal.value.response["Error"]["Message"]


def test_get_parameters_reads_several_secrets(sm: Any, ssm: Any) -> None:
    names = sorted(new_name() for _ in range(2))
    for name in names:
        sm.create_secret(Name=name, SecretString=name)
    requested = [PREFIX + names[1], PREFIX + "missing", PREFIX + names[0], PREFIX + names[1], "/other"]
    found = ssm.get_parameters(Names=requested, WithDecryption=True)
    assert [parameter["Value"] for parameter in found["Parameters"]] == names
    assert found["InvalidParameters"] == [PREFIX + "missing", "/other"]
