"""Parameter Store with the AWS CLI and Powertools, and with replayed calls of chamber, External Secrets Operator and
the CSI provider. The tools read under grants, with the further rights that docs/use/clients.md names.
"""

from __future__ import annotations

import json
import subprocess
from typing import Any

import pytest

from support.grants import GrantedUser, access
from support.keys import make_key, outcome
from support.marks import LONG
from support.node import Node, new_value
from support.parameters import (
    RawSSM,
    User,
    all_pages,
    arn,
    get,
    history,
    new_level,
    new_path,
    parameter_filter,
    put,
    statement,
    tag_list,
    tags,
)
from test_awscli import AWS

pytestmark = pytest.mark.about("parameterstore")


@pytest.fixture
def ssm(node: Node) -> Any:
    return node.client(service="ssm")


@pytest.fixture
def aws(node: Node, tmp_path: Any) -> Any:
    """Returns a function that runs `aws ssm`, as in aws("get-parameter --name", name), and returns the parsed JSON
    output or the error code.
    """

    def run(words: str, *more: str, **variables: str) -> Any:
        done = subprocess.run(
            [str(AWS), "ssm", *words.split(), *more, "--output", "json", "--endpoint-url", node.endpoint],
            env={**node.client_environment(), "HOME": str(tmp_path), **variables},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
        )
        return done.stderr.partition("(")[2].partition(")")[0] if done.returncode else json.loads(done.stdout or "{}")

    return run


def test_the_aws_cli_writes_and_reads(node, aws):
    path = new_path()
    value = new_value(' with "quotes" and ünïcödé')
    assert aws(f"put-parameter --name {path}/a --type SecureString --value", value) == {
        "Version": 1,
        "Tier": "Standard",
    }
    read = f"get-parameters-by-path --path {path} --recursive --with-decryption --query Parameters[].Value"
    assert aws(read, **GrantedUser(node, f"ssm:{path}/*").variables) == [value]


@LONG
@pytest.mark.timeout(600)
def test_every_operation_works_from_the_aws_cli(node, aws):
    path = new_path()
    first = new_value()
    second = new_value()
    name = f"{path}/a"
    resource = f"--resource-type Parameter --resource-id {path}/a"
    RawSSM(node).put_all([f"{path}/more/{number:02d}" for number in range(12)])
    assert aws(f"put-parameter --name {name} --type SecureString --tags Key=a,Value=1 --value", first)["Version"] == 1
    assert aws(f"put-parameter --name {name} --type SecureString --value", second) == "ParameterAlreadyExists"
    assert aws(f"put-parameter --name {name} --overwrite --value", second)["Version"] == 2
    assert aws(f"label-parameter-version --name {name} --parameter-version 1 --labels old 1st") == {
        "InvalidLabels": ["1st"],
        "ParameterVersion": 1,
    }
    assert aws(f"get-parameter --name {name}:old --with-decryption")["Parameter"]["Value"] == first
    assert aws(
        f"get-parameters --names {name} none --with-decryption --query [Parameters[].Value,InvalidParameters]"
    ) == [[second], ["none"]]
    assert aws(f"get-parameter-history --name {name} --with-decryption --page-size 1 --query Parameters[].Value") == [
        first,
        second,
    ]
    assert aws(f"unlabel-parameter-version --name {name} --parameter-version 1 --labels old")["RemovedLabels"] == [
        "old"
    ]
    assert aws(f"get-parameter --name {name}:old") == "ParameterVersionNotFound"
    assert len(aws(f"get-parameters-by-path --path {path} --recursive")["Parameters"]) == 13
    assert (
        len(aws(f"describe-parameters --parameter-filters Key=Path,Option=Recursive,Values={path}")["Parameters"]) == 13
    )
    assert aws("describe-parameters --parameter-filters Key=Label,Values=old") == "InvalidFilterKey"
    assert (
        aws(f"add-tags-to-resource {resource} --tags Key=b,Value=2")
        == aws(f"remove-tags-from-resource {resource} --tag-keys a")
        == {}
    )
    assert aws(f"list-tags-for-resource {resource}") == {"TagList": tag_list(b="2")}
    assert aws(f"delete-parameters --names {path}/more/00 none") == {
        "DeletedParameters": [f"{path}/more/00"],
        "InvalidParameters": ["none"],
    }
    assert [aws(f"delete-parameter --name {name}") for _ in range(2)] == [{}, "ParameterNotFound"]


