"""A switch-over moves rotations and their functions, or names what prevents it."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

from support.functions import STEPS, Invocation, call, make_role, register
from support.marks import LONG
from support.node import Node
from support.operator import conclave
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.standby import secret_value
from support.switch_over import (
    add_rule,
    save_snapshot,
    start_switch_over,
    switch_over,
    switch_over_state,
)
from support.waiting import wait_for

pytestmark = pytest.mark.about("replicas")


def enable_rotation(node: Node, name: str, function: str) -> None:
    rules = {"ScheduleExpression": "rate(30 days)"}
    node.client().rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)


def test_a_running_rotation_finishes_and_the_next_runs_in_the_target(standby: Regions) -> None:
    add_rule(standby, "prod/db", "prod/idle")
    function = register(standby.home, FunctionName="f")
    rules = {"ScheduleExpression": "rate(30 days)"}
    standby.home.client().rotate_secret(SecretId="prod/db", RotationLambdaARN=function, RotationRules=rules)
    for source, target in ((standby.home, standby.away), (standby.away, standby.home)):
        own_function = function.replace(HOME, source.region)
        command = [source.binary, "region", "switch-over", "--to", target.region, "--data-dir", str(source.data)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout and any("the rotation of" in line and "prod/db" in line for line in process.stdout)
            with pytest.raises(ClientError, match=f"switching over to {target.region}"):
                source.client().rotate_secret(SecretId="prod/idle", RotationLambdaARN=own_function)
            for _ in STEPS:
                Invocation(source, "f").perform_step(source.region).end()
            process.communicate()
        assert process.returncode == 0
        assert secret_value(target, "prod/db") == source.region
        described = target.client().describe_secret(SecretId="prod/db")
        assert described["RotationEnabled"] and "NextRotationDate" in described
        assert described["RotationLambdaARN"] == function.replace(HOME, target.region)
        target.client().rotate_secret(SecretId="prod/db")


@LONG
def test_taking_a_switch_over_back_keeps_the_rotation(standby: Regions) -> None:
    home = standby.home
    kms = home.client(service="kms")
    key = kms.create_key()["KeyMetadata"]["Arn"]
    home.client().create_secret(Name="db", KmsKeyId=key, AddReplicaRegions=[{"Region": AWAY}])
    enable_rotation(home, "db", register(home, FunctionName="f"))
    home.client().put_secret_value(SecretId="db", SecretString="0")
    standby.wait_until_delivered(home)
    # The disabled key keeps the target's first delivery from bringing the rotation settings back.
    kms.disable_key(KeyId=key)
    done = switch_over(home, standby.away)
    assert done.returncode == 0, done.stderr
    standby.away.kill()
    kms.enable_key(KeyId=key)
    standby.region_command(home, "promote", "--from", AWAY, "--accept-data-loss")
    assert conclave("rotation", "resume", "--no-wait", "--data-dir", home.data).returncode == 0
    assert home.client().describe_secret(SecretId="db")["RotationEnabled"]


@LONG
def test_failing_rotations_are_named(standby: Regions) -> None:
    home = standby.home
    away = standby.away
    add_rule(standby, "prod/a", "prod/b")
    arns = [
        home.client().rotate_secret(SecretId=f"prod/{name}", RotationLambdaARN=register(home, FunctionName=name))["ARN"]
        for name in "ab"
    ]
    assert f"would first wait for the rotation of {arns[0]}" in switch_over(home, away, "--dry-run").stdout
    with start_switch_over(home, away, "--format", "json") as process:
        wait_for(lambda: switch_over_state(home, away) == "quiescing", ARRIVES_SECONDS, "the switch-over to start")
        Invocation(home, "a").end("no database")
        status = json.loads(process.communicate()[0])
    assert (process.returncode, status["state"], status["failing_rotations"]) == (1, "aborted", arns[:1])

    Invocation(home, "b").end("no database")
    for options in (["--dry-run"], []):
        done = switch_over(home, away, *options)
        assert (done.returncode, done.stdout) == (1, "")
        assert f"failing for {', '.join(arns)};" in done.stderr and "conclave rotation retry" in done.stderr
        done = switch_over(home, away, *options, "--format", "json")
        status = json.loads(done.stdout)
        assert (done.returncode, status["state"], status["failing_rotations"]) == (1, "planned", arns)
        assert status["problem"] in done.stderr
    for arn in arns:
        call(home, "AbandonRotation", SecretId=arn)
    done = switch_over(home, away)
    assert done.returncode == 0, done.stderr


@LONG
@pytest.mark.timeout(600)
def test_every_function_arrives_before_its_rotation_moves(standby: Regions) -> None:
    home = standby.home
    role = make_role(home)
    # More functions than one message lists. Without a rule, they are copied only once the switch-over has begun.
    names = [f"f{number:03}" for number in range(280)]
    for name in names:
        home.client().create_secret(Name=name, AddReplicaRegions=[{"Region": AWAY}])
        enable_rotation(home, name, register(home, FunctionName=name, Role=role))
    with start_switch_over(home, standby.away) as process:
        output = process.communicate()[0]
    assert process.returncode == 0, output
    client = standby.away.client()
    assert [name for name in names if not client.describe_secret(SecretId=name)["RotationEnabled"]] == []


@LONG
def test_an_unusable_function_of_an_ordinary_replica_aborts_the_switch_over(standby: Regions) -> None:
    home = standby.home
    away = standby.away

    def assert_aborted(*texts: str) -> None:
        done = switch_over(home, away)
        assert done.returncode == 1 and "Writes are stopped" not in done.stdout, done.stdout
        assert all(text in done.stderr for text in ("is aborted", "the function f of", *texts)), done.stderr

    role = make_role(home, resources=f"arn:aws:secretsmanager:{HOME}:*")
    home.client().create_secret(Name="db", AddReplicaRegions=[{"Region": AWAY}])
    enable_rotation(home, "db", register(home, FunctionName="f", Role=role))
    standby.wait_until_delivered(home)
    assert "can check only once the switch-over begins: 1." in switch_over(home, away, "--dry-run").stdout
    assert_aborted(f"its role {role} is not allowed", "Allow the role")

    allowed_role = make_role(home)
    home.client(service="lambda").update_function_configuration(FunctionName="f", Role=allowed_role)
    standby.wait_until_delivered(home)
    register(away, FunctionName="f", Role=allowed_role, variables={"AB": "1"})
    assert_aborted("own function differs", "delete-function")

    away.client(service="lambda").delete_function(FunctionName="f")
    done = switch_over(home, away)
    assert done.returncode == 0, done.stderr
    assert away.client().describe_secret(SecretId="db")["RotationEnabled"]


@LONG
def test_a_held_rotation_does_not_move(standby: Regions, tmp_path: Path) -> None:
    home = standby.home
    add_rule(standby, "prod/other")
    home.client().create_secret(Name="prod/db")
    enable_rotation(home, "prod/db", register(home, "conclave.postgresql-single-user", FunctionName="f"))
    home.client().put_secret_value(SecretId="prod/db", SecretString="0")
    standby.wait_until_delivered(home)
    standby.restore(home, save_snapshot(home, tmp_path / "snapshot"))
    standby.region_command(home, "resume", AWAY)
    standby.wait_until_delivered(home)
    assert "is held until its login is verified" in switch_over(home, standby.away).stderr
    # No runner checks the login, so the rotation stays held.
    assert conclave("rotation", "resume", "--no-wait", "--data-dir", home.data).returncode == 0
    assert "is held until its login is verified" in switch_over(home, standby.away).stderr
    home.client().cancel_rotate_secret(SecretId="prod/db")
    done = switch_over(home, standby.away)
    assert done.returncode == 0, done.stderr
