"""A node with sign-in and a runner, and secrets that it can rotate, for the tests of what a person still knows."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any

import pytest

from support.audit import AUDITED
from support.databases import Database, Login, PostgreSQL, running_database
from support.functions import command, policy, wait_for_event
from support.grants import Person
from support.keys import SHORT
from support.node import ACCOUNT, Node, new_name
from support.runner import running_runner
from support.sign_in import ScriptedProvider, enable


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        yield made


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Node]:
    node = Node(tmp_path_factory.mktemp("exposure"), options=(*AUDITED, *SHORT))
    try:
        node.init()
        enable(node.start(), provider)
        with running_runner(node, node.directory):
            yield node
    finally:
        node.end()


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    """PostgreSQL without TLS, since the shared runner does not trust its CA."""
    with running_database(PostgreSQL) as started:
        started.stop()
        started.start(tls=False)
        yield started


def enable_rotation(node: Node, secret: str, kind: str = "generated", *options: str) -> None:
    """Gives the secret a function and a yearly schedule, without changing its value."""
    made = command(node, "function", "create", new_name("f"), "--kind", kind, "--secret", secret, *options)
    assert made.returncode == 0, made.stderr
    test = node.client().rotate_secret(
        SecretId=secret,
        RotationLambdaARN=made.stdout.strip(),
        RotationRules={"AutomaticallyAfterDays": 365},
        RotateImmediately=False,
    )
    result = wait_for_event(node, secret, test["VersionId"], "testSucceeded", "testFailed")
    assert result["Kind"] == "testSucceeded", result


def store_login(node: Node, database: Database, secret: str, users: str) -> Login:
    """Stores the login of a new database user, and sets up its rotation. `users` is the end of the function's kind."""
    client = node.client()
    admin = client.create_secret(
        Name=new_name(), SecretString=json.dumps(database.administrator.with_changes(ssl=False))
    )
    is_alternating = users == "alternating-users"
    login = database.new_user().with_changes(ssl=False, masterarn=admin["ARN"] if is_alternating else None)
    client.create_secret(Name=secret, SecretString=json.dumps(login))
    enable_rotation(node, secret, f"postgresql-{users}", *(["--read-secret", admin["Name"]] if is_alternating else []))
    return login


def derived_session(node: Node, person: Person) -> dict:
    """Has the person assume a new role that may use all secrets, and returns the session's credentials."""
    iam = node.client(service="iam")
    actions = ["sts:AssumeRole", "sts:SetSourceIdentity"]
    trust = policy({"Effect": "Allow", "Principal": {"AWS": ACCOUNT}, "Action": actions})
    role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"]
    iam.attach_role_policy(RoleName=role["RoleName"], PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    return person.login.client("sts").assume_role(RoleArn=role["Arn"], RoleSessionName="other")["Credentials"]


def current_value(node: Any, secret: str) -> str:
    return node.client().get_secret_value(SecretId=secret)["SecretString"]


def version_count(node: Any, secret: str) -> int:
    return len(node.client().list_secret_version_ids(SecretId=secret, IncludeDeprecated=True)["Versions"])
