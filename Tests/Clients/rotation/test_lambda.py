"""The parts of Lambda's API that rotation needs (lambda-api.md 2 and 3). The tests act as the runner."""

from __future__ import annotations

import base64
import hashlib
import json
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.functions import (
    Invocation,
    call,
    command,
    make_role,
    policy,
    raw_call,
    register,
    user_clients,
    zip_archive,
)
from support.marks import LONG
from support.node import new_name
from support.operator import refusal as sentence
from support.refusals import assert_refused, refusal

pytestmark = pytest.mark.about("rotation")

CODE = zip_archive({"bootstrap": "#!/bin/sh\n"})


@pytest.fixture
def functions(node):
    return node.client(service="lambda", check_parameters=False)


@pytest.fixture
def members(node):
    return {
        "FunctionName": new_name("f"),
        "Role": make_role(node),
        "Runtime": "python3.12",
        "Handler": "a.b",
        "Code": {"ZipFile": CODE},
    }


def test_function_lifecycle(functions, members):
    made = functions.create_function(**members, Tags={"a": "1", "b c": "2"}, Environment={"Variables": {"AA": "1"}})
    name = members["FunctionName"]
    arn = made["FunctionArn"]
    assert (made["ResponseMetadata"]["HTTPStatusCode"], made["Timeout"], made["MemorySize"], made["CodeSize"]) == (
        201,
        3,
        128,
        len(CODE),
    )
    assert base64.b64decode(made["CodeSha256"]) == hashlib.sha256(CODE).digest()
    for spelling in (name, arn, arn + ":$LATEST", arn.split(":", 4)[4]):
        functions.get_waiter("function_active_v2").wait(FunctionName=spelling)
    with refusal("ResourceConflictException", f"Function already exist: {name}", status=409):
        functions.create_function(**members)

    changed = functions.update_function_configuration(
        FunctionName=name, Timeout=9, Environment={"Variables": {}}, RevisionId=made["RevisionId"]
    )
    assert (changed["Timeout"], changed["Handler"], "Environment" in changed) == (9, "a.b", False)
    with refusal("PreconditionFailedException", status=412):
        functions.update_function_code(FunctionName=name, ZipFile=CODE, RevisionId=made["RevisionId"])
    functions.tag_resource(Resource=arn, Tags={"d": "3"})
    functions.untag_resource(Resource=arn, TagKeys=["a", "b c"])
    assert functions.list_tags(Resource=arn)["Tags"] == functions.get_function(FunctionName=name)["Tags"] == {"d": "3"}
    assert [one["FunctionArn"] for one in functions.list_versions_by_function(FunctionName=name)["Versions"]] == [
        arn + ":$LATEST"
    ]

    functions.delete_function(FunctionName=name)
    with refusal("ResourceNotFoundException", f"Function not found: {arn}", status=404):
        functions.delete_function(FunctionName=name)


@LONG
def test_list_functions_is_paginated(own_node):
    role = make_role(own_node)
    arns = sorted(register(own_node, Role=role) for _ in range(53))
    pages = own_node.client(service="lambda").get_paginator("list_functions").paginate()
    assert [[one["FunctionArn"] for one in page["Functions"]] for page in pages] == [arns[:50], arns[50:]]
    assert [
        one["arn"] for one in json.loads(command(own_node, "function", "list", "--format", "json").stdout)["functions"]
    ] == arns


def test_large_code_can_be_downloaded_until_it_is_replaced(own_node):
    functions = own_node.client(service="lambda")
    code = zip_archive({"bootstrap": random.Random(1).randbytes(3 << 20)})
    configuration = functions.get_function_configuration(FunctionName=register(own_node, "bootstrap", code=code))
    wanted = {"FunctionName": configuration["FunctionName"], "CodeSha256": configuration["CodeSha256"]}
    count = call(own_node, "GetFunctionCode", Part=0, **wanted)["PartCount"]
    assert (
        b"".join(
            base64.b64decode(call(own_node, "GetFunctionCode", Part=part, **wanted)["Content"]) for part in range(count)
        )
        == code
    )
    functions.update_function_code(FunctionName=configuration["FunctionName"], ZipFile=CODE)
    assert_refused(raw_call(own_node, "GetFunctionCode", Part=0, **wanted), "ResourceNotFoundException")


@pytest.mark.parametrize(
    "wrong, code, words",
    [
        (
            {"Role": "arn:aws:iam::123456789012:role/none"},
            "InvalidParameterValueException",
            "cannot be assumed by Lambda",
        ),
        ({"Code": {"ZipFile": b"PK"}}, "InvalidParameterValueException", "Could not unzip"),
        ({"Code": {"ZipFile": zip_archive({})}}, "InvalidParameterValueException", "non-empty zip"),
        ({"Code": {"S3Bucket": "b", "S3Key": "k"}}, "InvalidParameterValueException", "ZipFile"),
        ({"Runtime": "cobol"}, "InvalidParameterValueException", "enum value set"),
        ({"Handler": "conclave.oracle"}, "InvalidParameterValueException", "conclave.generated"),
        (
            {"Environment": {"Variables": {"AWS_REGION": "x"}}},
            "InvalidParameterValueException",
            "used in this request: AWS_REGION",
        ),
        ({"Environment": {"Variables": {"AA": "x" * 4096}}}, "InvalidParameterValueException", "4KB"),
        ({"Environment": {"Variables": {"A=B": "x"}}}, "ValidationException", "environment.variables"),
        ({"Publish": True}, "InvalidParameterValueException", "one version"),
        ({"Layers": ["l"]}, "InvalidParameterValueException", "no layers"),
        ({"Timeout": 901}, "ValidationException", "less than or equal to 900"),
        ({"FunctionName": "a/b"}, "ValidationException", "functionName"),
        ({"FunctionName": "f" * 65}, "ValidationException", "functionName"),
    ],
)
def test_invalid_function_is_not_stored(functions, members, wrong, code, words):
    with refusal(code, containing=[words]):
        functions.create_function(**{**members, **wrong})
    with refusal("ResourceNotFoundException", status=404):
        functions.get_function(FunctionName=members["FunctionName"])


