"""The console names the programs that hold a login, locks none out unasked, and answers a leak."""

from __future__ import annotations

import json
from contextlib import contextmanager

import pytest
from browser import HOSTILE
from looks import check_accessibility
from playwright.sync_api import expect

from support.databases import PostgreSQL, running_database
from support.functions import command, rotation
from support.grants import GrantedUser
from support.holds import Hold
from support.marks import LONG
from support.owned_logins import OwnedLogin
from support.runner import running_runner
from support.secret_cli import current_value
from support.stored_logins import PostgreSQLEngine
from support.waiting import wait_for

pytestmark = [LONG, pytest.mark.about("rotation")]

FORCE = "Rotate at once, even if that locks applications out"
LEAK = "The value has leaked: end every login that works now"


@pytest.fixture(scope="module")
def node(rotation_node):
    return rotation_node


@pytest.fixture(scope="module")
def sm(node):
    return node.client()


@pytest.fixture(scope="module")
def database():
    with running_database(PostgreSQL) as database:
        yield database


@pytest.fixture
def engine(node, database, tmp_path):
    with running_runner(node, tmp_path, "--trust-file", database.authority.file, uses_test_python=False):
        yield PostgreSQLEngine(database)


def current_version(sm, name: str) -> tuple[str, str]:
    answer = sm.get_secret_value(SecretId=name)
    return answer["ARN"], answer["VersionId"]


@contextmanager
def held(node, *versions: tuple[str, str], **options):
    with Hold(node, *versions, **options).renewed() as hold:
        yield hold
    hold.release()


def key_of(user: GrantedUser) -> dict:
    return {
        "AccessKeyId": user.variables["AWS_ACCESS_KEY_ID"],
        "SecretAccessKey": user.variables["AWS_SECRET_ACCESS_KEY"],
    }


def test_first_rotation_names_holders_and_needs_force(window, node, sm, name, engine):
    first, console = engine.url(engine.new_login()), window()
    sm.create_secret(Name=name, SecretString=first)
    with held(node, current_version(sm, name), host=HOSTILE):
        console.load("secrets", name).sign_in().assert_text("Holders", "gunicorn", HOSTILE)
        check_accessibility(console, "holders-overview")
        console.go("secrets", name, "rotation")
        console.press("Set up rotation")
        console.assert_text("would lock out these programs", f"gunicorn on {HOSTILE}", "name an administrator")
        console.press("Save and rotate")
        console.assert_text("Nothing was rotated, since this would lock out gunicorn on")
        check_accessibility(console, "holders-setup")
        assert engine.reach(first) and "RotationLambdaARN" not in sm.describe_secret(SecretId=name)
        console.tick(FORCE)
        console.press("Save and rotate")
        console.assert_text("Previous loginNo longer works")
        expect(console.row("gunicorn")).to_contain_text("Ended")
        expect(console.page.locator("#planted")).to_have_count(0)
    assert not engine.reach(first)


def test_every_control_that_rotates_refuses_a_lockout(window, node, sm):
    login, console = OwnedLogin(node, "url"), window()
    refusal = "Nothing was rotated, since this would lock out gunicorn on web-1"
    console.load("secrets", login.name, "rotation").sign_in().press("Rotate now")
    expect(console.control(FORCE, "checkbox")).to_be_hidden()
    # The program starts while the dialog is open.
    with held(node, current_version(sm, login.name)):
        console.press("Rotate")
        console.assert_text(refusal, FORCE)
        check_accessibility(console, "holders-rotate-now")
        for controls, submit in (
            (["Edit schedule"], "Save"),
            (["Change set-up"], "Save and rotate"),
            (["Turn off", "Turn on again"], "Turn on rotation"),
        ):
            console.press("Cancel", *controls)
            console.control("Also rotate now", "checkbox").check()
            console.press(submit)
            console.assert_text(refusal)
        assert "VersionId" not in rotation(node, login.name)

    sm.rotate_secret(SecretId=login.name, RotationLambdaARN=login.function)
    sm.cancel_rotate_secret(SecretId=login.name)
    with held(node, current_version(sm, login.name)):
        console.press("Cancel")
        console.go("secrets", login.name, "rotation")
        console.press("Resume")
        console.assert_text(refusal)
        assert rotation(node, login.name)["State"] == "paused"


