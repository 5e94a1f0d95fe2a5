"""RotateSecret and CancelRotateSecret (behaviour 3.13, 3.14), and `conclave rotation`. The tests act as the runner."""

from __future__ import annotations

import json
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import pytest

from support.functions import (
    STEPS,
    Invocation,
    command,
    make_role,
    policy,
    receive,
    register,
    rotation,
    user_clients,
    wait_for_event,
)
from support.marks import LONG
from support.node import new_name, new_token, new_value
from support.operator import refusal as sentence
from support.refusals import refusal
from support.regions import ARRIVES_SECONDS, AWAY, Regions
from support.stages import labels, versions
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation")

UNFINISHED = "A previous rotation isn't complete. That rotation will be reattempted."


@pytest.fixture
def function(node):
    return register(node)


@pytest.fixture
def token(sm, secret, name, function):
    """Starts a rotation, and returns its token, which is the ID of the pending version."""
    return sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 30})[
        "VersionId"
    ]


def run_steps(node, function, value, steps=STEPS):
    for step in steps:
        turn = Invocation(node, function)
        assert turn.event["Step"] == step
        turn.perform_step(value).end()


def test_rotation_runs_four_steps_and_moves_the_labels(node, sm, secret, name, function, token):
    assert labels(sm, name) == {secret["VersionId"]: {"AWSCURRENT"}, token: {"AWSPENDING"}}
    assert versions(sm, name)[token]["VersionStages"] == ["AWSPENDING"]
    with refusal("ResourceNotFoundException"):
        sm.get_secret_value(SecretId=name, VersionId=token, VersionStage="AWSPENDING")
    assert "LastRotatedDate" not in sm.describe_secret(SecretId=name)

    run_steps(node, function, new_value())
    assert labels(sm, name) == {secret["VersionId"]: {"AWSPREVIOUS"}, token: {"AWSCURRENT", "AWSPENDING"}}
    for shown in (
        sm.describe_secret(SecretId=name),
        *sm.list_secrets(Filters=[{"Key": "name", "Values": [name]}])["SecretList"],
    ):
        assert (shown["RotationEnabled"], shown["RotationLambdaARN"], shown["RotationRules"]) == (
            True,
            function,
            {"AutomaticallyAfterDays": 30},
        )
        last = shown["LastRotatedDate"].astimezone(timezone.utc)
        assert shown["NextRotationDate"] == last.replace(hour=23, minute=59, second=59, microsecond=0) + timedelta(30)

    # Repeating the same request does nothing. A new request rotates with the stored configuration.
    assert sm.rotate_secret(SecretId=name, ClientRequestToken=token)["VersionId"] == token and not receive(
        node, function
    )
    second = sm.rotate_secret(SecretId=name)["VersionId"]
    assert labels(sm, name) == {secret["VersionId"]: {"AWSPREVIOUS"}, token: {"AWSCURRENT"}, second: {"AWSPENDING"}}


def test_failed_step_keeps_the_current_value_and_is_retried(node, sm, secret, name, function, token):
    new = new_value()
    run_steps(node, function, new, STEPS[:1])
    Invocation(node, function).end(error=f"cannot set '{new}'\x1b[2J")
    assert labels(sm, name) == {secret["VersionId"]: {"AWSCURRENT"}, token: {"AWSPENDING"}}
    assert "setSecret failed: Error: cannot set '***' [2J" in command(node, "rotation", "show", name).stdout
    with refusal("InvalidRequestException", UNFINISHED):
        sm.rotate_secret(SecretId=name)
    assert sm.rotate_secret(SecretId=name, ClientRequestToken=token)["VersionId"] == token
    assert command(node, "rotation", "retry", name).returncode == 0
    run_steps(node, function, new)
    shown = json.loads(command(node, "rotation", "show", name, "--format", "json").stdout)
    assert (shown["state"], shown.get("last_error"), sm.get_secret_value(SecretId=name)["VersionId"]) == (
        "idle",
        None,
        token,
    )
    assert name in command(node, "rotation", "list").stdout
    assert "No rotation of this secret is under way" in sentence(command(node, "rotation", "retry", name))


def test_only_one_of_several_concurrent_calls_starts_a_rotation(node, secret, name, function):
    def rotate(_):
        return node.call(
            "RotateSecret", {"SecretId": name, "RotationLambdaARN": function, "ClientRequestToken": new_token()}
        ).status

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(rotate, range(4))) == [200, 400, 400, 400]
        assert sum(len(found) for found in pool.map(lambda _: receive(node, function), range(4))) == 1


def test_repeated_receipt_id_returns_the_same_invocation(node, function, token):
    receipt = new_token()
    assert receive(node, function, receipt=receipt)[0]["Id"] == receive(node, function, receipt=receipt)[0]["Id"]


