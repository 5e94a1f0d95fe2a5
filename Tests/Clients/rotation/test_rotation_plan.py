"""The plan of a rotation: which login it finds, what it refuses, and what it reads. No database is needed."""

from __future__ import annotations

import json

import pytest

from support import secret_cli
from support.denials import signed_call
from support.functions import call, command, receive, register, user_clients
from support.marks import LONG
from support.node import new_name, new_value
from support.secret_cli import deny, granted_user

pytestmark = pytest.mark.about("rotation", "everyday")

PASSWORD = new_value()
URL = f"postgres://app:{PASSWORD}@db.invalid/shop"
LARAVEL = {
    "DB_CONNECTION": "mysql",
    "DB_HOST": "db.invalid",
    "DB_PORT": "3307",
    "DB_DATABASE": "shop",
    "DB_USERNAME": "app",
    "DB_PASSWORD": PASSWORD,
    "MAIL_PASSWORD": "another",
}
SPRING = {
    "spring.datasource.url": "jdbc:mariadb://db.invalid/shop",
    "spring.datasource.username": "app",
    "spring.datasource.password": PASSWORD,
}


def make_folder(sm, values):
    """Gives the folder a password of its own, since the same one in another folder would be a copy."""
    return secret_cli.make_folder(sm, json.loads(json.dumps(values).replace(PASSWORD, PASSWORD + new_name(""))))


def plan(node, name, **options):
    answer = call(node, "PlanRotation", SecretId=name, **options)
    assert PASSWORD not in json.dumps(answer)
    return answer


@LONG
def test_plan_says_when_running_programs_cannot_have_recognized_the_login(node, sm):
    for leaf, is_recognized in ("main", False), ("DB_PASSWORD", True):
        name = make_folder(sm, {leaf: PASSWORD}) + leaf
        notes = plan(node, name, Host="db.invalid/shop", User="app", Engine="postgres")["Notes"]
        assert any(f"conclave secret usage {name}" in note for note in notes) != is_recognized


def test_variables_of_frameworks_are_one_login_as_secrets_and_as_members(node, sm):
    for variables, password, expected in [
        (LARAVEL, "DB_PASSWORD", "mysql app db.invalid:3307"),
        (SPRING, "spring.datasource.password", "mariadb app db.invalid:3306"),
        ({"PGHOST": "::1", "PGUSER": "app", "PGPASSWORD": PASSWORD}, "PGPASSWORD", "postgres app [::1]:5432"),
        ({"dbHost": "h:5432", "dbUser": "app\n", "dbPass": PASSWORD + "\n"}, "dbPass", "postgres app h:5432"),
        ({"REDIS_HOST": "h", "REDIS_PASSWORD": PASSWORD}, "REDIS_PASSWORD", "valkey default h:6379"),
        ({"PORT": "3000", "DATABASE_URL": URL}, "DATABASE_URL", "postgres app db.invalid:5432"),
    ]:
        bare, whole = make_folder(sm, variables) + password, make_folder(sm, {"env": variables}) + "env"
        for name, change in ((bare, bare), (whole, f"{whole}#{password}")):
            answer = plan(node, name)
            assert answer["Status"] == "ready", answer
            assert "{Engine} {User} {Server}".format(**answer["Login"]) == expected
            assert answer["Login"]["Changes"] == [change]
            assert answer["Login"]["LoginsCanFail"] == ("valkey" not in expected)


def test_a_set_up_needs_the_right_to_read_the_value(node, sm, cli):
    folder = make_folder(sm, {"URL": URL})
    reader = granted_user(node, read=folder)
    deny(node, reader, "GetSecretValue", folder + "URL")
    assert "GetSecretValue" in cli.as_identity(reader).refusal("rotate", folder + "URL", "--tls", "off")


