"""Policies on a tag, secret, user or function session cannot be bypassed by referring to it in another form."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from botocore.exceptions import ClientError

from support.cluster import Cluster
from support.denials import EVERYTHING, deny
from support.functions import Invocation, make_role, policy, register, wait_for_event
from support.identities import client_with_credentials
from support.keys import Identity, outcome, user
from support.node import Node, new_name, new_value
from support.operator import conclave
from support.refusals import refusal
from support.waiting import wait_for

pytestmark = pytest.mark.about("iam")

DENIED = "AccessDeniedException"
SESSION_ENDED = "UnrecognizedClientException"
READ = "secretsmanager:GetSecretValue"
CREATE = "secretsmanager:CreateSecret"


def allow(action: str, **more: Any) -> dict:
    return {**EVERYTHING, "Action": action, **more}


def user_with_policy(node: Node, *statements: dict) -> Identity:
    somebody = user(node)
    node.client(service="iam").put_user_policy(
        UserName=somebody.arn.split("/")[-1], PolicyName="own", PolicyDocument=policy(*statements)
    )
    return somebody


def explain(node: Node, who: Identity, action: str, resource: str) -> dict:
    arguments = ("--principal", who.arn, "--action", action, "--resource", resource)
    return json.loads(conclave("access", "explain", "--data-dir", node.data, *arguments, "--format", "json").stdout)


# ---------------------------------------------------------------- tag keys that differ only in case


def tags(**pairs: str) -> list[dict]:
    return [{"Key": key, "Value": value} for key, value in pairs.items()]


def tagging_call(node: Node, who: Identity, operation: str) -> Any:
    """Returns a function that calls the operation as `who` with the given tags."""
    if operation == "CreateSecret":
        return lambda given: who.sm.create_secret(Name=new_name(), Tags=given)
    if operation == "TagResource":
        arn = node.client().create_secret(Name=new_name(), Tags=tags(team="blue"))["ARN"]
        return lambda given: who.sm.tag_resource(SecretId=arn, Tags=given)
    if operation == "TagPolicy":
        arn = node.client(service="iam").create_policy(PolicyName=new_name("p"), PolicyDocument=policy(EVERYTHING))[
            "Policy"
        ]["Arn"]
        return lambda given: client_with_credentials(node, who.credentials, "iam").tag_policy(PolicyArn=arn, Tags=given)
    members = (
        {} if operation == "CreateKey" else {"KeyId": node.client(service="kms").create_key()["KeyMetadata"]["Arn"]}
    )
    call = who.kms.tag_resource if members else who.kms.create_key
    return lambda given: call(Tags=[{"TagKey": tag["Key"], "TagValue": tag["Value"]} for tag in given], **members)


@pytest.mark.parametrize("operation", ["CreateSecret", "TagResource", "CreateKey", "kms TagResource", "TagPolicy"])
@pytest.mark.parametrize(
    "statements",
    [
        (EVERYTHING, deny("*", Condition={"StringEquals": {"aws:RequestTag/team": "red"}})),
        (allow("*", Condition={"StringEquals": {"aws:RequestTag/team": "green"}}),),
    ],
    ids=["deny red", "allow green"],
)
def test_every_case_variant_of_a_request_tag_must_be_allowed(node, operation, statements):
    call = tagging_call(node, user_with_policy(node, *statements), operation)
    for pairs in (tags(TEAM="green", team="red"), tags(team="red", TEAM="green")):
        assert outcome(call, given=pairs).startswith("AccessDenied")
    assert outcome(call, given=tags(TEAM="green", team="green", OTHER="a", other="b")) == "ok"


@pytest.mark.parametrize(
    ("statements", "decision"),
    [
        ((EVERYTHING, deny("*", Condition={"StringEquals": {"aws:ResourceTag/env": "prod"}})), "explicit_deny"),
        ((allow("*", Condition={"StringNotEquals": {"aws:ResourceTag/env": "prod"}}),), "implicit_deny"),
        ((allow("*", Condition={"StringEquals": {"aws:ResourceTag/env": "dev"}}),), "allowed"),
    ],
    ids=["deny prod", "allow all but prod", "allow dev"],
)
def test_case_variant_of_a_resource_tag_does_not_hide_a_denied_value(node, sm, secret, name, statements, decision):
    who = user_with_policy(node, *statements)
    kms = node.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]

    def outcomes_after_tagging(tag: str, value: str) -> set[str]:
        sm.tag_resource(SecretId=name, Tags=tags(**{tag: value}))
        kms.tag_resource(KeyId=key, Tags=[{"TagKey": tag, "TagValue": value}])
        return {outcome(who.sm.get_secret_value, SecretId=name), outcome(who.kms.encrypt, KeyId=key, Plaintext=b"x")}

    assert outcomes_after_tagging("ENV", "dev") == {"ok"}
    assert outcomes_after_tagging("env", "prod") == {"ok" if decision == "allowed" else DENIED}
    assert [explain(node, who, *asked)["decision"] for asked in ((READ, name), ("kms:Encrypt", key))] == [decision] * 2


def test_session_tags_reject_keys_that_differ_only_in_case(node):
    who = user(node, "sts:*")
    trust = policy({"Effect": "Allow", "Action": ["sts:AssumeRole", "sts:TagSession"], "Principal": {"AWS": who.arn}})
    role = node.client(service="iam").create_role(RoleName=new_name("r"), AssumeRolePolicyDocument=trust)["Role"]["Arn"]
    sts = client_with_credentials(node, who.credentials, "sts")
    pair = tags(TEAM="green", team="red")
    with refusal("InvalidParameterValue", containing=["Duplicate tag keys"]):
        sts.assume_role(RoleArn=role, RoleSessionName="session", Tags=pair)
    with refusal("InvalidParameterValue", containing=["Duplicate tag keys"]):
        sts.get_federation_token(Name="session", Tags=pair)


# ---------------------------------------------------------------- the ARN of a new secret


@pytest.mark.parametrize("ending", ["", "-*", "-??????"])
@pytest.mark.parametrize(
    ("effect", "element"),
    [("Allow", "Resource"), ("Allow", "NotResource"), ("Deny", "Resource"), ("Deny", "NotResource")],
)
def test_a_new_secret_is_matched_with_and_without_its_suffix(node, name, effect, element, ending):
    statement = {"Effect": effect, "Action": "secretsmanager:*", element: node.arn(name + ending)}
    who = user_with_policy(node, statement, *([EVERYTHING] if effect == "Deny" else []))
    is_allowed = (effect == "Allow") == (element == "Resource")
    for secret_name, expected in ((name, is_allowed), (name + "x", not is_allowed)):
        answer = explain(node, who, CREATE, secret_name)
        assert (answer["decision"] == "allowed", answer["resource"]) == (expected, node.arn(secret_name))
        assert outcome(who.sm.create_secret, Name=secret_name, Tags=tags(team="blue")) == ("ok" if expected else DENIED)


def test_existing_secret_is_matched_only_with_its_suffix(node, name, value):
    who = user_with_policy(node, allow("secretsmanager:*", Resource=node.arn(name)))
    who.sm.create_secret(Name=name, SecretString=value)
    assert outcome(who.sm.get_secret_value, SecretId=name) == DENIED


def test_repeated_create_does_not_confirm_a_guessed_value_to_a_denied_caller(node, sm, secret, name, value):
    who = user(node, CREATE)

    def answer(guess: str) -> str:
        try:
            return who.sm.create_secret(Name=name, SecretString=guess, ClientRequestToken=secret["VersionId"])["ARN"]
        except ClientError as error:
            return str(error)

    assert answer(value) == secret["ARN"]
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(deny("secretsmanager:*", Principal={"AWS": who.arn})))
    assert answer(value) == answer("wrong") and "ResourceExistsException" in answer(value)


# ---------------------------------------------------------------- function policies


def principals(node: Node, function: str) -> list:
    document = json.loads(node.client(service="lambda").get_policy(FunctionName=function)["Policy"])
    return [statement["Principal"] for statement in document["Statement"]]


def allow_get_function(node: Node, function: str, principal: str) -> None:
    node.client(service="lambda").add_permission(
        FunctionName=function, StatementId=new_name("s"), Action="lambda:GetFunction", Principal=principal
    )


def get_function_outcome(node: Node, credentials: dict, function: str) -> str:
    return outcome(client_with_credentials(node, credentials, "lambda").get_function, FunctionName=function)


def test_function_permission_does_not_pass_to_a_new_user_of_the_same_name(node):
    iam = node.client(service="iam")
    function = register(node)
    first = user(node)
    name = first.arn.split("/")[-1]
    allow_get_function(node, function, first.arn)
    assert (get_function_outcome(node, first.credentials, function), principals(node, function)[1]) == (
        "ok",
        {"AWS": first.arn},
    )

    iam.update_user(UserName=name, NewUserName=name + "x")
    iam.create_user(UserName=name)
    second = iam.create_access_key(UserName=name)["AccessKey"]
    assert (get_function_outcome(node, first.credentials, function), get_function_outcome(node, second, function)) == (
        "ok",
        DENIED,
    )
    assert principals(node, function)[1] == {"AWS": first.arn + "x"}

    unique = iam.get_user(UserName=name + "x")["User"]["UserId"]
    iam.delete_access_key(UserName=name + "x", AccessKeyId=first.credentials["AccessKeyId"])
    iam.delete_user(UserName=name + "x")
    assert (get_function_outcome(node, second, function), principals(node, function)[1]) == (DENIED, {"AWS": unique})
    # A statement for a deleted user does not prevent adding new permissions.
    allow_get_function(node, function, first.arn)
    assert get_function_outcome(node, second, function) == "ok"


def test_function_permission_does_not_pass_to_a_new_role_of_the_same_name(node):
    iam = node.client(service="iam")
    function = register(node)
    who = user(node)
    name = new_name("role")

    def new_role() -> tuple[str, dict]:
        trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": who.arn}})
        arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=trust)["Role"]["Arn"]
        return arn, client_with_credentials(node, who.credentials, "sts").assume_role(
            RoleArn=arn, RoleSessionName="session"
        )["Credentials"]

    arn, session = new_role()
    allow_get_function(node, function, arn)
    assert get_function_outcome(node, session, function) == "ok"
    iam.delete_role(RoleName=name)
    assert get_function_outcome(node, new_role()[1], function) == DENIED


@pytest.mark.parametrize(
    "principal",
    ["arn:aws:iam::123456789012:user/nobody", "arn:aws:iam::999999999999:role/nobody", "AIDAEXAMPLEEXAMPLE222"],
)
def test_add_permission_rejects_a_nonexistent_principal(node, principal):
    with refusal("InvalidParameterValueException", containing=["principal was invalid"]):
        allow_get_function(node, register(node), principal)


def test_function_policy_of_0_8_0_still_works(stored_case):
    case = stored_case("policies")
    node, function = case.nodes[0].start(), case.recorded["function"]
    allow_get_function(node, function, user(node).arn)
    assert get_function_outcome(node, case.recorded["credentials"], function) == "ok"
    assert principals(node, function)[:2] == case.recorded["principals"]


# ---------------------------------------------------------------- function credentials


def test_step_credentials_expire_on_every_node_when_the_step_ends(tmp_path, name):
    cluster = Cluster(tmp_path)
    try:
        nodes = cluster.start().nodes
        function = register(nodes[0], Timeout=300)
        sm = nodes[0].client()
        sm.create_secret(Name=name, SecretString=new_value())
        sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
        turn = Invocation(nodes[0], function)
        clients = [client_with_credentials(node, turn.invocation["Credentials"]) for node in nodes]
        # Wait until LastAccessedDate is stored, because only then are reads served from the cache.
        wait_for(
            lambda: (
                clients[0].get_secret_value(SecretId=name) and "LastAccessedDate" in sm.describe_secret(SecretId=name)
            ),
            30,
            "the access",
        )
        assert {outcome(client.get_secret_value, SecretId=name) for client in clients * 3} == {"ok"}
        turn.perform_step(new_value()).end()
        assert {outcome(client.get_secret_value, SecretId=name) for client in reversed(clients)} == {SESSION_ENDED}
        following = Invocation(nodes[1], function)
        assert {outcome(client.put_secret_value, SecretId=name, SecretString="late") for client in clients} == {
            SESSION_ENDED
        }
        assert {
            outcome(client_with_credentials(node, following.invocation["Credentials"]).get_secret_value, SecretId=name)
            for node in nodes
        } == {"ok"}
    finally:
        cluster.end()


@pytest.mark.parametrize("kind", ["Event", "RequestResponse"])
def test_sessions_that_a_function_opens_end_with_its_invocation(node, kind):
    iam = node.client(service="iam")
    own = make_role(node, "*")
    trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": node.account}})
    other = iam.create_role(RoleName=new_name("r"), AssumeRolePolicyDocument=trust)["Role"]
    iam.put_role_policy(RoleName=other["RoleName"], PolicyName="own", PolicyDocument=policy(EVERYTHING))
    function = register(node, Role=own, Timeout=300)

    def outcomes() -> set[tuple[str, str, str]]:
        clients = [
            [client_with_credentials(node, session, service) for service in ("secretsmanager", "kms", "sts")]
            for session in sessions
        ]
        return {
            (outcome(sm.list_secrets), outcome(kms.list_keys), outcome(sts.get_caller_identity))
            for sm, kms, sts in clients
        }

    with ThreadPoolExecutor(1) as pool:
        invoked = pool.submit(node.client(service="lambda").invoke, FunctionName=function, InvocationType=kind)
        turn = Invocation(node, function)
        sessions = [turn.invocation["Credentials"]]
        for _ in range(2):
            sessions.append(
                client_with_credentials(node, sessions[-1], "sts").assume_role(
                    RoleArn=other["Arn"], RoleSessionName="chained"
                )["Credentials"]
            )
        assert outcomes() == {("ok", "ok", "ok")}
        turn.end()
        assert outcomes() == {(SESSION_ENDED, SESSION_ENDED, "InvalidClientTokenId")}
        invoked.result()


def test_step_cannot_create_a_secret_named_like_the_arn_of_its_secret(node, sm, secret, name):
    function = register(node)
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    assert outcome(Invocation(node, function).client().create_secret, Name=secret["ARN"].split(":")[-1]) == DENIED


@pytest.mark.parametrize("is_denied", [False, True])
def test_error_masking_does_not_confirm_a_guess_of_a_denied_version(node, sm, secret, name, is_denied):
    role = make_role(node)
    if is_denied:
        statement = deny(READ, Condition={"StringEquals": {"secretsmanager:VersionStage": "AWSPREVIOUS"}})
        node.client(service="iam").put_role_policy(
            RoleName=role.split("/")[-1], PolicyName="deny", PolicyDocument=policy(statement)
        )
    function = register(node, Role=role)
    guess = new_name("guess")
    for value in (guess, new_value()):
        sm.put_secret_value(SecretId=name, SecretString=value)
    token = sm.rotate_secret(SecretId=name, RotationLambdaARN=function)["VersionId"]
    Invocation(node, function).end(error=f"is it {guess}")
    assert (guess in wait_for_event(node, name, token, "stepFailed")["Detail"]) == is_denied


# ---------------------------------------------------------------- rotation control operations


@pytest.mark.parametrize(
    ("action", "denied"), [("TestRotation", "RotateSecret"), ("AbandonRotation", "CancelRotateSecret")]
)
def test_explain_reports_the_deny_that_blocks_a_rotation_control(node, secret, name, action, denied):
    assert (
        explain(node, user_with_policy(node, allow("conclave:*")), f"conclave:{action}", secret["ARN"])["decision"]
        == "allowed"
    )
    answer = explain(
        node,
        user_with_policy(node, allow("conclave:*"), deny(f"secretsmanager:{denied}")),
        f"conclave:{action}",
        secret["ARN"],
    )
    assert (answer["decision"], answer["action"]) == ("explicit_deny", f"conclave:{action}") and denied in answer[
        "reason"
    ]
