"""`conclave rotation check` during a failing rotation, and how a function's errors are reported. The tests act as the
runner.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from support.databases import Login, PostgreSQL, running_database
from support.functions import (
    STEPS,
    Invocation,
    call,
    command,
    make_role,
    receive,
    register,
    rotation,
    wait_for_event,
    zip_archive,
)
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.refusals import refusal
from support.runner import running_runner
from support.stages import labels

pytestmark = pytest.mark.about("rotation")


class StalledRotation:
    """A rotation that failed at a given step. Rotation is then disabled, so that no timed retry interferes with the
    test.
    """

    def __init__(self, node: Any, function: str, at: str, *, first: str = "first", new: str = "new") -> None:
        self.node = node
        self.client = node.client()
        self.name = new_name()
        self.function = function
        self.current = self.client.create_secret(Name=self.name, SecretString=first)["VersionId"]
        self.token = self.client.rotate_secret(SecretId=self.name, RotationLambdaARN=function)["VersionId"]
        for _ in STEPS[: STEPS.index(at)]:
            Invocation(node, function).perform_step(new).end()
        Invocation(node, function).end(error="the cause")
        self.client.cancel_rotate_secret(SecretId=self.name)

    def state(self) -> tuple:
        shown = rotation(self.node, self.name)
        return labels(self.client, self.name), shown["State"], shown["VersionId"], shown["Failures"]

    def request_check(self) -> None:
        call(self.node, "TestRotation", SecretId=self.name)

    def resume_rotation(self) -> None:
        self.client.rotate_secret(SecretId=self.name)


@pytest.fixture
def pool() -> Iterator[ThreadPoolExecutor]:
    with ThreadPoolExecutor() as made:
        yield made


@pytest.mark.parametrize("at", STEPS)
def test_check_tests_the_version_that_should_be_valid_and_changes_nothing(
    node: Any, pool: ThreadPoolExecutor, at: str
) -> None:
    stalled = StalledRotation(node, register(node), at)
    before = stalled.state()
    for error in ("no route", None):
        checking = pool.submit(command, node, "rotation", "check", stalled.name)
        turn = Invocation(node, stalled.function)
        version = stalled.current if at in STEPS[:2] else stalled.token
        assert (turn.event["Step"], turn.invocation["IsTest"], turn.event["ClientRequestToken"]) == (
            "testSecret",
            True,
            version,
        )
        turn.end(error)
        done = checking.result()
        assert (done.returncode, done.stdout) == (
            (1, "test failed: Error: no route\n") if error else (0, "test succeeded\n")
        )
        assert stalled.state() == before
        shown = json.loads(command(node, "rotation", "show", stalled.name, "--format", "json").stdout)
        assert shown["last_error"] == f"{at} failed: Error: the cause"


def test_many_checks_do_not_evict_the_rotation_history(node: Any) -> None:
    stalled = StalledRotation(node, register(node), "testSecret")
    for _ in range(18):
        stalled.request_check()
        turn = Invocation(node, stalled.function)
        assert turn.event["ClientRequestToken"] == stalled.token
        turn.end()
    shown = json.loads(command(node, "rotation", "show", stalled.name, "--format", "json").stdout)
    assert shown["last_error"] == "testSecret failed: Error: the cause"


def test_check_and_retry_never_run_concurrently(node: Any) -> None:
    stalled = StalledRotation(node, register(node), "setSecret")
    stalled.resume_rotation()
    stalled.request_check()
    for step in STEPS[:2]:
        turn = Invocation(node, stalled.function)
        assert (turn.event["Step"], turn.invocation["IsTest"]) == (step, False) and not receive(node, stalled.function)
        turn.end(error="again" if step == "setSecret" else None)
    check = Invocation(node, stalled.function)
    call(node, "RetryRotation", SecretId=stalled.name)
    stalled.request_check()
    assert check.invocation["IsTest"] and not receive(node, stalled.function)
    check.end()
    for step in STEPS:
        turn = Invocation(node, stalled.function)
        assert turn.event["Step"] == step
        turn.perform_step("new").end()
    assert stalled.client.get_secret_value(SecretId=stalled.name)["VersionId"] == stalled.token


@LONG
def test_check_survives_a_restart_and_ends_with_its_rotation(own_node: Node) -> None:
    stalled = StalledRotation(own_node, register(own_node), "setSecret")
    stalled.resume_rotation()
    stalled.request_check()
    own_node.kill()
    own_node.start()
    assert rotation(own_node, stalled.name)["Checking"]
    call(own_node, "AbandonRotation", SecretId=stalled.name)
    shown = rotation(own_node, stalled.name)
    assert (
        "Checking" not in shown
        and "has ended meanwhile" in shown["Events"][-1]["Detail"]
        and not receive(own_node, stalled.function)
    )


def test_custom_function_is_checked_only_after_set_secret_succeeded(node: Any) -> None:
    program = register(node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
    done = command(node, "rotation", "check", StalledRotation(node, program, "setSecret").name)
    assert (
        done.returncode != 0 and "setSecret has not succeeded for it yet" in done.stderr and not receive(node, program)
    )
    stalled = StalledRotation(node, program, "testSecret")
    stalled.request_check()
    turn = Invocation(node, program)
    assert turn.event["ClientRequestToken"] == stalled.token
    turn.end()


@LONG
def test_single_user_check_uses_the_password_that_the_database_has(own_node: Node, tmp_path: Path) -> None:
    with running_database(PostgreSQL) as database:
        login = database.new_user()
        new = Login(login.with_changes(password=new_value()))
        function = register(own_node, "conclave.postgresql-single-user")
        early, late = (
            StalledRotation(own_node, function, at, first=json.dumps(login), new=json.dumps(new))
            for at in ("setSecret", "finishSecret")
        )
        with running_runner(own_node, tmp_path, "--trust-file", database.authority.file):
            assert "AWSCURRENT works" in command(own_node, "rotation", "check", early.name).stdout
            database.set_password(new)
            assert "AWSPENDING works" in command(own_node, "rotation", "check", late.name).stdout
        assert b"authentication failed" not in database.log.read_bytes()


def test_denial_explains_the_restrictions_on_rotation_functions(node: Any, sm: Any, secret: dict, name: str) -> None:
    function = register(node, Role=make_role(node, "*"))
    key = node.client(service="kms").create_key()["KeyMetadata"]["Arn"]
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function)
    turn = Invocation(node, function)
    with refusal(
        "AccessDeniedException",
        containing=["because a rotation function may read secrets, and change only the one that it rotates"],
    ):
        turn.client().create_secret(Name=new_name())
    with refusal(
        "AccessDeniedException",
        containing=["because a rotation function may use KMS keys only through Secrets Manager"],
    ):
        turn.client(service="kms").encrypt(KeyId=key, Plaintext=b"x")


# Each case is a secret value, a function's error message, and that message after masking.
MASKING_CASES = [
    ("my_secret", "no secretsmanager:CreateSecret on app_secret", "no secretsmanager:CreateSecret on app_secret"),
    ("my_secret", "no secretsmanager:CreateSecret for my_secret", "no secretsmanager:CreateSecret for ***"),
    ("Password123!", "Password authentication failed", "Password authentication failed"),
    ('{"stage": "dev", "pin": 443}', "no device at 8443 in dev", "no device at *** in ***"),
    ("hunter", "mysql -phunter ended, hunter is wrong", "mysql -*** ended, *** is wrong"),
    ("correct horse", "near 'correct' and correct... and rect hor", "near '***' and ***... and ***"),
    ("postgres://app:sunshine@db/x", "login with sunshine failed", "login with *** failed"),
    ("USER=app\nPASSWORD=sunshine\n", "login with sunshine failed", "login with *** failed"),
    ("k3Jx9Qp2Lm", "bad port k3Jx9Qp", "bad port ***"),
    ("abcdefg'hi'jklmnop", r"SET 'abcdefg\'hi\'jklmnop' or 'abcdefg''hi''jklmnop'", "SET '***' or '***'"),
    ("ab#cd$ef&gh", "redis://app:ab%23cd%24ef%26gh@cache", "redis://app:***@cache"),
    ("größenwahn", "not größenwöhn", "not ***"),
]


def test_errors_mask_secret_values_and_keep_other_words(node: Any, sm: Any) -> None:
    function = register(node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
    shown = []
    for value, error, _ in MASKING_CASES:
        name = sm.create_secret(Name=new_name(), SecretString=value)["Name"]
        version = call(node, "TestRotation", SecretId=name, FunctionName=function)["VersionId"]
        Invocation(node, function).end(error=error)
        shown.append(wait_for_event(node, name, version, "testFailed")["Detail"].removeprefix("Error: "))
    assert shown == [row[2] for row in MASKING_CASES]