def test_values_of_siblings_stay_with_their_readers(node, sm):
    siblings = {"DB_HOST": "hidden.invalid", "DB_USER": "hidden_user", "DB_NAME": "hidden_name"}
    folder = make_folder(sm, {**siblings, "DB_PASSWORD": PASSWORD})
    name = folder + "DB_PASSWORD"
    planned = plan(node, name, Engine="postgres")["Function"]
    function = register(node, f"conclave.{planned['Kind']}", variables=planned["Variables"])
    rules = {"AutomaticallyAfterDays": 30}
    sm.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    assert plan(node, name)["Login"]["User"] == "hidden_user"

    for sibling, value in siblings.items():
        reader = granted_user(node, read=folder)
        deny(node, reader, "GetSecretValue", folder + sibling)
        for options, status in (({}, "unchanged"), ({"Host": "x.invalid"}, "refused"), ({"Tls": "off"}, "refused")):
            answer = signed_call(node, reader.credentials, "conclave", "PlanRotation", {"SecretId": name, **options})
            assert answer.json["Status"] == status and value.encode() not in answer.body, answer.body

    viewer = user_clients(node, "lambda:Get*", "lambda:List*")("lambda")
    shown = [viewer.get_function(FunctionName=function), viewer.get_function_configuration(FunctionName=function)]
    shown += [
        viewer.list_versions_by_function(FunctionName=function),
        *viewer.get_paginator("list_functions").paginate(),
    ]
    assert "hidden" not in str(shown) and shown[1]["Environment"]["Variables"]["LOGIN_SHAPE"] == "password"
    editor = user_clients(node, "lambda:Get*", "lambda:UpdateFunctionConfiguration")("lambda")
    assert editor.get_function_configuration(FunctionName=function)["Environment"]["Variables"] == planned["Variables"]

    sm.delete_secret(SecretId=folder + "DB_USER", RecoveryWindowInDays=7)
    assert plan(node, name, Tls="off")["Status"] != "refused"


@LONG
def test_each_refusal_names_its_remedy_and_registers_nothing(node, sm, cli):
    keeper = make_folder(sm, {"ok": URL.replace("app:", "keeper:"), "far": "postgres://k:another@x.invalid/shop"})
    separate = {"DB_HOST": "db.invalid", "DB_PORT": "5432", "DB_USER": "app", "DB_PASS": PASSWORD}
    before = command(node, "function", "list").stdout
    receive(node, "any")
    for values, words, remedy in [
        ({"X": URL}, ["X"], "add --yes"),
        ({"X": f"host=h user=app password={PASSWORD}"}, ["X"], "run.md#map-variables"),
        ({"X": URL.replace("@", "@x@")}, ["X"], "second '@'"),
        ({"X": URL.replace("invalid", "invalid,b")}, ["X"], "--host"),
        ({"X": URL + "?sslmode=require"}, ["X", "--tls", "off"], "demands TLS"),
        ({"X": URL}, ["X", "--user", "other"], "does not name the user"),
        ({"X": URL}, ["X", "--admin", keeper + "far"], "must name db.invalid:5432"),
        ({"X": URL}, ["X", "--admin", keeper + "missing"], "does not exist"),
        ({"X": {"A": URL, "B": f"redis://:{PASSWORD}@h"}}, ["X"], "X#B'"),
        ({"X": {"A": URL.replace("@", "@x@"), "B": f"redis://:{PASSWORD}@h"}}, ["X"], "several logins"),
        ({"X": {"engine": "mongo", "username": "app", "password": PASSWORD}}, ["X"], "--function"),
        ({"DB_PASS": PASSWORD}, ["DB_PASS"], "--engine"),
        ({"PGPASSWORD": PASSWORD}, ["PGPASSWORD"], "--host"),
        ({"PGPASSWORD": PASSWORD}, ["PGPASSWORD", "--host", "h"], "--user"),
        (separate, ["DB_PASS", "--admin", keeper + "ok"], "cannot alternate"),
        ({"API_KEY": PASSWORD}, ["API_KEY"], "--kind generated"),
    ]:
        refusal = cli.refusal("rotate", make_folder(sm, values) + words[0], *words[1:])
        assert remedy in refusal and ("generated" in refusal) == ("generated" in remedy), refusal
    assert "store the URL" in cli.refusal("rotate", keeper + "ok", "--admin", URL, status=64)
    assert b"Server:  PostgreSQL at db.invalid:5432" in cli.attempt("rotate", keeper + "ok", "--dry-run").stderr
    assert command(node, "function", "list").stdout == before
