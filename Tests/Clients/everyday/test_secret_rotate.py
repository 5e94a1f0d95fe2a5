"""`conclave secret rotate`. The tests act as the runner; test_database_rotation.py has real databases."""

from __future__ import annotations

import json
import signal
import subprocess
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest

from support.audit import records, wait_for_records
from support.functions import Invocation, call, command, receive, register, rotation, wait_for_event, zip_archive
from support.keys import user
from support.marks import LONG
from support.node import executable, new_value
from support.relay import relay
from support.secret_cli import current_value, make_folder

pytestmark = pytest.mark.about("everyday", "rotation")

TO_ROTATE = ["secretsmanager:DescribeSecret", "secretsmanager:RotateSecret", "lambda:InvokeFunction"]
TO_CHECK = ["conclave:TestRotation", "conclave:DescribeRotation"]
TO_REGISTER = [
    "secretsmanager:GetSecretValue",
    *(f"lambda:{action}" for action in ("GetFunctionConfiguration", "CreateFunction", "AddPermission")),
    *(f"iam:{action}" for action in ("CreateRole", "GetRole", "UpdateAssumeRolePolicy", "PutRolePolicy", "PassRole")),
]


@contextmanager
def started(cli, *words):
    streams = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    with subprocess.Popen([executable(), *words], env=cli.environment, **streams) as process:
        try:
            yield process
        finally:
            process.kill()


def finish(process):
    output, error = process.communicate(timeout=90)
    return process.returncode, output + error


def run_steps(node, function, count=4):
    for _ in range(count):
        Invocation(node, function).perform_step("new").end()


def json_login(user="app", **members):
    return {"host": "db.invalid", "username": user, "password": new_value(), **members}


@pytest.mark.parametrize(
    "login, kind",
    [
        ({"engine": "postgres"}, "postgresql-single-user"),
        pytest.param({"engine": "mariadb", "masterarn": "keeper"}, "mysql-alternating-users", marks=LONG),
        pytest.param({"engine": "redis"}, "valkey", marks=LONG),
    ],
)
def test_a_login_gets_its_function_with_the_documented_rights(node, cli, sm, login, kind):
    folder = make_folder(sm, {"keeper": json_login("keeper", engine=login["engine"])})
    name = folder + "app.db"
    sm.create_secret(Name=name, SecretString=json.dumps(json_login(**login)).replace("keeper", folder + "keeper"))
    function = call(node, "PlanRotation", SecretId=name)["Function"]["Name"]
    receive(node, function)

    def refusal(*rights):
        return cli.as_identity(user(node, *rights)).refusal("rotate", name, "--yes")

    assert "add --yes" in cli.refusal("rotate", name)
    assert "iam:CreateRole" in refusal(*TO_ROTATE, *TO_CHECK, TO_REGISTER[0])
    # Without the right to delete it, each of these leaves the function behind, as an interruption would.
    assert "conclave:TestRotation" in refusal(*TO_ROTATE, *TO_REGISTER)
    assert "RotateSecret" in refusal(TO_ROTATE[0], TO_ROTATE[2], *TO_CHECK, *TO_REGISTER)
    operator = cli.as_identity(user(node, *TO_ROTATE, *TO_CHECK, *TO_REGISTER))
    with started(operator, "secret", "rotate", name, "--every", "30d", "--yes") as process:
        Invocation(node, function).end()
        run_steps(node, function)
        status, output = finish(process)
    assert status == 0 and f"Rotated {name}" in output and "next rotation" in output
    assert (f"managed by {folder}keeper" in output) == ("masterarn" in login)
    configuration = node.client(service="lambda").get_function_configuration(FunctionName=function)
    assert configuration["Handler"] == f"conclave.{kind}"
    assert rotation(node, name)["BoundLogin"]["User"] == "app"
    assert current_value(sm, name) == "new"
    assert sm.describe_secret(SecretId=name)["RotationRules"] == {"AutomaticallyAfterDays": 30}


