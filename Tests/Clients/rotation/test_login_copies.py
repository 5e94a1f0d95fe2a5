"""Copies of a rotating login: which the node finds, who learns of them, and which rotations they stop."""

from __future__ import annotations

import json
import math
import time
from collections.abc import Iterator

import pytest

from support.audit import records, wait_for_records
from support.databases import Database, PostgreSQL, running_database
from support.denials import signed_call
from support.findings import SECONDS, findings_with_code, warnings
from support.functions import Invocation, call, rotation
from support.keys import SHORT, user
from support.marks import LONG
from support.node import Node, new_value
from support.owned_logins import OwnedLogin
from support.rotating_url import Application, url_of
from support.runner import running_runner
from support.running import running_node
from support.secret_cli import current_value, granted_user, make_folder
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "exposure", "everyday")


def plan(node: Node, name: str, **options: object) -> dict:
    return call(node, "PlanRotation", SecretId=name, **options)


def plan_as(node: Node, somebody, name: str) -> dict:
    return signed_call(node, somebody.credentials, "conclave", "PlanRotation", {"SecretId": name}).json


def test_the_plan_finds_copies_anywhere_in_the_account(node, sm, cli):
    password = new_value()
    url = f"postgres://app:{password}@db.invalid/shop"
    shop = make_folder(sm, {"URL": url, "worker/URL": url, "TOKEN": password, "OTHER": url.replace(password, "x")})
    other = make_folder(
        sm,
        {
            "SQLALCHEMY_DATABASE_URI": url.replace("app:", "app.tenant1:").replace("db.", "pooler."),
            "nested": {"db": {"user": "app", "password": password}},
            "pgpass": f"*:5432:*:app:{password}\n",
            "DB_USER": "app",
            "DB_PASSWORD": password,
            "MAIL_PASSWORD": password,
            "deleted": url,
        },
    )
    sm.delete_secret(SecretId=other + "deleted", RecoveryWindowInDays=7)
    key = node.client(service="kms").create_key()["KeyMetadata"]["KeyId"]
    sm.create_secret(Name=other + "keyed", SecretString=url, KmsKeyId=key)
    node.client(service="ssm").put_parameter(Name=f"/{other}url", Value=url, Type="SecureString", KeyId=key)
    copies = [shop + "worker/URL", shop + "TOKEN", f"ssm:/{other}url"]
    copies += [
        other + name for name in ("SQLALCHEMY_DATABASE_URI", "nested#db.password", "pgpass", "DB_PASSWORD", "keyed")
    ]

    answer = plan(node, shop + "URL")
    assert answer["Refusal"]["Code"] == "copies" and sorted(answer["Copies"]) == sorted(copies)
    assert answer["PossibleCopies"] == [other + "MAIL_PASSWORD"] and password not in json.dumps(answer)
    assert plan(node, shop + "URL", NotCopies=copies[1:])["Copies"] == copies[:1]
    assert plan(node, shop + "URL", NotCopies=copies)["Status"] == "ready"
    (record, *_) = wait_for_records(node, "PlanRotation", "--secret", other + "pgpass")
    assert shop + "OTHER" not in json.dumps(record)

    refusal = cli.refusal("rotate", shop + "URL", "--yes")
    assert all(name in refusal for name in copies) and "--not-a-copy" in refusal and "JSON" not in refusal

    # The search follows each write.
    sm.put_secret_value(SecretId=other + "DB_USER", SecretString="somebody")
    sm.put_secret_value(SecretId=shop + "OTHER", SecretString=f"user=app password={password}")
    assert set(plan(node, shop + "URL")["Copies"]) ^ set(copies) == {other + "DB_PASSWORD", shop + "OTHER"}


def test_a_plan_confirms_no_guess_of_another_team_s_password(node, sm):
    url = f"postgres://app:{new_value()}@db.invalid/shop"
    make_folder(sm, {"URL": url})
    own = make_folder(sm, {"right": url})
    reader = granted_user(node, read=own)
    answer = plan_as(node, reader, own + "right")
    assert (answer["Status"], answer["Copies"], answer["PossibleCopies"]) == ("ready", [], [])
    assert "UnreadableCopies" not in answer


