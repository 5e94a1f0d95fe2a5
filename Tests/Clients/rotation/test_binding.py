"""A rotation changes only the login that it is bound to, whatever is written to its secret."""

from __future__ import annotations

import json
import shlex
import socket
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from support.audit import AUDITED, wait_for_records
from support.databases import Database, PostgreSQL, running_database
from support.findings import findings_with_code
from support.functions import STEPS, call, command, policy, raw_call, register, rotation, wait_for_event, zip_archive
from support.marks import LONG
from support.node import Node, new_name, new_token, with_options
from support.runner import running_runner
from support.running import running_node
from support.stopped_rotation import RotatedLogin, url_of
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner")

DIFFERS = "rotation-login-differs"
PARTS = ("engine", "server", "user", "tls", "administrator")


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def idle(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """A node whose tests start their own runners."""
    with running_node(tmp_path_factory.mktemp("idle")) as node:
        yield node


@pytest.fixture(scope="module")
def conclave(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("binding"), options=AUDITED) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


@contextmanager
def untouched_port() -> Iterator[int]:
    """Listens on a port to which nothing may connect."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        yield listener.getsockname()[1]
        listener.setblocking(False)
        with pytest.raises(BlockingIOError):
            listener.accept()


def run(node: Node, *arguments: object) -> str:
    done = command(node, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def follow(node: Node, finding: dict) -> None:
    run(node, *shlex.split(finding["advice"])[1:])


def undo_write(node: Node, finding: dict) -> None:
    """Runs the rollback that a difference names. It is not the advice, since the write may be a real move."""
    assert "rollback" not in finding["advice"]
    run(node, *shlex.split(finding["text"].split("'")[1])[1:])


def store(node: Node, value: str) -> str:
    return node.client().create_secret(Name=new_name("app") + "/DATABASE_URL", SecretString=value)["ARN"]


def value_of(node: Node, secret: str) -> str:
    return node.client().get_secret_value(SecretId=secret)["SecretString"]


def versions(node: Node, secret: str) -> dict:
    listed = node.client().list_secret_version_ids(SecretId=secret, IncludeDeprecated=True)["Versions"]
    return {version["VersionId"]: version.get("VersionStages") for version in listed}


def rotate_raw(node: Node, secret: str, **members: object) -> dict:
    """Rotates as a schedule or Terraform does, without a plan. Returns the event that ends the first attempt."""
    version = node.client().rotate_secret(SecretId=secret, **members)["VersionId"]
    return wait_for_event(node, secret, version, "stepFailed", "succeeded")


def difference(node: Node, secret: str) -> dict:
    return wait_for(lambda: findings_with_code(node, DIFFERS, secret), 40, DIFFERS, every=0.2)[0]


def wait_for_no_difference(node: Node, secret: str) -> None:
    wait_for(lambda: "LoginDiffers" not in rotation(node, secret), 40, "the difference to end", every=0.1)


def binding_of(login: dict, **more: str) -> dict:
    server = f"{login['host']}:{login['port']}"
    named = {"Administrator": login["masterarn"]} if "masterarn" in login else {}
    return {"Engine": "postgres", "Server": server, "User": login["username"], "Tls": "verify", **named, **more}


def bound(node: Node, database: Database, users: str = "single") -> RotatedLogin:
    login = RotatedLogin(node, database, users)
    call(node, "BindLogin", SecretId=login.name, FunctionName=login.function, Login=binding_of(login.first))
    return login


def has_user(database: Database, name: str) -> bool:
    return bool(database.sql(f"SELECT 1 FROM pg_roles WHERE rolname = '{name}'"))


def test_a_writer_cannot_have_the_administrator_clone_her_own_login(conclave, database):
    own = database.new_user()
    secret, keeper = store(conclave, url_of(database.new_user())), store(conclave, url_of(database.administrator))
    run(conclave, "secret", "rotate", secret, "--admin", keeper, "--every", "30d", "--yes")
    working = value_of(conclave, secret)

    conclave.client().put_secret_value(SecretId=secret, SecretString=url_of(own))
    assert rotate_raw(conclave, secret)["Report"] == {"FailedStage": "binding", "DifferingParts": ["user"]}
    finding = difference(conclave, secret)
    assert not has_user(database, own["username"] + "_clone") and own["username"] not in json.dumps(finding)

    undo_write(conclave, finding)
    assert value_of(conclave, secret) == working
    wait_for_no_difference(conclave, secret)


@LONG
def test_a_pasted_url_leaves_the_other_application_its_password(conclave, database):
    production, development = (store(conclave, url_of(database.new_user())) for _ in range(2))
    for secret in (production, development):
        run(conclave, "secret", "rotate", secret, "--every", "30d", "--yes")
    pasted = value_of(conclave, production)
    conclave.client().put_secret_value(SecretId=development, SecretString=pasted)

    finding = difference(conclave, development)
    assert "another user" in command(conclave, "rotation", "check", development).stdout
    assert command(conclave, "secret", "rotate", development, "--yes").returncode == 1
    assert rotate_raw(conclave, development)["Kind"] == "stepFailed"
    assert "another user" in run(conclave, "rotation", "show", development)
    run(conclave, "rotation", "check", production)

    undo_write(conclave, finding)
    run(conclave, "secret", "rotate", development)
    assert value_of(conclave, production) == pasted
    for secret in (production, development):
        run(conclave, "rotation", "check", secret)
    assert not findings_with_code(conclave, DIFFERS, development)


@LONG
@pytest.mark.parametrize("options", [("--tls", "off"), ("--host", "127.0.0.1:{port}")])
def test_an_edited_host_gets_no_password(conclave, database, options):
    login = database.new_user()
    secret = store(conclave, url_of(login.with_changes(host="localhost")))
    run(conclave, "secret", "rotate", secret, *(option.format(**login) for option in options), "--yes")
    with untouched_port() as port:
        moved = value_of(conclave, secret).replace(f":{database.port}/", f":{port}/")
        conclave.client().put_secret_value(SecretId=secret, SecretString=moved)
        assert "another server" in difference(conclave, secret)["text"]
        assert rotate_raw(conclave, secret)["Report"]["DifferingParts"] == ["server"]
        assert command(conclave, "secret", "rotate", secret, "--yes").returncode == 1


def changed(login: RotatedLogin, part: str, port: int) -> dict:
    """Returns the members that change one part of a JSON login."""
    if part == "user":
        other = login.server.new_user()
        return {"username": other["username"], "password": other["password"]}
    if part == "administrator":
        return {"masterarn": store(login.node, json.dumps(login.server.administrator))}
    return {"engine": {"engine": "mysql"}, "server": {"port": float(port)}, "tls": {"ssl": False}}[part]


@LONG
@pytest.mark.parametrize("part", PARTS)
@pytest.mark.parametrize("step", STEPS)
def test_no_step_uses_a_current_value_with_another_login(idle, database, step, part):
    login = bound(idle, database, "alternating" if part == "administrator" or step == "testSecret" else "single")
    login.rotate_until(step)
    with untouched_port() as port:
        foreign = login.first.with_changes(**changed(login, part, port))
        login.client.put_secret_value(SecretId=login.name, SecretString=json.dumps(foreign))
        before = versions(idle, login.name)
        with login.runner():
            event = wait_for_event(idle, login.name, rotation(idle, login.name)["VersionId"], "stepFailed")
            assert event["Report"] == {"FailedStage": "binding", "DifferingParts": [part]}
            failures = [event for event in rotation(idle, login.name)["Events"] if event["Kind"] == "stepFailed"]
            assert failures[0]["Step"] == step and versions(idle, login.name) == before
            assert part != "user" or database.accepts(foreign)

            undo_write(idle, difference(idle, login.arn))
            login.cli("rotate", login.name)
            wait_for(lambda: not login.findings(), 40, "the findings to end")
    current = login.read()
    assert database.accepts(current) and current["password"] != login.first["password"]


@LONG
@pytest.mark.parametrize("part", PARTS)
def test_no_step_uses_a_staged_value_with_another_login(conclave, database, part):
    login = bound(conclave, database, "alternating" if part == "administrator" else "single")
    with untouched_port() as port:
        staged = login.first.with_changes(password=new_token()).with_changes(**changed(login, part, port))
        login.client.put_secret_value(
            SecretId=login.name, SecretString=json.dumps(staged), VersionStages=["AWSPENDING"]
        )
        event = rotate_raw(conclave, login.name)
        assert event["Report"]["FailedStage"] == "pendingBinding" and event["Report"]["DifferingParts"] == [part]
        assert database.accepts(login.first) and DIFFERS not in login.findings()

        follow(conclave, login.wait_for_finding("rotation-failing"))
        login.cli("rotate", login.name)
    assert database.accepts(login.read()) and not login.findings()


@LONG
@pytest.mark.parametrize("step", STEPS)
def test_a_new_plan_finishes_an_unfinished_rotation_with_the_new_login(idle, database, step):
    login, new = bound(idle, database), database.new_user()
    login.rotate_until(step)
    login.client.put_secret_value(SecretId=login.name, SecretString=json.dumps(new))
    with login.runner():
        difference(idle, login.arn)
        login.cli("rotate", login.name, "--user", new["username"], "--yes")
        wait_for(lambda: not login.findings(), 40, "the findings to end")
    assert rotation(idle, login.name)["BoundLogin"] == binding_of(new)
    assert login.read()["username"] == new["username"] and database.accepts(login.read()) and not database.accepts(new)


@LONG
def test_a_value_that_is_written_after_the_plan_is_neither_checked_nor_bound(conclave, database):
    login = RotatedLogin(conclave, database)
    planned = {"FunctionName": login.function, "Login": call(conclave, "PlanRotation", SecretId=login.name)["Binding"]}
    with untouched_port() as port:
        login.write("put", "port", port)
        test = call(conclave, "TestRotation", SecretId=login.name, **planned)["VersionId"]
        assert wait_for_event(conclave, login.name, test, "testFailed")["Report"]["DifferingParts"] == ["server"]
        call(conclave, "BindLogin", SecretId=login.name, **planned)
        assert rotate_raw(conclave, login.name)["Report"]["DifferingParts"] == ["server"]


@LONG
def test_a_raw_rotation_binds_its_first_working_login_and_keeps_it(conclave, database):
    login = RotatedLogin(conclave, database)
    login.write("put", "username", "typo")
    assert rotate_raw(conclave, login.name, RotationLambdaARN=login.function)["Kind"] == "stepFailed"
    assert "Bound" not in rotation(conclave, login.name)
    login.write("put", "username", login.first["username"])
    login.cli("rotate", login.name)
    expected = binding_of(login.first)
    assert rotation(conclave, login.name)["BoundLogin"] == expected
    assert login.first["username"] not in json.dumps(wait_for_records(conclave, "RotationLoginBound"))

    own_function = register(conclave, "own.handler", code=zip_archive({"bootstrap": "#!/bin/sh\nexit 1\n"}))
    secret, later = {"SecretId": login.name}, {"RotateImmediately": False}
    for change in (
        lambda: login.client.cancel_rotate_secret(**secret),
        lambda: login.client.rotate_secret(**secret, **later, RotationRules={"AutomaticallyAfterDays": 9}),
        lambda: login.client.rotate_secret(**secret, **later, RotationLambdaARN=own_function),
        lambda: login.client.rotate_secret(**secret, **later, RotationLambdaARN=login.function),
        lambda: login.client.delete_secret(**secret),
        lambda: login.client.restore_secret(**secret),
    ):
        change()
        assert rotation(conclave, login.name)["Bound"]
    other = database.new_user()
    login.client.put_secret_value(**secret, SecretString=json.dumps(other))
    assert rotate_raw(conclave, login.name)["Report"]["DifferingParts"] == ["user"] and database.accepts(other)


class Caller:
    """A user with exactly these rights, given as pairs of an action and a resource."""

    def __init__(self, node: Node, *rights: tuple[str, str]) -> None:
        iam, name = node.client(service="iam"), new_name("user")
        iam.create_user(UserName=name)
        statements = ({"Effect": "Allow", "Action": action, "Resource": resource} for action, resource in rights)
        iam.put_user_policy(UserName=name, PolicyName="work", PolicyDocument=policy(*statements))
        key = iam.create_access_key(UserName=name)["AccessKey"]
        self.node = node
        self.signer = with_options(
            node.signer, service="conclave", access_key_id=key["AccessKeyId"], secret_access_key=key["SecretAccessKey"]
        )

    def call(self, operation: str, **members: object):
        return self.node.call(None, members, by=self.signer, signed=[("X-Amz-Target", f"Conclave.{operation}")])


@LONG
@pytest.mark.parametrize("operation", ["BindLogin", "TestRotation"])
def test_naming_a_login_needs_the_right_to_rotate_and_to_read_its_administrator(idle, database, operation):
    login = RotatedLogin(idle, database, "alternating")
    keeper = login.client.describe_secret(SecretId=login.first["masterarn"])["ARN"]
    rights = [
        ("secretsmanager:RotateSecret", login.arn),
        ("secretsmanager:GetSecretValue", keeper),
        ("lambda:InvokeFunction", login.function),
        *([("conclave:TestRotation", login.arn)] if operation == "TestRotation" else []),
    ]
    members = {"SecretId": login.name, "FunctionName": login.function, "Login": binding_of(login.first)}
    for lacking in rights:
        answer = Caller(idle, *(right for right in rights if right != lacking)).call(operation, **members)
        assert answer.json["__type"].endswith("AccessDeniedException"), (lacking, answer.body)
    assert "Bound" not in rotation(idle, login.name)
    assert Caller(idle, *rights).call(operation, **members).status == 200
    for wrong in ({"Server": "a b"}, {"Tls": "some"}, {"Engine": "oracle"}, {"User": ""}, {"User": "é" * 2000}):
        assert raw_call(idle, operation, **members | {"Login": binding_of(login.first, **wrong)}).status == 400


@LONG
def test_only_a_reader_of_every_part_of_the_login_sees_the_binding(idle, database):
    login = RotatedLogin(idle, database, shape="password")
    expected = binding_of(login.first, Tls="default")
    call(idle, "BindLogin", SecretId=login.name, FunctionName=login.function, Login=expected)
    folder = login.arn.rpartition("/")[0] + "/*"
    for readable, shown in (("arn:aws:secretsmanager:*:*:secret:none", None), (login.arn, None), (folder, expected)):
        caller = Caller(idle, ("conclave:DescribeRotation", "*"), ("secretsmanager:GetSecretValue", readable))
        seen = caller.call("DescribeRotation", SecretId=login.name).json
        assert seen["Bound"] and seen.get("BoundLogin") == shown
    assert f"user {login.first['username']}" in run(idle, "rotation", "show", login.name)
