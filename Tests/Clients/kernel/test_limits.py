"""Resource limits: small inputs that are expensive to process, and unauthenticated callers that hold memory."""

from __future__ import annotations

import base64
import contextlib
import hashlib
import json
import random
from dataclasses import replace

import pytest

from support.costs import MIB, Meter, request, signer, start_capped
from support.functions import TRUST, make_role, policy, register, zip_archive
from support.keys import allow_statement, make_key, user
from support.largest import ALLOW, pad_document, text
from support.marks import LONG
from support.node import Node, new_name, with_options
from support.refusals import refusal

pytestmark = pytest.mark.about("kernel")

FUNCTIONS = "/2015-03-31/functions"


@pytest.fixture(scope="module")
def meter(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("capped"), log_level="info")
    node.init()
    try:
        yield Meter(start_capped(node))
    finally:
        node.end()


# Sends the request that `make` builds, asserts that its CPU time and memory stay within the limits, and returns the
# answer.
def call_within_limits(meter, make):
    cost = meter.cost(make)
    assert cost.is_within_limits, str(cost)
    return cost.answer


def root_key(node):
    return {"AccessKeyId": node.access_key_id, "SecretAccessKey": node.secret_access_key}


def create_function(node, key, body):
    return signer(node, key, "lambda").sign(None, body, host=node.host, path=FUNCTIONS, content_type=None)


def function_members(node, **members):
    return {
        "FunctionName": new_name("f"),
        "Role": make_role(node),
        "Runtime": "provided.al2023",
        "Handler": "run",
        **members,
    }


def random_zip(byte_count):
    return zip_archive({"bootstrap": random.Random(byte_count).randbytes(byte_count)})


# ---------------------------------------------------------------- the simulator


def simulation_request(actions, resources, length):
    return {
        "PolicyInputList": [policy(ALLOW)],
        "ActionNames": [f"s3:Get{number}" for number in range(actions)],
        "MaxItems": 1_000,
        "ResourceArns": [f"arn:aws:s3:::{number}".ljust(length, "a") for number in range(resources)],
    }


@LONG
@pytest.mark.parametrize("length", [35, 2_000])
def test_simulation_page_size_is_bounded(meter, length):
    key = user(meter.node, "iam:SimulateCustomPolicy").credentials
    answer = call_within_limits(
        meter, lambda: request(meter.node, key, "iam", "SimulateCustomPolicy", simulation_request(490, 490, length))
    )
    assert answer.status == 200 and b"<IsTruncated>true<" in answer.body and len(answer.body) < 8 * MIB


def test_simulation_pages_together_hold_all_results(meter):
    members = simulation_request(8, 300, 2_000)
    pages = list(meter.node.client(service="iam").get_paginator("simulate_custom_policy").paginate(**members))
    results = [result for page in pages for result in page["EvaluationResults"]]
    assert len(pages) > 1 and [result["EvalActionName"] for result in results] == members["ActionNames"]
    assert {len(result["ResourceSpecificResults"]) for result in results} == {300}


def test_simulation_error_names_the_size_limit_for_one_action(meter):
    statements = [
        {**ALLOW, "Condition": {"StringEquals": {f"s3:{number}".ljust(200, "k"): "v"}}} for number in range(20)
    ]
    with refusal("InvalidInput", containing=["one action", "4194304 bytes"]):
        meter.node.client(service="iam").simulate_custom_policy(
            **{**simulation_request(1, 900, 35), "PolicyInputList": [policy(*statements)]}
        )


# ---------------------------------------------------------------- functions


@LONG
def test_zip_file_is_not_decoded_for_an_unauthorized_caller(meter):
    """The zip file is not valid base64, but only an authorized caller gets that error."""
    node = meter.node
    body = json.dumps({"Code": {"ZipFile": "!" * (66 * MIB)}, **function_members(node)}).encode()
    unauthorized_key = user(node).credentials
    assert (
        call_within_limits(meter, lambda: create_function(node, unauthorized_key, body)).code == "AccessDeniedException"
    )
    assert (
        call_within_limits(meter, lambda: create_function(node, root_key(node), body)).code == "SerializationException"
    )


