"""Runs offboard and `find-value`, and creates secrets that a runner can rotate."""

from __future__ import annotations

import json
import subprocess
from typing import Any

from support.databases import Database, Login
from support.functions import command, policy, wait_for_event
from support.grants import Person, put_grant
from support.node import ACCOUNT, Node, executable, new_name, plain_environment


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


def derived_session(node: Node, person: Person, trusted: str = ACCOUNT) -> dict:
    """Has the person assume a new role that may use all secrets, and returns the session's credentials."""
    iam = node.client(service="iam")
    actions = ["sts:AssumeRole", "sts:SetSourceIdentity"]
    trust = policy({"Effect": "Allow", "Principal": {"AWS": trusted}, "Action": actions})
    role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"]
    iam.attach_role_policy(RoleName=role["RoleName"], PolicyArn="arn:aws:iam::aws:policy/SecretsManagerReadWrite")
    return person.login.client("sts").assume_role(RoleArn=role["Arn"], RoleSessionName="other")["Credentials"]


def current_value(node: Any, secret: str) -> str:
    return node.client().get_secret_value(SecretId=secret)["SecretString"]


def version_count(node: Any, secret: str) -> int:
    return len(node.client().list_secret_version_ids(SecretId=secret, IncludeDeprecated=True)["Versions"])


def offboard(node: Node, *arguments: str, place: str = "laptop", **variables: str) -> subprocess.CompletedProcess:
    if place == "node":
        arguments, environment = (*arguments, "--data-dir", str(node.data)), plain_environment()
    else:
        environment = {**node.client_environment(), **variables}
    words = [executable(), "access", "offboard", *arguments]
    return subprocess.run(words, env=environment, capture_output=True, text=True, timeout=300)


def report(node: Node, *arguments: str, place: str = "laptop") -> dict:
    done = offboard(node, *arguments, "--format", "json", place=place)
    assert done.returncode == 0, done
    return json.loads(done.stdout)


def known(node: Node, name: str, place: str = "laptop") -> dict[str, str]:
    """Returns the state of each value that the person knows, by the last part of its name."""
    values = report(node, name, "--dry-run", place=place)["exposure"]["values"]
    return {value["name"].rsplit("/", 1)[-1]: value["state"] for value in values}


def administrator(node: Node, provider, **claims) -> Person:
    team = new_name("team")
    put_grant(node, Team=team, Right="admin")
    return Person(node, provider, team, **claims)


def find(node: Node, value: str | bytes, *options: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [executable(), "operator", "find-value", "--data-dir", node.data, *options],
        input=value.encode() if isinstance(value, str) else value,
        env=plain_environment(),
        capture_output=True,
        timeout=120,
    )


def matches(node: Node, value: str | bytes, *keys: str) -> set[tuple]:
    done = find(node, value, "--format", "json")
    assert done.returncode == 0, done
    return {tuple(match.get(key) for key in keys) for match in json.loads(done.stdout)["matches"]}