@LONG
def test_nothing_is_registered_for_input_that_cannot_work(node, cli, sm):
    wide = json_login(engine="mysql", masterarn="*")
    folder = make_folder(sm, {"token": "x", "wide": wide, "gone": {"engine": "mysql"}})
    sm.delete_secret(SecretId=folder + "gone")
    generated = register(node)
    before = command(node, "function", "list").stdout
    assert "--kind generated" in cli.refusal("rotate", folder + "token")
    assert "administrator's secret does not exist" in cli.refusal("rotate", folder + "wide", "--yes")
    assert "secret restore" in cli.refusal("rotate", folder + "gone")
    plain = ("rotate", folder + "token", "--function", generated, "--tls", "off")
    assert "built-in database function" in cli.refusal(*plain, status=64)
    mistyped = ("rotate", folder + "token", "--function", "mistyped")
    assert "there is no function 'arn:aws:lambda:" in cli.refusal(*mistyped)
    unchecked = cli.as_identity(user(node, *TO_ROTATE)).attempt(*mistyped)
    assert unchecked.returncode == 1 and b"may not exist" in unchecked.stderr and b"cannot invoke" in unchecked.stderr
    for schedule in ("30", "1h", "0d", "d", ""):
        assert "from 4h to 1000d" in cli.refusal("rotate", folder + "token", "--every", schedule)
    assert command(node, "function", "list").stdout == before


@pytest.mark.parametrize("retry", [("secret", "rotate"), pytest.param(("rotation", "retry", "--wait"), marks=LONG)])
def test_a_failure_has_its_cause_and_a_retry_finishes_the_same_rotation(node, cli, sm, secret, retry):
    name, function = secret["Name"], register(node)
    with started(cli, "secret", "rotate", name, "--function", function.rpartition(":")[2], "--every", "6h") as process:
        run_steps(node, function, count=1)
        Invocation(node, function).end(error="The database is down")
        status, output = finish(process)
    assert status == 1 and "setSecret failed: Error: The database is down" in output
    version = rotation(node, name)["VersionId"]
    with started(cli, *retry, name, "--format", "json") as process:
        # The cluster also retries by itself, so wait for the command's own request.
        if "retry" in retry:
            wait_for_records(node, "RetryRotation", "--secret", name)
        else:
            assert "under way already" in process.stderr.readline()
        run_steps(node, function)
        status, output = finish(process)
    assert status == 0 and version in output
    assert sm.get_secret_value(SecretId=name)["VersionId"] == version
    assert sm.describe_secret(SecretId=name)["RotationRules"]["ScheduleExpression"] == "rate(6 hours)"


@pytest.mark.parametrize("is_repaired", [True, pytest.param(False, marks=LONG)])
@pytest.mark.parametrize("is_rerun", [False, pytest.param(True, marks=LONG)])
def test_a_new_function_is_not_blamed_for_a_step_that_the_earlier_one_had_begun(
    node, cli, sm, secret, is_repaired, is_rerun
):
    name, earlier, function = secret["Name"], register(node), register(node)
    version = sm.rotate_secret(SecretId=name, RotationLambdaARN=earlier)["VersionId"]
    step = Invocation(node, earlier)
    if is_rerun:
        sm.rotate_secret(SecretId=name, RotationLambdaARN=function, ClientRequestToken=version)
    with started(cli, "secret", "rotate", name, *(() if is_rerun else ("--function", function))) as process:
        assert "under way already" in process.stderr.readline()
        assert earlier in process.stderr.readline()
        step.end(error="The earlier function is broken")
        assert "with the new function" in process.stderr.readline()
        if is_repaired:
            run_steps(node, function)
        else:
            Invocation(node, function).end(error="The database is down")
        status, output = finish(process)
    assert (status == 0) == is_repaired and ("The database is down" in output) != is_repaired
    assert "is broken" not in output


