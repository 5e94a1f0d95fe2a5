"""A URL and a bare password keep rotating after a promotion, and a restore or a lockout is noticed and repaired."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from support.copies import OldSnapshot
from support.databases import Database, Login, PostgreSQL, running_database
from support.exposure import current_value
from support.findings import WATCHED, findings_with_code, wait_for_finding, wait_for_no_finding
from support.functions import call, command, rotation
from support.marks import LONG
from support.node import Node
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.runner import running_runner
from support.standby import wait_for_value
from support.standby_rotation import promote, resume, wait_for_copies
from support.stopped_rotation import RotatedLogin, url_of
from support.waiting import wait_for

pytestmark = [pytest.mark.about("replicas", "rotation", "backups"), LONG]

ROLE_DENIED = "standby-function-role-denied"
REFUSED = "rotation-login-refused"
URL = "prod/shop/DATABASE_URL"
PASSWORD = "prod/blog/DB_PASSWORD"
ADMINISTRATOR = "dba/keeper"


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with running_database(PostgreSQL) as started:
        yield started


def runner(node: Node, folder: Path, database: Database):
    return running_runner(node, folder, "--trust-file", database.authority.file, uses_test_python=False)


def rotate(node: Node, secret: str, *options: str) -> None:
    done = command(node, "secret", "rotate", secret, *options)
    assert done.returncode == 0, done.stderr


def login_in_url(node: Node, database: Database) -> Login:
    url = urlsplit(current_value(node, URL))
    return database.login(url.username).with_changes(password=url.password)


def store_bare_password(node: Node, login: Login) -> None:
    members = {"CONNECTION": "engine", "HOST": "host", "PORT": "port", "NAME": "dbname", "USER": "username"}
    for variable, member in {**members, "PASSWORD": "password"}.items():
        node.client().create_secret(Name=f"prod/blog/DB_{variable}", SecretString=str(login[member]))


def test_standby_needs_the_administrator_and_the_siblings_and_then_rotates(
    standby: Regions, database: Database, tmp_path: Path
) -> None:
    home, away = standby.home, standby.away
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/shop/", "--prefix", PASSWORD)
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/marker")
    bare = database.new_user()
    store_bare_password(home, bare)
    home.client().create_secret(Name=URL, SecretString=url_of(database.new_user()))
    home.client().create_secret(Name=ADMINISTRATOR, SecretString=url_of(database.administrator))
    with runner(home, tmp_path / "home", database):
        rotate(home, URL, "--every", "30d", "--admin", ADMINISTRATOR, "--yes")
        rotate(home, PASSWORD, "--every", "30d", "--yes")

    def finding_about(text: str) -> dict:
        def find() -> dict | None:
            return next((one for one in findings_with_code(away, ROLE_DENIED) if text in one["text"]), None)

        return wait_for(find, ARRIVES_SECONDS, f"a finding about {text}", every=0.5)

    def plan_warns() -> bool:
        plan = standby.region_command(home, "switch-over", "--to", AWAY, "--dry-run")
        return "secrets that are missing there" in plan

    for finding in (finding_about(ADMINISTRATOR), finding_about("prod/blog/DB_")):
        wait_for(plan_warns, ARRIVES_SECONDS, "the standby's finding to reach the primary", every=0.5)
        standby.region_command(home, *finding["advice"].split("'")[1].split()[2:])
    wait_for_no_finding(away, ROLE_DENIED)

    iam = home.client(service="iam")
    (role,) = (one["RoleName"] for one in iam.list_roles()["Roles"] if "DATABASE" in one["RoleName"].upper())
    deny = {"Effect": "Deny", "Action": "*", "Resource": f"arn:aws:secretsmanager:{AWAY}:*:secret:dba/*"}
    policy = {"RoleName": role, "PolicyName": "deny"}
    iam.put_role_policy(**policy, PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [deny]}))
    assert ADMINISTRATOR in finding_about("is not allowed secretsmanager:GetSecretValue")["text"]
    iam.delete_role_policy(**policy)
    wait_for_no_finding(away, ROLE_DENIED)

    wait_for_copies(standby)
    for secret in (URL, PASSWORD):
        wait_for_value(away, secret, current_value(home, secret))
    home.kill()
    promote(standby, away, HOME)
    with runner(away, tmp_path / "away", database):
        assert not resume(away).get("login_problems")
        for _ in range(2):
            before = login_in_url(away, database), bare.with_changes(password=current_value(away, PASSWORD))
            rotate(away, URL)
            rotate(away, PASSWORD)
            assert [database.accepts(login) for login in before] == [True, False]
            after = login_in_url(away, database), bare.with_changes(password=current_value(away, PASSWORD))
            assert after[0]["username"] != before[0]["username"] and all(map(database.accepts, after))


def test_restore_finds_a_refused_url_even_if_its_password_is_a_word_of_the_refusal(
    own_node: Node, database: Database, tmp_path: Path
) -> None:
    login = database.new_user().with_changes(password="failed")
    database.set_password(login)
    arn = own_node.client().create_secret(Name=URL, SecretString=url_of(login))["ARN"]
    with runner(own_node, tmp_path / "original", database):
        rotate(own_node, URL, "--every", "30d", "--yes")
        database.set_password(login)
        own_node.client().put_secret_value(SecretId=URL, SecretString=url_of(login))
        wait_for(lambda: "LoginCheck" not in rotation(own_node, URL), 30, "the check of the write", every=0.1)
        snapshot = OldSnapshot(own_node, tmp_path / "saved")
        rotate(own_node, URL)
    own_node.stop()
    try:
        copy = snapshot.restore(*WATCHED).start()
        with runner(copy, tmp_path / "restored", database):
            output = resume(copy)
            assert [(one["arn"], one["status"]) for one in output["login_problems"]] == [(arn, "refused")]
            finding = wait_for_finding(copy, REFUSED, arn)
            assert f"127.0.0.1:{database.port}" in finding["text"] and login["username"] in finding["text"]
            assert "***" not in finding["text"]

            database.set_password(login)
            assert command(copy, "rotation", "check", URL).returncode == 0
            wait_for_no_finding(copy, REFUSED)
            rotate(copy, URL)
            assert database.accepts(login_in_url(copy, database))
    finally:
        snapshot.end()


@pytest.mark.parametrize("shape", ["url", "members", "password"])
def test_secret_rotate_repairs_a_lockout(own_node: Node, database: Database, shape: str) -> None:
    login = RotatedLogin(own_node, database, shape=shape)
    login.rotate_until("testSecret")
    call(own_node, "AbandonRotation", SecretId=login.name)
    assert not database.accepts(login.read())
    login.wait_for_finding("rotation-lockout")
    with login.runner():
        login.cli("rotate", login.name)
    assert database.accepts(login.read())
    wait_for(lambda: "rotation-lockout" not in login.findings(), 40, "the lockout to end", every=0.5)


@pytest.mark.parametrize("is_off", [False, True])
def test_a_lockout_follows_a_switch_over(standby: Regions, database: Database, tmp_path: Path, is_off: bool) -> None:
    home, away = standby.home, standby.away
    standby.region_command(home, "standby", "add", AWAY, "--prefix", "prod/shop/")
    outdated = url_of(database.new_user())
    home.client().create_secret(Name=URL, SecretString=outdated)
    with runner(home, tmp_path / "home", database):
        rotate(home, URL, "--every", "30d", "--yes")
        working = current_value(home, URL)
        home.client().put_secret_value(SecretId=URL, SecretString=outdated)
        wait_for_finding(home, "rotation-lockout")
    if is_off:
        home.client().cancel_rotate_secret(SecretId=URL)
    standby.region_command(home, "switch-over", "--to", AWAY)
    with runner(away, tmp_path / "away", database):
        wait_for_finding(away, "rotation-lockout")
        wait_for_no_finding(home, "rotation-lockout")
        away.client().put_secret_value(SecretId=URL, SecretString=working)
        rotate(away, URL, "--yes")
        wait_for_no_finding(away, "rotation-lockout")