def test_cancelled_rotation_resumes_with_its_old_token(node, sm, name, function, token):
    new = new_value()
    run_steps(node, function, new, STEPS[:2])
    before = labels(sm, name)
    assert sm.cancel_rotate_secret(SecretId=name)["VersionId"] == token
    shown = sm.describe_secret(SecretId=name)
    assert (shown["RotationEnabled"], shown["RotationLambdaARN"], "NextRotationDate" in shown) == (
        False,
        function,
        False,
    )
    assert labels(sm, name) == before and not receive(node, function)
    assert sm.rotate_secret(SecretId=name)["VersionId"] == token
    run_steps(node, function, new)
    assert sm.get_secret_value(SecretId=name)["SecretString"] == new


@pytest.mark.parametrize("done", [0, 1], ids=["without a value", "with one"])
@pytest.mark.parametrize("way", ["label", "value", "command"])
def test_rotation_is_abandoned_by_label_removal_new_value_or_command(node, sm, name, function, token, way, done):
    run_steps(node, function, new_value(), STEPS[:done])
    if way == "label":
        sm.update_secret_version_stage(SecretId=name, VersionStage="AWSPENDING", RemoveFromVersionId=token)
    elif way == "value":
        sm.put_secret_value(SecretId=name, SecretString=new_value())
    else:
        assert command(node, "rotation", "abandon", name).returncode == 0
    assert token not in labels(sm, name) and not receive(node, function)
    assert rotation(node, name)["Events"][-1]["Kind"] == "abandoned"
    assert sm.rotate_secret(SecretId=name)["VersionId"] != token


def test_deleting_a_secret_disables_rotation(node, sm, name, function, token):
    turn = Invocation(node, function)
    sm.delete_secret(SecretId=name)
    turn.end()
    sm.restore_secret(SecretId=name)
    assert (
        sm.describe_secret(SecretId=name)["RotationEnabled"],
        rotation(node, name)["State"],
        receive(node, function),
    ) == (False, "paused", [])


def test_deferred_rotation_runs_the_test_step_on_a_copy(node, sm, secret, name, value, function):
    rules = {"ScheduleExpression": "cron(0 16 ? * SAT *)", "Duration": "3h"}
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    turn = Invocation(node, function)
    copy = sm.get_secret_value(SecretId=name, VersionId=turn.event["ClientRequestToken"], VersionStage="AWSPENDING")
    assert (turn.event["Step"], turn.invocation["IsTest"], copy["SecretString"]) == ("testSecret", True, value)
    turn.end()
    shown = sm.describe_secret(SecretId=name)
    assert list(versions(sm, name, IncludeDeprecated=True)) == [secret["VersionId"]] and "LastRotatedDate" not in shown
    assert shown["RotationRules"] == {**rules, "AutomaticallyAfterDays": 7}
    due = shown["NextRotationDate"].astimezone(timezone.utc)
    assert f"{due:%a %H:%M:%S}" == "Sat 18:59:59" and timedelta() < due - datetime.now(timezone.utc) < timedelta(8)


@pytest.mark.parametrize("expression", ["rate(3 hours)", "rate(30 seconds)", "cron(5 1 * * ? *)", "daily"])
def test_invalid_schedule_changes_nothing(sm, secret, name, function, expression):
    with refusal("InvalidParameterException", containing=["Invalid rotation schedule."]):
        sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"ScheduleExpression": expression})
    assert "RotationEnabled" not in sm.describe_secret(SecretId=name)


@LONG
def test_replica_follows_rotations_but_cannot_rotate_itself(tmp_path, name, value):
    regions = Regions(tmp_path)
    try:
        home = regions.home.client()
        away = regions.away.client()
        function = register(regions.home)
        home.create_secret(Name=name, SecretString="old", AddReplicaRegions=[{"Region": AWAY}])
        regions.wait_for_status(name, "InSync")
        home.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules={"AutomaticallyAfterDays": 1})
        run_steps(regions.home, function, value)
        wait_for(
            lambda: away.get_secret_value(SecretId=name)["SecretString"] == value, ARRIVES_SECONDS, "the new value"
        )
        primary = home.describe_secret(SecretId=name)
        replica = away.describe_secret(SecretId=name)
        assert all(
            primary[member] == replica[member] for member in ("RotationEnabled", "RotationRules", "LastRotatedDate")
        )
        assert "NextTryDate" not in rotation(regions.away, name)
        for change in (away.rotate_secret, away.cancel_rotate_secret):
            with refusal("InvalidParameterException", containing=["not permitted on a replica"]):
                change(SecretId=name)
        away.stop_replication_to_replica(SecretId=name)
        assert rotation(regions.away, name)["State"] == "off"
    finally:
        regions.end()


# ---------------------------------------------------------------- permissions