def test_powertools_writes_and_reads_parameters(node):
    parameters = pytest.importorskip(
        "aws_lambda_powertools.utilities.parameters", reason="Powertools needs Python 3.10"
    )
    path = new_path()
    provider = parameters.SSMProvider(boto3_client=GrantedUser(node, f"ssm:{path}/*", right="write").ssm)
    password = new_value()
    assert provider.set(f"{path}/password", password, parameter_type="SecureString")["Version"] == 1
    limits = {f"limits/{number:02d}": number for number in range(12)}
    for leaf, number in limits.items():
        provider.set(f"{path}/{leaf}", json.dumps(number))
    with pytest.raises(parameters.exceptions.SetParameterError, match="ParameterAlreadyExists"):
        provider.set(f"{path}/password", "other")

    provider = parameters.SSMProvider(boto3_client=GrantedUser(node, f"ssm:{path}/*").ssm)
    assert provider.get(f"{path}/password", decrypt=True) == password
    assert provider.get_multiple(path, decrypt=True) == {"password": password}
    assert provider.get_multiple(path, recursive=True, decrypt=True, force_fetch=True).keys() == {"password", *limits}
    wanted = {f"{path}/{leaf}": {"transform": "json"} for leaf in limits} | {f"{path}/none": {}}
    found = provider.get_parameters_by_name(wanted, raise_on_error=False)
    assert found == {f"{path}/{leaf}": number for leaf, number in limits.items()} | {"_errors": [f"{path}/none"]}
    with pytest.raises(parameters.GetParameterError, match="ParameterNotFound"):
        provider.get(f"{path}/none")


@LONG
def test_chamber_call_sequence_works(node):
    service = "/" + new_level()
    writer = GrantedUser(node, f"ssm:{service}/*", right="write")
    reader = GrantedUser(node, f"ssm:{service}/*")
    ssm = writer.ssm
    alias = "alias/parameter_store_key"
    name = f"{service}/db_password"

    def read() -> tuple[str, int] | None:
        """Chamber keeps its own version number in the description."""
        found = ssm.get_parameters(Names=[name], WithDecryption=True)["Parameters"]
        if not found:
            return None
        [metadata] = all_pages(
            ssm, "describe_parameters", ParameterFilters=[parameter_filter("Path", service, option="OneLevel")]
        )
        assert metadata["Name"] == name and metadata["LastModifiedUser"] and metadata["LastModifiedDate"]
        return found[0]["Value"], int(metadata["Description"])

    def write() -> str:
        return put(ssm, name, Type="SecureString", KeyId=alias, Description=str((read() or ("", 0))[1] + 1))

    assert outcome(ssm.get_parameters, Names=["/_chamber/store-config"]) == "AccessDeniedException"
    access(node, "grant", "--user", writer.name, "--read", "ssm:/_chamber/store-config")
    assert ssm.get_parameters(Names=["/_chamber/store-config"], WithDecryption=True)["InvalidParameters"] == [
        "/_chamber/store-config"
    ]
    assert outcome(write) == "InvalidKeyId"
    node.client(service="kms").create_alias(AliasName=alias, TargetKeyId=make_key(node))
    first = write()
    assert outcome(read) == "AccessDeniedException"
    writer.allow("ssm:DescribeParameters")
    second = write()
    assert read() == (second, 2)
    assert [(one["Description"], one["Value"]) for one in history(ssm, name) if one["LastModifiedUser"]] == [
        ("1", first),
        ("2", second),
    ]

    # The calls behind chamber's `tag write`, `exec` with and without a label, `list-services` and `delete`.
    writer.allow("ssm:AddTagsToResource", arn(node, name))
    ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId=name, Tags=tag_list(team="blue"))
    assert tags(ssm, name) == {"team": "blue"}
    ssm.label_parameter_version(Name=name, ParameterVersion=1, Labels=["stable"])
    for more, value in [
        ({}, second),
        ({"ParameterFilters": [parameter_filter("Label", "stable", option="Equals")]}, first),
    ]:
        assert [
            one["Value"]
            for one in all_pages(reader.ssm, "get_parameters_by_path", Path=service + "/", WithDecryption=True, **more)
        ] == [value]
    for start in ("/", service):
        listed = all_pages(
            ssm,
            "describe_parameters",
            MaxResults=50,
            ParameterFilters=[parameter_filter("Name", start, option="BeginsWith")],
        )
        assert name in [one["Name"] for one in listed]
    assert outcome(ssm.delete_parameter, Name=name) == "AccessDeniedException"
    writer.allow("ssm:DeleteParameter", arn(node, name))
    ssm.delete_parameter(Name=name)
    assert read() is None


