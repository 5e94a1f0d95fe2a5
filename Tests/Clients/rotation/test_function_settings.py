"""A function's optional settings: the ones that are only stored, the ones that are rejected, and its KMS key."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.audit import AUDITED, wait_for_records
from support.functions import Invocation, command, make_role, receive, register, user_clients, zip_archive
from support.keys import key_policy, make_key
from support.node import ACCOUNT, new_name
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation")

INVALID = "InvalidParameterValueException"
VARIABLES = {"HOST": "db.example.org"}
STORED = {
    "VpcConfig": {"SubnetIds": ["subnet-b", "subnet-a"], "SecurityGroupIds": ["sg-a"], "Ipv6AllowedForDualStack": True},
    "FileSystemConfigs": [
        {"Arn": f"arn:aws:elasticfilesystem:us-east-1:{ACCOUNT}:access-point/fsap-1", "LocalMountPath": "/mnt/a"}
    ],
    "DeadLetterConfig": {"TargetArn": f"arn:aws:sqs:us-east-1:{ACCOUNT}:failed"},
    "TracingConfig": {"Mode": "Active"},
    "EphemeralStorage": {"Size": 2048},
    "SnapStart": {"ApplyOn": "PublishedVersions"},
    "LoggingConfig": {
        "LogFormat": "JSON",
        "ApplicationLogLevel": "DEBUG",
        "SystemLogLevel": "WARN",
        "LogGroup": "/shop",
    },
    "TenancyConfig": {"TenantIsolationMode": "PER_TENANT"},
    "DurableConfig": {"ExecutionTimeout": 60, "RetentionPeriodInDays": 7},
    "CapacityProviderConfig": {
        "LambdaManagedInstancesCapacityProviderConfig": {
            "CapacityProviderArn": f"arn:aws:lambda:us-east-1:{ACCOUNT}:capacity-provider:a",
            "PerExecutionEnvironmentMaxConcurrency": 4,
            "ExecutionEnvironmentMemoryGiBPerVCpu": 2.5,
        }
    },
    "RuntimeConfig": {"RuntimeArn": f"arn:aws:lambda:us-east-1:{ACCOUNT}:runtime/custom", "RuntimeAlias": "live"},
    "AcceleratorConfig": {"AcceleratorMemorySize": 3},
}


@pytest.fixture
def functions(node):
    return node.client(service="lambda", check_parameters=False)


def test_settings_stay_until_they_are_changed_or_removed(node, functions):
    arn = register(node, **STORED)
    functions.update_function_configuration(FunctionName=arn, Timeout=9)
    functions.tag_resource(Resource=arn, Tags={"a": "b"})
    found = functions.get_function(FunctionName=arn)["Configuration"]
    assert {name: found[name] for name in STORED} == {
        **STORED,
        "VpcConfig": {**STORED["VpcConfig"], "VpcId": ""},
        "SnapStart": {**STORED["SnapStart"], "OptimizationStatus": "Off"},
    }
    assert found["State"] == "Active" and "VpcConfig has no effect" in found["StateReason"]
    rows = command(node, "function", "list").stdout.splitlines()
    assert any(found["FunctionArn"] in row and "VpcConfig has no effect" in row for row in rows)

    found = functions.update_function_configuration(
        FunctionName=arn,
        VpcConfig={"SubnetIds": [], "SecurityGroupIds": []},
        FileSystemConfigs=[],
        DeadLetterConfig={"TargetArn": ""},
        ImageConfig={},
        KMSKeyArn="",
        LoggingConfig={"LogFormat": "JSON"},
    )
    assert not {"VpcConfig", "StateReason", "FileSystemConfigs", "DeadLetterConfig", "KMSKeyArn"} & set(found)
    assert found["LoggingConfig"] == {
        "LogFormat": "JSON",
        "ApplicationLogLevel": "INFO",
        "SystemLogLevel": "INFO",
        "LogGroup": f"/aws/lambda/{found['FunctionName']}",
    }


def test_empty_security_settings_and_image_and_version_settings_are_accepted(node, functions):
    code = {"ZipFile": zip_archive({"a.py": ""}), "SourceKMSKeyArn": ""}
    image = {"EntryPoint": ["a"], "Command": ["b"], "WorkingDirectory": "/c"}
    arn = functions.create_function(
        FunctionName=new_name("f"),
        Role=make_role(node),
        Runtime="python3.12",
        Handler="a.b",
        Code=code,
        CodeSigningConfigArn="",
        PackageType="Image",
        ImageConfig=image,
        PublishTo="LATEST_PUBLISHED",
    )["FunctionArn"]
    assert functions.update_function_code(FunctionName=arn, **code, PublishTo="LATEST_PUBLISHED")[
        "ImageConfigResponse"
    ] == {"ImageConfig": image}
    empty = {
        name: {}
        for name in ("ImageConfig", "DurableConfig", "CapacityProviderConfig", "RuntimeConfig", "AcceleratorConfig")
    }
    assert not {"ImageConfigResponse", *empty} & set(functions.update_function_configuration(FunctionName=arn, **empty))


def test_unsupported_or_invalid_settings_are_rejected(node, functions):
    code = {"ZipFile": zip_archive({"a.py": ""})}
    members = {
        "FunctionName": new_name("f"),
        "Role": make_role(node),
        "Runtime": "python3.12",
        "Handler": "a.b",
        "Code": code,
    }
    for wrong, words in (
        (
            {"CodeSigningConfigArn": "arn:aws:lambda:us-east-1:1:code-signing-config:csc-1"},
            "Leave CodeSigningConfigArn out",
        ),
        ({"Code": {**code, "SourceKMSKeyArn": make_key(node)}}, "Leave SourceKMSKeyArn out"),
        ({"Code": {"ImageUri": "example.org/a"}, "PackageType": "Image"}, "neither S3 nor images"),
        ({"ImageConfig": {"Command": ["a" * 20_000]}}, "16 KiB at most"),
        ({"KMSKeyArn": "alias/mine"}, "must be the ARN of a KMS key of this account"),
        (
            {"KMSKeyArn": f"arn:aws:kms:{node.region}:210987654321:key/11111111-2222-3333-4444-555555555555"},
            "of this account",
        ),
        (
            {"KMSKeyArn": f"arn:aws:kms:{node.region}:{ACCOUNT}:key/11111111-2222-3333-4444-555555555555"},
            "does not exist",
        ),
    ):
        with refusal(INVALID, containing=[words]):
            functions.create_function(**{**members, **wrong})
    with refusal("ValidationException", containing=["tracingConfig.mode"]):
        functions.create_function(**members, TracingConfig={"Mode": "On"})
    with refusal("ResourceNotFoundException", status=404):
        functions.get_function(FunctionName=members["FunctionName"])


def test_kms_key_controls_who_can_set_and_read_variables(node, functions):
    key = make_key(node)
    arn = register(node, variables=VARIABLES, KMSKeyArn=key)
    found = functions.get_function_configuration(FunctionName=arn)
    assert (found["KMSKeyArn"], found["Environment"]) == (key, {"Variables": VARIABLES})

    keyless = user_clients(node, "lambda:*")("lambda")
    answers = [
        keyless.get_function(FunctionName=arn)["Configuration"],
        keyless.list_versions_by_function(FunctionName=arn)["Versions"][0],
        keyless.update_function_configuration(FunctionName=arn, Timeout=9, KMSKeyArn=key),
        *(
            one
            for page in keyless.get_paginator("list_functions").paginate()
            for one in page["Functions"]
            if one["FunctionArn"] == arn
        ),
    ]
    assert [(list(one["Environment"]), one["Environment"]["Error"]["ErrorCode"]) for one in answers] == [
        (["Error"], "AccessDeniedException")
    ] * 4
    with refusal("AccessDeniedException", containing=["kms:Decrypt"], status=403):
        keyless.update_function_configuration(FunctionName=arn, KMSKeyArn="")
    with refusal("AccessDeniedException", containing=["kms:Encrypt"], status=403):
        keyless.update_function_configuration(FunctionName=arn, Environment={"Variables": {"HOST": "other"}})

    for other in (make_key(node), ""):
        found = functions.update_function_configuration(FunctionName=arn, KMSKeyArn=other)
        assert (found.get("KMSKeyArn", ""), found["Environment"]) == (other, {"Variables": VARIABLES})
    assert keyless.get_function_configuration(FunctionName=arn)["Environment"] == {"Variables": VARIABLES}


def test_key_policy_can_restrict_the_key_to_lambda(node):
    name = new_name("f")
    condition = {
        "kms:ViaService": f"lambda.{node.region}.amazonaws.com",
        "kms:EncryptionContext:aws:lambda:FunctionArn": f"arn:aws:lambda:{node.region}:{ACCOUNT}:function:{name}",
    }
    key = make_key(
        node,
        {
            "Effect": "Allow",
            "Principal": "*",
            "Action": "kms:*crypt",
            "Resource": "*",
            "Condition": {"StringEquals": condition},
        },
    )
    functions = user_clients(node, "lambda:*")("lambda")
    change = {"KMSKeyArn": key, "Environment": {"Variables": VARIABLES}}
    assert (
        functions.update_function_configuration(FunctionName=register(node, FunctionName=name), **change)["Environment"]
        == change["Environment"]
    )
    with refusal("AccessDeniedException", status=403):
        functions.update_function_configuration(FunctionName=register(node), **change)


def test_a_function_gets_its_variables_unless_its_key_is_disabled_or_denied(node, functions):
    kms = node.client(service="kms")
    key = make_key(node)
    role = make_role(node)
    arn = register(node, variables=VARIABLES, KMSKeyArn=key, Role=role)
    kms.rotate_key_on_demand(KeyId=key)
    functions.invoke(FunctionName=arn, InvocationType="Event")
    turn = Invocation(node, arn)
    assert turn.invocation["Function"]["Environment"] == {"Variables": VARIABLES}
    turn.end()

    def failure() -> str:
        with ThreadPoolExecutor(1) as pool:
            invocation = pool.submit(functions.invoke, FunctionName=arn)
            wait_for(lambda: receive(node, arn) == [] and invocation.done(), 60, "the invocation to fail")
            return json.load(invocation.result()["Payload"])["errorMessage"]

    kms.disable_key(KeyId=key)
    assert f"unable to decrypt the environment variables: {key} is disabled" in failure()
    kms.enable_key(KeyId=key)
    kms.put_key_policy(
        KeyId=key,
        Policy=key_policy({"Effect": "Deny", "Principal": {"AWS": role}, "Action": "kms:Decrypt", "Resource": "*"}),
    )
    assert "explicit deny" in failure()


def test_each_key_use_is_audited_under_the_key(make_node):
    node = make_node(options=AUDITED).start()
    functions = node.client(service="lambda")
    key = make_key(node)
    arn = register(node, variables=VARIABLES, KMSKeyArn=key)
    user_clients(node, "lambda:*")("lambda").get_function(FunctionName=arn)
    functions.invoke(FunctionName=arn, InvocationType="Event")
    Invocation(node, arn).end()
    node.client(service="kms").disable_key(KeyId=key)
    functions.list_functions()
    wait_for_records(node, "ListFunctions")

    events = node.client(service="cloudtrail").lookup_events(
        LookupAttributes=[{"AttributeKey": "ResourceName", "AttributeValue": key}]
    )["Events"]
    details = {
        event["EventName"]: json.loads(event["CloudTrailEvent"]).get("additionalEventData", {}) for event in events
    }
    for name in ("CreateFunction", "ReceiveInvocations"):
        assert key.split("/")[1] in details[name]["keysUsed"][0] and "keyRefused" not in details[name]
    for name in ("GetFunction", "ListFunctions"):
        assert details[name]["keyRefused"] == f"kms:Decrypt on {key}" and "keysUsed" not in details[name]