def assert_schedule_waits(node: Node, name: str) -> None:
    wait_for(lambda: rotation(node, name).get("NextTryDate", math.inf) < time.time() - 3, 20, "the rotation to be late")
    assert "AWSPENDING" not in str(node.client().describe_secret(SecretId=name)["VersionIdsToStages"])


def schedule_soon(node: Node, owned: OwnedLogin) -> None:
    rules = {"ScheduleExpression": "rate(8 seconds)"}
    owned.sm.rotate_secret(SecretId=owned.name, RotationRules=rules, RotateImmediately=False)
    Invocation(node, owned.function).end()


@LONG
@pytest.mark.parametrize("cause", ["pasted value", "disabled key"])
def test_a_rotation_goes_on_waiting_while_its_login_cannot_be_read(tmp_path, cause):
    with running_node(tmp_path, options=SHORT) as node:
        owned, kms = OwnedLogin(node, "url"), node.client(service="kms")
        call(node, "BindLogin", SecretId=owned.name, Login=plan(node, owned.name)["Binding"])
        key = kms.create_key()["KeyMetadata"]["Arn"]
        node.client(service="lambda").update_function_configuration(FunctionName=owned.function, KMSKeyArn=key)
        make_folder(owned.sm, {"URL": owned.text()})
        schedule_soon(node, owned)
        if cause == "disabled key":
            kms.disable_key(KeyId=key)
        changes = {"host": "other.example.org"} if cause == "pasted value" else {"setting": "second"}
        owned.sm.put_secret_value(SecretId=owned.name, SecretString=owned.text(**changes))
        assert_schedule_waits(node, owned.name)


@LONG
def test_a_short_password_is_counted_only_for_those_who_may_rotate(own_node):
    owned = OwnedLogin(own_node, "url")
    owned.rotate(password="summer2026")
    guess = make_folder(owned.sm, {"URL": owned.text()}) + "URL"
    request = ("conclave", "DescribeRotation", {"SecretId": owned.name, "ListDependants": True})
    for actions, count in (([], 0), (["secretsmanager:RotateSecret"], 1)):
        somebody = user(own_node, "conclave:DescribeRotation", *actions)
        assert signed_call(own_node, somebody.credentials, *request).json["CopyCount"] == count
    wait_for(lambda: guess in str(findings_with_code(own_node, "login-copied")), SECONDS, "the operators' finding")
    assert not findings_with_code(own_node, "rotation-has-copies")


@LONG
def test_the_record_of_a_forced_rotation_confirms_no_guess(node, sm):
    owned = OwnedLogin(node, "url")
    guess = owned.text(password=new_value())
    hidden = make_folder(sm, {"URL": guess})
    sm.create_secret(Name=owned.folder + "worker/URL", SecretString=guess)
    sm.put_secret_value(SecretId=owned.name, SecretString=guess)
    reader = granted_user(node, read=owned.folder)
    signed_call(node, reader.credentials, "conclave", "PlanRotation", {"SecretId": owned.name, "Force": True})

    def forced() -> list[str]:
        found = map(str, records(node, "--action", "PlanRotation", "--secret", owned.name))
        return [text for text in found if "forcedToEnd" in text]

    (text,) = wait_for(forced, 30, "the record")
    assert hidden not in text and "unreadable" not in text


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