def test_missing_rights_hide_names_but_allow_no_lockout(window, node, sm):
    login, user = OwnedLogin(node, "url"), GrantedUser(node)
    for action in "secretsmanager:DescribeSecret", "secretsmanager:RotateSecret", "lambda:InvokeFunction":
        user.allow(action)
    with held(node, current_version(sm, login.name)):
        console = window().load("secrets", login.name).sign_in(key_of(user))
        console.assert_text("Not listed: 1 process. Their names need the right secretsmanager:GetSecretValue.")
        console.go("secrets", login.name, "rotation")
        console.press("Rotate now", "Rotate")
        console.assert_text("Nothing was rotated, since this would lock out gunicorn")


def test_leak_is_answered_once_the_program_has_moved_or_at_once(window, node, sm, name, database, engine):
    secret, keeper, console = f"{name}/app/DATABASE_URL", f"{name}/dba/keeper", window()
    sm.create_secret(Name=secret, SecretString=engine.url(engine.new_login()))
    sm.create_secret(Name=keeper, SecretString=json.dumps(database.administrator))
    assert command(node, "secret", "rotate", secret, "--admin", keeper, "--yes").returncode == 0
    console.load("secrets", secret, "rotation").sign_in().assert_text("Previous loginStill works")

    def answer_leak() -> str:
        leaked = current_value(sm, secret)
        console.press("Rotate now")
        console.tick(LEAK)
        console.press("Rotate")
        wait_for(lambda: current_value(sm, secret) != leaked, 60, "the first rotation")
        console.page.reload()
        console.assert_text("The old login still works.", "waits for:", "gunicorn on web-1")
        console.assert_no_text("no longer works")
        expect(console.row("gunicorn")).to_contain_text("Previous")
        assert engine.reach(leaked)
        return leaked

    with held(node, current_version(sm, secret)) as hold:
        leaked = answer_leak()
        check_accessibility(console, "holders-leak")
        moved, hold.versions = current_value(sm, secret), [current_version(sm, secret)]
        console.assert_text("The old login no longer works.")
        assert not engine.reach(leaked) and engine.reach(moved)

        hold.versions = [current_version(sm, secret)]
        hold.state()
        leaked = answer_leak()
        console.press("End it now")
        console.assert_text("End the old login now?", "gunicorn on web-1")
        console.press("End it now")
        console.assert_text("The old login no longer works.")
        assert not engine.reach(leaked)
        check_accessibility(console, "holders-ended")


def test_every_deletion_names_the_programs(window, node, sm, name):
    folder, url = f"prod/{name}/", "postgres://app:word@db.example.org/shop"
    secret, warning = f"{folder}DATABASE_URL", "Running programs hold this."
    for each in secret, f"{folder}OTHER_URL":
        sm.create_secret(Name=each, SecretString=url)
    ssm = node.client(service="ssm")
    ssm.put_parameter(Name=f"/{secret}", Value=url, Type="SecureString")
    parameter = ssm.get_parameter(Name=f"/{secret}")["Parameter"]["ARN"]
    writer = GrantedUser(node, f"{folder}*", f"ssm:/{folder}*", right="write")
    with held(node, current_version(sm, secret), (parameter, "1"), program=HOSTILE):
        console = window().load("secrets", secret).sign_in(key_of(writer))
        console.press("Delete secret")
        console.assert_text(warning, f"{HOSTILE} on web-1")
        console.press("Cancel")

        console.go("secrets", folder=folder)
        console.tick("Select all on this page")
        console.press("Delete selected")
        expect(console.active_area.locator(".holders li")).to_have_text([f"{secret}: {HOSTILE} on web-1"])
        check_accessibility(console, "holders-delete")
        console.press("Cancel")

        console.go("environments", "history", folders=folder)
        console.row("created DATABASE_URL").get_by_role("button", name="Delete secret").click()
        console.assert_text(warning, f"{HOSTILE} on web-1")
        console.press("Cancel")

        console.go("parameters", f"/{secret}")
        console.press("Delete parameter")
        console.assert_text("That needs the right conclave:GetSecretUsage.")
        writer.allow("conclave:GetSecretUsage")
        console.press("Cancel", "Delete parameter")
        console.assert_text(warning, f"{HOSTILE} on web-1")
        expect(console.page.locator("#planted")).to_have_count(0)