@LONG
def test_a_new_function_is_not_blamed_for_a_retry_that_begins_just_before_the_request(node, cli, sm, secret):
    name, earlier, function = secret["Name"], register(node), register(node)
    version = sm.rotate_secret(SecretId=name, RotationLambdaARN=earlier)["VersionId"]
    Invocation(node, earlier).end(error="The earlier function is broken")
    sm.cancel_rotate_secret(SecretId=name)
    steps = []

    def retry_once_the_command_has_seen_the_state(_):
        if not steps and records(node, "--action", "DescribeRotation", "--secret", name):
            sm.rotate_secret(SecretId=name, RotationLambdaARN=earlier, ClientRequestToken=version)
            steps.append(Invocation(node, earlier))

    endpoint = urlsplit(cli.environment["AWS_ENDPOINT_URL"])
    with relay(endpoint.port, drops=retry_once_the_command_has_seen_the_state) as port:
        relayed = cli.with_variables(AWS_ENDPOINT_URL=f"{endpoint.scheme}://{endpoint.hostname}:{port}")
        with started(relayed, "secret", "rotate", name, "--function", function) as process:
            assert "under way already" in process.stderr.readline()
            steps[0].end(error="The earlier function is broken")
            assert "with the new function" in process.stderr.readline()
            run_steps(node, function)
            status, output = finish(process)
    assert status == 0 and "is broken" not in output


@LONG
def test_the_retry_keeps_a_function_that_was_set_meanwhile(node, cli, sm, secret):
    name, earlier, replaced, function = secret["Name"], register(node), register(node), register(node)
    version = sm.rotate_secret(SecretId=name, RotationLambdaARN=earlier)["VersionId"]
    step = Invocation(node, earlier)
    with started(cli, "secret", "rotate", name, "--function", replaced) as process:
        assert "under way already" in process.stderr.readline()
        sm.rotate_secret(SecretId=name, RotationLambdaARN=function, ClientRequestToken=version)
        step.end(error="The earlier function is broken")
        run_steps(node, function)
        assert finish(process)[0] == 0
    assert sm.describe_secret(SecretId=name)["RotationLambdaARN"] == function


def test_a_new_function_is_blamed_for_its_own_failure(node, cli, sm, secret):
    name, earlier, function = secret["Name"], register(node), register(node)
    sm.rotate_secret(SecretId=name, RotationLambdaARN=earlier)
    Invocation(node, earlier).end(error="The earlier function is broken")
    sm.cancel_rotate_secret(SecretId=name)
    with started(cli, "secret", "rotate", name, "--function", function) as process:
        Invocation(node, function).end(error="The database is down")
        status, output = finish(process)
    assert status == 1 and "The database is down" in output and "earlier function" not in output


@LONG
def test_the_rotation_outlasts_a_missing_runner_a_timeout_and_ctrl_c(node, cli, secret):
    name, function = secret["Name"], register(node)
    assert "no runner" in cli.refusal("rotate", name, "--function", function, "--timeout-seconds", 1)
    version = rotation(node, name)["VersionId"]
    step = Invocation(node, function)
    assert "no result after 1 s; the rotation continues" in cli.refusal("rotate", name, "--timeout-seconds", 1)
    with started(cli, "secret", "rotate", name) as process:
        assert "under way already" in process.stderr.readline()
        process.send_signal(signal.SIGINT)
        status, output = finish(process)
    assert status == -signal.SIGINT and "the rotation continues" in output
    step.perform_step("new").end()
    run_steps(node, function, count=3)
    wait_for_event(node, name, version, "succeeded")


def test_rotate_reports_that_a_write_has_abandoned_it(node, cli, sm, name):
    sm.create_secret(Name=name, SecretString="{}")
    function = register(node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
    assert cli.attempt("set", f"{name}#a", typed=b"1").stderr == b""
    with started(cli, "secret", "rotate", name, "--function", function) as process:
        run_steps(node, function, count=1)
        # The command gives up on a step that no runner claims within 20 s, which the writes can take on a busy machine.
        Invocation(node, function)
        for done in (
            cli.attempt("set", f"{name}#a", typed=b"2"),
            cli.with_variables(EDITOR="sed -i s/2/3/").attempt("edit", name),
            cli.attempt("set", name, "--generate", "--force"),
        ):
            assert (done.returncode, done.stderr) == (0, b"")
        status, output = finish(process)
    assert status == 1 and "was abandoned" in output