def test_external_secrets_operator_call_sequence_works(node):
    path = new_path()
    name = f"{path}/db"
    below = arn(node, f"{path}/*")
    actions = "GetParameter PutParameter DeleteParameter ListTagsForResource AddTagsToResource RemoveTagsFromResource"
    ssm = User(node, statement("Allow", actions, below), statement("Allow", "DescribeParameters")).ssm

    # PushSecret creates a parameter, then writes a new value and changes the tags.
    assert outcome(ssm.get_parameter, Name=name, WithDecryption=True) == "ParameterNotFound"
    pushed = {"Type": "SecureString", "KeyId": "alias/aws/ssm", "Description": "secret 'managed-by:external-secrets'"}
    first = put(ssm, name, Overwrite=False, Tags=tag_list(**{"managed-by": "external-secrets", "old": "x"}), **pushed)
    assert get(ssm, name)["Value"] == first and tags(ssm, name)["managed-by"] == "external-secrets"
    second = put(ssm, name, **pushed)
    ssm.remove_tags_from_resource(ResourceType="Parameter", ResourceId=name, TagKeys=["old"])
    ssm.add_tags_to_resource(ResourceType="Parameter", ResourceId=name, Tags=tag_list(team="blue"))

    # `data` reads with and without a version. `find` searches by name, falling back to DescribeParameters, and by tags.
    reader = GrantedUser(node, f"ssm:{path}/*").ssm
    assert [get(reader, one)["Value"] for one in (name, f"{name}:1")] == [second, first]
    by_path = {"Path": path, "Recursive": True, "WithDecryption": True}
    assert outcome(ssm.get_parameters_by_path, **by_path) == "AccessDeniedException"
    assert [one["Value"] for one in all_pages(reader, "get_parameters_by_path", **by_path)] == [second]
    for filters in ([], [parameter_filter("tag:team", "blue", option="Equals")]):
        found = all_pages(
            ssm, "describe_parameters", ParameterFilters=[*filters, parameter_filter("Path", path, option="Recursive")]
        )
        assert [get(ssm, one["Name"])["Value"] for one in found] == [second]

    ssm.delete_parameter(Name=name)
    assert outcome(ssm.get_parameter, Name=name, WithDecryption=True) == "ParameterNotFound"


def test_answers_echo_the_requested_name_or_arn_for_the_csi_provider(node, ssm):
    flat = new_level()
    deep = new_path()
    for name in (flat, deep):
        put(ssm, name)
        ssm.label_parameter_version(Name=name, Labels=["live"])
    reader = GrantedUser(node, f"ssm:/{flat}", f"ssm:{deep}").ssm
    for requested in (flat, "/" + flat, deep, arn(node, flat), arn(node, deep)):
        found = reader.get_parameters(Names=[requested, f"{requested}:1", f"{requested}:live"], WithDecryption=True)
        assert len(found["Parameters"]) == 3 and all(
            requested in (one["Name"], one["ARN"]) for one in found["Parameters"]
        )