def test_step_can_write_only_the_secret_that_it_rotates(node, sm, secret, name):
    function = register(node, Role=make_role(node, "*"))
    other = sm.create_secret(Name=new_name(), SecretString="other")["ARN"]
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    turn = Invocation(node, function)
    assert turn.client().get_secret_value(SecretId=other)["SecretString"] == "other"
    with refusal("AccessDeniedException"):
        turn.client().put_secret_value(SecretId=other, SecretString="x")
    with refusal("AccessDenied", status=403):
        turn.client(service="iam").create_user(UserName="mine")


def test_rotation_token_is_valid_for_one_version_during_its_step(node, sm, name, function, token):
    turn = Invocation(node, function)
    put = {"SecretId": name, "ClientRequestToken": token, "SecretString": "x", "VersionStages": ["AWSPENDING"]}
    put["RotationToken"] = turn.event["RotationToken"]
    for wrong in (
        {"SecretId": sm.create_secret(Name=new_name())["ARN"]},
        {"ClientRequestToken": new_token()},
        {"RotationToken": new_token()},
    ):
        with refusal("InvalidRequestException", containing=["RotationToken"]):
            sm.put_secret_value(**{**put, **wrong})
    sm.put_secret_value(**put)
    turn.end()
    with refusal("InvalidRequestException", containing=["RotationToken"]):
        sm.put_secret_value(**put)


def test_caller_needs_invoke_permission_even_for_the_stored_function(node, name, token):
    with refusal("AccessDeniedException", containing=["lambda:InvokeFunction"]):
        user_clients(node, "secretsmanager:*")().rotate_secret(SecretId=name, ClientRequestToken=token)
    user_clients(node, "secretsmanager:RotateSecret", "lambda:InvokeFunction")().rotate_secret(
        SecretId=name, ClientRequestToken=token
    )


def test_function_policy_is_checked_at_each_step(node, sm, name, function, token):
    functions = node.client(service="lambda")
    other = sm.create_secret(Name=new_name())["ARN"]
    functions.remove_permission(FunctionName=function, StatementId="for-rotation")
    functions.add_permission(
        FunctionName=function,
        StatementId="one",
        Action="lambda:*",
        Principal="secretsmanager.amazonaws.com",
        SourceArn=other,
    )
    assert not receive(node, function)
    assert "cannot invoke" in wait_for_event(node, name, token, "stepFailed")["Detail"]
    with refusal("AccessDeniedException", containing=["Secrets Manager cannot invoke"]):
        sm.rotate_secret(SecretId=name, ClientRequestToken=token)
    sm.rotate_secret(SecretId=other, RotationLambdaARN=function)


def test_function_without_read_permission_cannot_probe_the_value_through_errors(node, sm, secret, name, value):
    function = register(node, Role=make_role(node, "secretsmanager:DescribeSecret"))
    token = sm.rotate_secret(SecretId=name, RotationLambdaARN=function)["VersionId"]
    Invocation(node, function).end(error=f"guess {value}")
    detail = wait_for_event(node, name, token, "stepFailed")["Detail"]
    assert "secretsmanager:GetSecretValue" in detail and "guess" not in detail


def test_policy_change_applies_to_a_running_step(node, sm, name, function, token):
    turn = Invocation(node, function)
    denial = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:PutSecretValue", "Resource": "*"}
    sm.put_resource_policy(SecretId=name, ResourcePolicy=policy(denial))
    with refusal("AccessDeniedException"):
        turn.perform_step(new_value())


def test_role_can_be_limited_to_the_secrets_that_its_function_rotates(node, sm, secret, name):
    role = make_role(node)
    function = register(node, Role=role)
    condition = {"StringEquals": {"secretsmanager:resource/AllowRotationLambdaArn": function}}
    document = policy({"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "*", "Condition": condition})
    node.client(service="iam").put_role_policy(RoleName=role.split("/")[-1], PolicyName="work", PolicyDocument=document)
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    turn = Invocation(node, function).perform_step(new_value())
    with refusal("AccessDeniedException"):
        turn.client().describe_secret(SecretId=sm.create_secret(Name=new_name())["ARN"])


def test_check_reports_missing_permissions_and_changes_nothing(node, sm, secret, name, function):
    reader = register(node, Role=make_role(node, ["secretsmanager:Describe*", "secretsmanager:Get*"]))
    assert "secretsmanager:PutSecretValue" in sentence(command(node, "rotation", "check", name, "--function", reader))
    for error, outcome in (("no route", (1, "test failed: Error: no route\n")), (None, (0, "test succeeded\n"))):
        with ThreadPoolExecutor(1) as pool:
            check = pool.submit(command, node, "rotation", "check", name, "--function", function.split(":")[-1])
            Invocation(node, function).end(error)
        assert (check.result().returncode, check.result().stdout) == outcome
    assert "RotationEnabled" not in sm.describe_secret(SecretId=name) and labels(sm, name) == {
        secret["VersionId"]: {"AWSCURRENT"}
    }