def test_add_and_remove_permissions(node, functions, members):
    arn = functions.create_function(**members)["FunctionArn"]
    grant = {
        "FunctionName": arn,
        "Action": "lambda:InvokeFunction",
        "Principal": "secretsmanager.amazonaws.com",
        "SourceAccount": node.account,
    }
    with refusal("ResourceNotFoundException", status=404):
        functions.get_policy(FunctionName=arn)
    with ThreadPoolExecutor(5) as pool:
        added = list(
            pool.map(lambda id: json.loads(functions.add_permission(StatementId=id, **grant)["Statement"]), "abcde")
        )
    assert added[0] == {
        "Sid": "a",
        "Effect": "Allow",
        "Principal": {"Service": grant["Principal"]},
        "Action": grant["Action"],
        "Resource": arn,
        "Condition": {"StringEquals": {"AWS:SourceAccount": node.account}},
    }
    with refusal("ResourceConflictException", status=409):
        functions.add_permission(StatementId="a", **grant)
    with refusal("InvalidParameterValueException", containing=["principal was invalid"]):
        functions.add_permission(StatementId="x", **{**grant, "Principal": "somebody"})
    functions.remove_permission(FunctionName=arn, StatementId="a")
    assert (
        sorted(json.loads(functions.get_policy(FunctionName=arn)["Policy"])["Statement"], key=lambda one: one["Sid"])
        == added[1:]
    )


def test_role_needs_pass_role_and_must_trust_lambda(node, functions, members):
    with refusal("AccessDeniedException", containing=["iam:PassRole"], status=403):
        user_clients(node, "lambda:*")("lambda").create_function(**members)
    user_clients(node, "lambda:CreateFunction", "iam:PassRole")("lambda").create_function(**members)
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": node.account}})
    other = node.client(service="iam").create_role(RoleName=new_name("r"), AssumeRolePolicyDocument=trust)["Role"][
        "Arn"
    ]
    with refusal("InvalidParameterValueException", containing=["cannot be assumed"]):
        functions.update_function_configuration(FunctionName=members["FunctionName"], Role=other)


def test_function_policy_allows_a_user_to_invoke(node, functions):
    arn = register(node)
    user = user_clients(node, "sts:GetCallerIdentity")
    with refusal("AccessDeniedException", containing=["lambda:InvokeFunction"], status=403):
        user("lambda").invoke(FunctionName=arn, InvocationType="DryRun")
    functions.add_permission(
        FunctionName=arn,
        StatementId="u",
        Action="lambda:InvokeFunction",
        Principal=user("sts").get_caller_identity()["Arn"],
    )
    assert user("lambda").invoke(FunctionName=arn, InvocationType="DryRun")["StatusCode"] == 204


@pytest.mark.parametrize("fails", [False, True])
def test_invoke_returns_the_runners_result(node, functions, fails):
    arn = register(node)
    with ThreadPoolExecutor(1) as pool:
        invocation = pool.submit(functions.invoke, FunctionName=arn, Payload='["ü"]', LogType="Tail")
        turn = Invocation(node, arn)
        call(node, "CompleteInvocation", Id=turn.invocation["Id"], IsError=fails, Payload='{"a": 1}', Log="line\n")
        answer = invocation.result()
    assert (turn.event, answer["Payload"].read(), base64.b64decode(answer["LogResult"])) == (
        ["ü"],
        b'{"a": 1}',
        b"line\n",
    )
    assert answer.get("FunctionError") == ("Unhandled" if fails else None)


def test_invoke_validates_payloads_and_accepts_async_events(node, functions):
    arn = register(node)
    with refusal("InvalidRequestContentException"):
        functions.invoke(FunctionName=arn, Payload="{")
    with refusal("InvalidParameterValueException", containing=["from rotations alone"]):
        functions.invoke(FunctionName=arn, Payload='{"Step": "finishSecret"}')
    with refusal("RequestEntityTooLargeException", status=413):
        functions.invoke(FunctionName=arn, Payload=json.dumps("x" * 200_000))
    assert functions.invoke(FunctionName=arn, InvocationType="Event")["StatusCode"] == 202
    assert Invocation(node, arn).event == {}


def test_function_create_and_delete_commands_leave_no_role_behind(node, secret):
    name = new_name("f")
    iam = node.client(service="iam")
    create = ("function", "create", name, "--kind", "generated", "--secret", "prod/*")
    assert "reserved" in sentence(command(node, *create, "--env", "AWS_REGION=x"))
    with refusal("NoSuchEntity", status=404):
        iam.get_role(RoleName=f"{name}@{node.region}")
    arn = command(node, *create).stdout.strip()
    node.client().rotate_secret(SecretId=secret["ARN"], RotationLambdaARN=arn)
    assert secret["Name"] in sentence(command(node, "function", "delete", name))
    node.client().cancel_rotate_secret(SecretId=secret["ARN"])
    assert "exists" in sentence(command(node, *create))
    assert iam.list_role_policies(RoleName=f"{name}@{node.region}")["PolicyNames"] == ["rotation"]
    deleted = command(node, "function", "delete", name)
    assert deleted.returncode == 0 and f"The paused rotation of '{secret['Name']}'" in deleted.stderr
    with refusal("NoSuchEntity", status=404):
        iam.get_role(RoleName=f"{name}@{node.region}")
