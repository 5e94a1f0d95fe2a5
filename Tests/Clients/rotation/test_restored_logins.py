"""`conclave rotation resume` checks each rotated login of a restored cluster. Most tests act as the runner."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support import standby_rotation
from support.copies import OldSnapshot, command_output, run
from support.databases import Login, MariaDB, PostgreSQL, running_database
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.functions import (
    STEPS,
    Invocation,
    call,
    command,
    receive,
    register,
    rotation,
    wait_for_event,
    zip_archive,
)
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.runner import running_runner
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "backups")

DATABASE = "conclave.postgresql-single-user"
WRONG_PASSWORD = "Login failed: AWSCURRENT at db:5432: password authentication failed"
REFUSED = "rotation-login-refused"
UNCHECKED = "rotation-login-unchecked"


@pytest.fixture
def save(tmp_path: Path) -> Iterator[Callable[[Node], OldSnapshot]]:
    snapshots: list[OldSnapshot] = []

    def make(node: Node) -> OldSnapshot:
        snapshots.append(OldSnapshot(node, tmp_path / "saved"))
        return snapshots[-1]

    yield make
    for snapshot in snapshots:
        snapshot.end()


def rotated_secret(node: Node, function: str, schedule: str = "rate(30 days)") -> str:
    """Creates a secret with an idle rotation, and returns its ARN."""
    client = node.client()
    arn = client.create_secret(Name=new_name())["ARN"]
    client.rotate_secret(
        SecretId=arn,
        RotationLambdaARN=function,
        RotationRules={"ScheduleExpression": schedule},
        RotateImmediately=False,
    )
    client.put_secret_value(SecretId=arn, SecretString=new_value())
    return arn


def resume(node: Node, *options: str) -> dict[str, str]:
    """Returns the status of each login that is not known to work, by ARN."""
    output = standby_rotation.resume(node, *options)
    assert output["done"]
    return {problem["arn"]: problem["status"] for problem in output.get("login_problems", [])}


def answer_check(node: Node, function: str, error: str | None = None) -> str:
    """Completes the function's next invocation, which must be a test. Returns the secret's ARN."""
    check = Invocation(node, function)
    assert check.invocation["IsTest"]
    check.end(error)
    return check.event["SecretId"]


def test_refused_login_is_a_finding_until_a_new_value_passes_or_rotation_is_cancelled(own_node: Node, save) -> None:
    function = register(own_node, DATABASE)
    good, replaced, cancelled = (rotated_secret(own_node, function) for _ in range(3))
    custom = rotated_secret(own_node, register(own_node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"})))
    rotated_secret(own_node, register(own_node))
    copy = save(own_node).restore(*WATCHED).start()

    assert resume(copy, "--no-wait") == dict.fromkeys([good, replaced, cancelled, custom], "unchecked")
    for _ in range(3):
        check = Invocation(copy, function)
        check.end(None if check.event["SecretId"] == good else WRONG_PASSWORD)
    assert WRONG_PASSWORD in wait_for_finding(copy, REFUSED, replaced)["text"]
    wait_for(
        lambda: [finding["subject"] for finding in findings_with_code(copy, UNCHECKED)] == [custom],
        30,
        "only the custom function's login to be unchecked",
        every=0.25,
    )
    assert "Login" not in rotation(copy, good) and "NextTryDate" not in rotation(copy, replaced)

    client = copy.client()
    client.cancel_rotate_secret(SecretId=cancelled)
    # A check of a value that has been replaced meanwhile proves nothing.
    client.put_secret_value(SecretId=replaced, SecretString=new_value())
    outdated = Invocation(copy, function)
    client.put_secret_value(SecretId=replaced, SecretString=new_value())
    outdated.end()
    assert rotation(copy, replaced)["Login"] == "refused"
    assert answer_check(copy, function) == replaced
    wait_for_no_finding(copy, REFUSED)


@LONG
def test_due_rotation_waits_until_its_login_works(make_node, save) -> None:
    original = make_node(options=["--short-schedules", "true"]).start()
    function = register(original, DATABASE)
    other_function = register(original, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
    arn = rotated_secret(original, function, "rate(10 seconds)")
    copy = save(original).restore("--short-schedules", "true").start()
    due = rotation(copy, arn)["NextTryDate"]
    wait_for(lambda: time.time() > due, 30, "the rotation to be due")

    resume(copy, "--no-wait")
    answer_check(copy, function, "Network failed: no route")
    shown = rotation(copy, arn)
    assert shown["Login"] == "unchecked" and shown["NextTryDate"] == pytest.approx(time.time() + 300, abs=30)
    resume(copy, "--no-wait")
    answer_check(copy, function, WRONG_PASSWORD)
    call(copy, "TestRotation", SecretId=arn, FunctionName=other_function)
    answer_check(copy, other_function)
    copy.stop()
    copy.start(same_port=True)
    assert wait_for(lambda: findings_with_code(copy, REFUSED, arn), 30, "the finding", every=0.5)
    assert not receive(copy, function, wait=2)
    assert "idle, login refused" in command(copy, "rotation", "list").stdout

    call(copy, "TestRotation", SecretId=arn)
    answer_check(copy, function)
    assert Invocation(copy, function).event["Step"] == "createSecret"


@LONG
def test_rotation_in_the_snapshot_is_checked_after_its_attempt_and_not_retried(own_node: Node, save) -> None:
    function = register(own_node, DATABASE)
    arn = rotated_secret(own_node, function)
    own_node.client().rotate_secret(SecretId=arn)
    Invocation(own_node, function).perform_step("new").end()
    copy = save(own_node).restore().start()

    resume(copy, "--no-wait")
    Invocation(copy, function).end(WRONG_PASSWORD)
    answer_check(copy, function, WRONG_PASSWORD)
    assert not receive(copy, function, wait=2) and "NextTryDate" not in rotation(copy, arn)

    call(copy, "RetryRotation", SecretId=arn)
    for _ in STEPS:
        Invocation(copy, function).perform_step("new").end()
    assert "Login" not in rotation(copy, arn)


@LONG
def test_without_a_runner_every_login_is_reported_as_unchecked(own_node: Node, save) -> None:
    function = register(own_node, DATABASE)
    arns = [rotated_secret(own_node, function) for _ in range(250)]
    copy = save(own_node).restore(*WATCHED).start()

    done = run(copy, "rotation", "resume")
    assert done.returncode == 1 and "Error: not every login" in done.stderr
    assert "Logins to check: 250. Refused: 0. Unchecked: 250." in done.stdout
    wait_for_finding(copy, "rotation-no-runner")
    assert sum(finding.get("count", 1) for finding in findings_with_code(copy, UNCHECKED)) == 250
    done = run(copy, "rotation", "resume", "--no-wait")
    assert done.returncode == 0 and "Warning: not every login" in done.stderr

    assert sorted(answer_check(copy, function) for _ in arns) == sorted(arns)
    assert not receive(copy, function)
    assert command_output(copy, "rotation", "resume", "--format", "json") == '{"done":true}\n'


@LONG
@pytest.mark.parametrize("server", [PostgreSQL, MariaDB])
def test_password_rotated_after_the_snapshot_is_found_and_repaired(
    own_node: Node, save, tmp_path: Path, server
) -> None:
    def current(node: Node, arn: str) -> Login:
        return Login(json.loads(node.client().get_secret_value(SecretId=arn)["SecretString"]))

    def rotate(node: Node, arn: str) -> None:
        version = node.client().rotate_secret(SecretId=arn, RotationLambdaARN=function)["VersionId"]
        wait_for_event(node, arn, version, "succeeded")

    with running_database(server) as database:
        trust = ("--trust-file", database.authority.file)
        function = register(own_node, f"conclave.{database.kind}-single-user")
        kept, lost = (
            own_node.client().create_secret(Name=name, SecretString=json.dumps(database.new_user()))["ARN"]
            for name in ("blog/db", "shop/db")
        )
        with running_runner(own_node, tmp_path / "original", *trust):
            rotate(own_node, kept)
            rotate(own_node, lost)
            snapshot = save(own_node)
            rotate(own_node, lost)
        own_node.stop()
        if server is MariaDB:
            database.sql("SET GLOBAL lc_messages = 'de_DE'")

        copy = snapshot.restore(*WATCHED).start()
        with running_runner(copy, tmp_path / "restored", *trust):
            assert resume(copy) == {lost: "refused"}
            if server is PostgreSQL:
                assert database.log.read_bytes().count(b"authentication failed") == 1
            done = run(copy, "rotation", "resume")
            assert done.returncode == 1 and "Refused: 1." in done.stdout and lost in done.stdout
            finding = wait_for_finding(copy, REFUSED, lost)
            assert current(copy, lost)["password"] not in json.dumps(finding) + done.stdout + copy.log.read_text()

            database.set_password(current(copy, lost))
            assert command(copy, *finding["advice"].split(": conclave ")[1].split()).returncode == 0
            wait_for_no_finding(copy, REFUSED)
            rotate(copy, lost)
            assert database.accepts(current(copy, lost))