@pytest.fixture(scope="module")
def site(database: Database, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with (
        running_node(tmp_path_factory.mktemp("copies"), options=SHORT) as node,
        running_runner(node, node.directory, "--trust-file", database.authority.file, uses_test_python=False),
    ):
        yield node


@LONG
@pytest.mark.parametrize("alternates", [False, True])
def test_a_late_copy_holds_the_scheduled_rotation_that_would_end_it(site, database, alternates):
    application = Application(site, database)
    application.set_up(alternates=alternates)
    copy = application.copy()
    application.wait_for_finding("login-copied", copy)
    if alternates:
        # An edit moves AWSPREVIOUS, and changes nothing about the login that the next rotation ends.
        application.cli("rotate", application.name)
        edited = current_value(application.sm, application.name) + "?application_name=shop"
        application.sm.put_secret_value(SecretId=application.name, SecretString=edited)
    assert copy not in json.dumps(application.wait_for_finding("rotation-has-copies", "No scheduled rotation starts"))
    assert copy in application.cli.refusal("rotate", application.name, "--yes")
    assert call(site, "DescribeRotation", SecretId=application.name, ListDependants=True)["CopyCount"] == 1

    before = application.last_rotation()
    application.schedule("3 seconds")
    wait_for(
        lambda: rotation(site, application.name).get("NextTryDate", math.inf) < time.time() - 3,
        30,
        "the rotation to be late",
    )
    assert application.last_rotation() == before and application.works(copy)
    assert not rotation(site, application.name).get("Failures")

    application.sm.delete_secret(SecretId=copy, RecoveryWindowInDays=7)
    wait_for(lambda: application.last_rotation() != before, 30, "the rotation")
    application.sm.cancel_rotate_secret(SecretId=application.name)
    application.sm.restore_secret(SecretId=copy)
    application.wait_for_finding("login-copied", copy, "no longer works")


@LONG
@pytest.mark.parametrize("way", ["force", "raw"])
def test_no_copy_holds_the_answer_to_a_leak(site, database, way):
    application = Application(site, database)
    application.set_up()
    copy = application.copy()
    if way == "force":
        done = application.cli.attempt("rotate", application.name, "--force")
        assert done.returncode == 0 and copy.encode() in done.stderr
    else:
        application.sm.rotate_secret(SecretId=application.name)
    application.wait_for_finding("login-copied", copy, "no longer works")
    application.wait_for_finding("rotation-has-copies", "no longer works")
    assert application.works(application.name) and not application.works(copy)
    application.cli("rotate", application.name)
    application.sm.delete_secret(SecretId=copy, RecoveryWindowInDays=7)
    application.wait_for_no_finding()


@LONG
def test_a_rotation_remembers_what_is_no_copy(site, database):
    application = Application(site, database)
    unrelated = (
        make_folder(application.sm, {"URL": url_of(application.first.with_changes(host="other.invalid"))}) + "URL"
    )
    assert f"--not-a-copy {unrelated}" in application.cli.refusal("rotate", application.name, "--yes").replace("'", "")
    application.set_up("--not-a-copy", unrelated)
    late = application.copy()
    application.wait_for_finding("login-copied", late)
    assert unrelated not in json.dumps(warnings(site))
    application.cli("rotate", application.name, "--not-a-copy", late, "--yes")
    application.wait_for_no_finding()


@LONG
def test_unreadable_copies_are_counted_once_the_login_has_passed_its_check(site, database):
    application = Application(site, database)
    application.set_up()
    reader = granted_user(site, read=application.folder)
    copy = application.copy()
    answer = plan_as(site, reader, application.name)
    assert (answer["Copies"], answer["UnreadableCopies"]) == ([], 1) and copy not in json.dumps(answer)

    guess = url_of(application.first.with_changes(password=new_value()))
    make_folder(application.sm, {"URL": guess})
    application.sm.put_secret_value(SecretId=application.name, SecretString=guess)
    assert "UnreadableCopies" not in plan_as(site, reader, application.name)
    assert call(site, "DescribeRotation", SecretId=application.name, ListDependants=True)["CopyCount"] == 0


@LONG
def test_a_pasted_url_neither_rotates_nor_leaves_a_finding_on_its_source(site, database):
    production, development = Application(site, database), Application(site, database)
    production.set_up(alternates=True)
    development.set_up(alternates=True)
    own = current_value(development.sm, development.name)
    development.sm.put_secret_value(
        SecretId=development.name, SecretString=current_value(production.sm, production.name)
    )
    refusal = development.cli.refusal(
        "rotate", development.name, "--force", "--yes", "--user", production.first["username"] + "_clone"
    )
    assert "rotates too" in refusal and production.name in refusal
    production.wait_for_finding("login-copied", development.name)
    development.sm.put_secret_value(SecretId=development.name, SecretString=own)
    development.cli("rotate", development.name)
    production.wait_for_no_finding()
    assert production.works(production.name)