@LONG
@pytest.mark.parametrize(
    "members",
    [
        lambda: {"Tags": {text(10_000): "v" for _ in range(4_000)}},
        lambda: {"Description": "a" * (66 * MIB)},
        lambda: {"Code": {"ZipFile": base64.b64encode(random_zip(2 * MIB)).decode()}, "Description": "a" * MIB},
    ],
    ids=["tags", "description", "beside a zip file"],
)
def test_only_the_zip_file_may_exceed_the_body_limit(meter, members):
    node = meter.node
    call = create_function(
        node,
        user(node).credentials,
        json.dumps({"Code": {}, **function_members(node), **members()}, ensure_ascii=False).encode(),
    )
    answer = call_within_limits(meter, lambda: call)
    assert (answer.status, answer.message) == (413, "The members other than ZipFile may have 1048576 bytes together.")


@pytest.mark.parametrize("escapes", [{}, {"/": "\\/", "+": "\\u002B"}], ids=["plain", "as PHP and .NET write it"])
def test_large_zip_file_arrives_intact(meter, escapes):
    node = meter.node
    content = random_zip(2 * MIB + 1)
    members = function_members(node, Description='"ZipFile": "')
    body = json.dumps(
        {"Description": members.pop("Description"), "Other": {"ZipFile": "x"}, "Code": {"ZipFile": "@"}, **members},
        indent=1,
    )
    body = body.replace("@", base64.b64encode(content).decode().translate(str.maketrans(escapes)))
    answer = node.send(create_function(node, root_key(node), body.encode()).render())
    assert (answer.status, answer.json.get("CodeSize")) == (201, len(content)), answer.message
    assert answer.json["CodeSha256"] == base64.b64encode(hashlib.sha256(content).digest()).decode()


def test_signature_covers_a_large_body(meter):
    node = meter.node
    call = create_function(
        node, root_key(node), json.dumps(function_members(node, Code={"ZipFile": "AAAA" * MIB})).encode()
    )
    answer = node.send(replace(call, body=call.body.replace(b"AAAA", b"AAAB", 1)).render())
    assert (answer.status, answer.code) == (403, "InvalidSignatureException")


def test_other_lambda_operations_reject_a_large_body(meter):
    with refusal("RequestEntityTooLargeException", containing=["1048576 bytes"], status=413):
        meter.node.client(service="lambda", check_parameters=False).update_function_configuration(
            FunctionName=register(meter.node), Description="a" * (2 * MIB)
        )


# ---------------------------------------------------------------- policy evaluation


def expensive_deny_statement(*actions):
    patterns = [f"*{'a' * 20}b{number}*" for number in range(300)]
    return {
        **allow_statement("*", *actions),
        "Effect": "Deny",
        "Condition": {"ForAnyValue:StringLike": {"aws:TagKeys": patterns}},
    }


def tag_keys(count):
    return [f"{number}".ljust(128, "a") for number in range(count)]


def test_policy_evaluation_over_the_step_limit_denies(meter):
    node = meter.node
    name = new_name()
    node.client().create_secret(Name=name, SecretString="v")
    node.client().put_resource_policy(
        SecretId=name, ResourcePolicy=policy(expensive_deny_statement("secretsmanager:UntagResource"))
    )
    key = user(node, "secretsmanager:*").credentials

    def untag(count):
        return call_within_limits(
            meter,
            lambda: request(
                node, key, "secretsmanager", "UntagResource", {"SecretId": name, "TagKeys": tag_keys(count)}
            ),
        )

    denied = untag(500)
    assert denied.code == "AccessDeniedException" and "more than 250000 steps" in denied.message
    refused = untag(4_000)
    assert refused.code == "ValidationException" and "less than or equal to 500" in refused.message
    assert node.client().untag_resource(SecretId=name, TagKeys=["team", "stage"])


def test_kms_grant_does_not_override_a_step_limit_denial(meter):
    node = meter.node
    grantee = user(node)
    names = [f"*{'a' * 20}b{number}*" for number in range(300)]
    key = make_key(
        node,
        {
            **allow_statement("*", "kms:Encrypt"),
            "Effect": "Deny",
            "Condition": {"StringLike": {"kms:EncryptionContext:k": names}},
        },
    )
    node.client(service="kms").create_grant(KeyId=key, GranteePrincipal=grantee.arn, Operations=["Encrypt"])
    grantee.kms.encrypt(KeyId=key, Plaintext=b"x", EncryptionContext={"k": "short"})
    with refusal("AccessDeniedException", containing=["250000 steps"]):
        grantee.kms.encrypt(KeyId=key, Plaintext=b"x", EncryptionContext={"k": "a" * 8_000})


# ---------------------------------------------------------------- lists


