"""Everyday commands that would end a rotation unnoticed. `NeededSecretTests.swift` has every kind of needed secret."""

from __future__ import annotations

import json

import pytest

from support.findings import status
from support.functions import Invocation, call, command, receive, register, rotation
from support.keys import SHORT
from support.marks import LONG
from support.node import new_name, new_value
from support.runner import running_runner
from support.secret_cli import SecretCLI, granted_user
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner", "everyday")


def schedule(sm, name, function):
    """Turns rotation on, without running a step."""
    rules = {"AutomaticallyAfterDays": 30}
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)


def findings(node, name):
    return [found for found in status(node)["findings"] if f":secret:{name}-" in found["subject"]]


def test_administrator_is_kept_by_the_command_and_reported_after_a_raw_deletion(node, sm):
    folder, name = new_name() + "/", new_name()
    keeper = folder + "keeper"
    sm.create_secret(Name=keeper, SecretString=f"postgres://keeper:{new_value()}@db/shop")
    sm.create_secret(Name=name, SecretString=json.dumps({"masterarn": keeper}))
    schedule(sm, name, register(node, "conclave.postgresql-alternating-users"))
    cli = SecretCLI(node.client_environment())
    for options in ([], ["--dry-run"], ["--force"], ["--force", "--accept-data-loss"]):
        refusal = cli.refusal("delete", keeper, *options)
        assert f"for the rotation of {name}." in refusal and "--force" not in refusal
    writer = cli.as_identity(granted_user(node, write=folder))
    for options in ([], ["--dry-run"]):
        refusal = writer.refusal("delete", keeper, *options)
        assert "1 secret that you may not see" in refusal and name not in refusal

    sm.delete_secret(SecretId=keeper)
    [finding] = findings(node, name)
    assert (finding["code"], finding["advice"]) == ("rotation-secret-missing", f"conclave secret restore {keeper}")
    cli("restore", keeper)
    assert not findings(node, name)
    cli("delete", name)
    cli("delete", keeper)


@LONG
def test_owner_is_kept_until_its_follower_is_deleted(node, sm):
    folder, url = new_name() + "/", f"postgres://app:{new_value()}@db/shop"
    owner, follower = (sm.create_secret(Name=folder + key, SecretString=url)["Name"] for key in ("URL", "DIRECT_URL"))
    variables = call(node, "PlanRotation", SecretId=owner)["Function"]["Variables"]
    schedule(sm, owner, register(node, "conclave.postgresql-single-user", variables=variables))
    cli = SecretCLI(node.client_environment())
    assert f"its rotation also rotates {follower}." in cli.refusal("delete", owner)
    cli("delete", follower)
    cli("delete", owner)


def test_only_the_command_turns_a_rotation_on_again_and_a_grant_is_enough(node, sm):
    name = new_name() + "/token"
    sm.create_secret(Name=name)
    schedule(sm, name, register(node, "conclave.generated"))
    cli = SecretCLI(node.client_environment()).as_identity(granted_user(node, write=name))
    cli("delete", name)
    sm.restore_secret(SecretId=name)
    assert not sm.describe_secret(SecretId=name)["RotationEnabled"]
    done = cli.attempt("restore", name)
    assert (done.returncode, done.stderr) == (0, b"") and sm.describe_secret(SecretId=name)["RotationEnabled"]
    sm.cancel_rotate_secret(SecretId=name)
    cli("delete", name)
    cli("restore", name)
    assert not sm.describe_secret(SecretId=name)["RotationEnabled"]


@pytest.mark.parametrize("value", ["postgres://app:secret@db/shop", '{"token": "first"}'])
def test_generated_is_not_set_up_for_a_url_or_an_object(node, sm, name, value):
    sm.create_secret(Name=name, SecretString=value)
    function = register(node, "conclave.generated")
    refusal = SecretCLI(node.client_environment()).refusal("rotate", name, "--function", function)
    assert "would replace with a bare password" in refusal
    assert "RotationEnabled" not in sm.describe_secret(SecretId=name)


@LONG
def test_generated_keeps_a_url_that_was_written_later(make_node):
    own_node = make_node(options=SHORT).start()
    sm, name, url = own_node.client(), new_name(), "postgres://app:secret@db/shop"
    sm.create_secret(Name=name, SecretString="first")
    function, rules = register(own_node, "conclave.generated"), {"ScheduleExpression": "rate(5 seconds)"}
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules)
    sm.put_secret_value(SecretId=name, SecretString=url)
    with running_runner(own_node, own_node.directory, uses_test_python=False):
        wait_for(lambda: rotation(own_node, name).get("Failures"), 40, "the scheduled rotation to fail")
        checked = command(own_node, "rotation", "check", name)
    assert checked.returncode == 1 and "is a URL" in checked.stdout + checked.stderr
    assert "is a URL" in findings(own_node, name)[0]["text"]
    assert sm.get_secret_value(SecretId=name)["SecretString"] == url


@pytest.mark.parametrize("steps_done", [1, 3])
def test_the_node_withholds_a_step_of_generated_that_would_replace_a_url(node, sm, name, steps_done):
    first = sm.create_secret(Name=name, SecretString="first")["VersionId"]
    url = sm.put_secret_value(SecretId=name, SecretString="postgres://app:secret@db/shop", VersionStages=["draft"])
    function = register(node, "conclave.generated")
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    for _ in range(steps_done):
        Invocation(node, function).perform_step("new").end()
    sm.update_secret_version_stage(
        SecretId=name, VersionStage="AWSCURRENT", MoveToVersionId=url["VersionId"], RemoveFromVersionId=first
    )
    # A runner of release 0.13.0 would not look at the value.
    assert not receive(node, function, SupportsFollowers=False)
    assert "is a URL" in rotation(node, name)["Events"][-1]["Detail"]


def test_generated_cannot_end_a_lockout(node, sm, name):
    sm.create_secret(Name=name, SecretString="first")
    function = register(node, "conclave.postgresql-single-user")
    schedule(sm, name, function)
    Invocation(node, function).end(error="refused", report={"FailedStage": "login", "Refusal": "current"})
    cli = SecretCLI(node.client_environment())
    assert "cannot repair" in cli.refusal("rotate", name, "--function", register(node, "conclave.generated"))

    node.client(service="lambda").update_function_configuration(FunctionName=function, Handler="conclave.generated")
    call(node, "TestRotation", SecretId=name)
    assert not receive(node, function)
    assert "cannot repair" in rotation(node, name)["Events"][-1]["Detail"]
    assert [found["code"] for found in findings(node, name)] == ["rotation-lockout"]
    sm.delete_secret(SecretId=name)