@pytest.mark.parametrize(
    "operation, member", [("list_roles", "Roles"), ("get_account_authorization_details", "RoleDetailList")]
)
@LONG
def test_pages_are_shorter_when_policy_documents_are_large(own_node, operation, member):
    iam = own_node.client(service="iam")
    names = [f"r{number:02}" for number in range(12)]
    for name in names:
        iam.create_role(RoleName=name, AssumeRolePolicyDocument=pad_document(policy(TRUST), 131_072))
    pages = [page[member] for page in iam.get_paginator(operation).paginate()]
    assert [len(page) for page in pages] == [8, 4] and [role["RoleName"] for page in pages for role in page] == names


@LONG
def test_listing_the_largest_secrets_stays_within_limits(meter):
    node = meter.node
    prefix = new_name()
    tags = [{"Key": f"{number}".ljust(128, "\U0001f511"), "Value": "\x01" * 256} for number in range(50)]
    for number in range(100):
        node.client().create_secret(Name=f"{prefix}/{number}", Description="\x01" * 2_048, Tags=tags)
    answer = call_within_limits(
        meter, lambda: node.sign("ListSecrets", {"Filters": [{"Key": "name", "Values": [prefix]}]})
    )
    assert len(answer.json["SecretList"]) == 100


def test_search_with_too_many_words_names_the_limit(sm):
    with refusal("InvalidParameterException", containing=["1000 words"]):
        sm.list_secrets(Filters=[{"Key": "all", "Values": ["a " * 200] * 10}])


# ---------------------------------------------------------------- JSON and forms


@pytest.mark.parametrize(
    "value, message",
    [
        ("[" * 40 + "]" * 40, "The JSON is nested more than 32 levels deep."),
        (json.dumps([0] * 5_000), "The JSON has more than 4096 values."),
        ("9" * 40, "A number in the JSON has more than 32 characters, or an exponent of more than 3 digits."),
    ],
    ids=["depth", "values", "number"],
)
def test_json_error_names_the_exceeded_limit(node, value, message):
    answer = node.call("ListSecrets", f'{{"Unknown": {value}}}'.encode())
    assert (answer.status, answer.code, answer.message) == (400, "SerializationException", message)


def test_long_form_parameter_names_stay_within_limits(meter):
    node = meter.node
    form = "&".join(["Action=GetCallerIdentity&Version=2011-06-15", *(f"{text(680)}=" for _ in range(990))]).encode()
    call = signer(node, root_key(node), "sts").sign(
        None, form, host=node.host, content_type="application/x-www-form-urlencoded"
    )
    assert call_within_limits(meter, lambda: call).status == 200


# ---------------------------------------------------------------- unauthenticated callers


@contextlib.contextmanager
def unfinished_requests(node, path, byte_counts):
    """Holds open wrongly signed requests that lack their last byte.

    They use a real access key ID, and the same source address as the legitimate clients.
    """
    wrong_signer = with_options(
        node.signer, secret_access_key="not the secret", service="lambda" if path == FUNCTIONS else "secretsmanager"
    )
    # Signed in advance, since the node ends the first request 30 seconds after its head.
    requests = {
        count: wrong_signer.sign("PutSecretValue", b" " * count, host=node.host, path=path).render()[:-1]
        for count in set(byte_counts)
    }
    with contextlib.ExitStack() as connections:
        for byte_count in byte_counts:
            with contextlib.suppress(OSError):  # the node may have closed the connection
                connections.enter_context(node.connect()).send(requests[byte_count])
        yield


def test_unfinished_unauthenticated_requests_do_not_block_other_clients(make_node):
    node = start_capped(make_node(log_level="info"))
    name = node.client().create_secret(Name=new_name(), SecretString="v")["Name"]
    with unfinished_requests(node, "/", [MIB] * 260 + [60_000] * 30 + [2_000] * 40):
        for _ in range(6):
            node.client().put_secret_value(SecretId=name, SecretString="v" * 60_000)
            read = node.sign("GetSecretValue", {"SecretId": name}).render()
            with node.connect() as connection:
                connection.send(read[:-5])
                node.still_serves()
                assert connection.exchange(read[-5:]).status == 200


@LONG
def test_retried_signed_upload_evicts_unauthenticated_uploads(make_node):
    node = start_capped(make_node(log_level="info"))
    members = function_members(node, Code={"ZipFile": random_zip(8 * MIB)})
    functions = node.client(service="lambda")
    with unfinished_requests(node, FUNCTIONS, [66 * MIB] * 3):
        with refusal("ServiceUnavailableException", containing=["Send the same request again"], status=503):
            functions.create_function(**members)
        assert functions.create_function(**members)["CodeSize"] == len(members["Code"]["ZipFile"])
