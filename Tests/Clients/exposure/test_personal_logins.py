"""Access to a real database ends with the approval, or is a finding until it does."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from contextlib import AbstractContextManager

import pytest
from botocore.exceptions import ClientError

from support.admin import admin_json
from support.copies import OldSnapshot, command_output
from support.databases import SERVERS, Database, PostgreSQL
from support.exposure import known, offboard, store_login, version_count
from support.findings import findings_with_code
from support.functions import command, rotation
from support.grants import GrantedUser, OnRequest, Person, call, put_grant
from support.keys import SHORT
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.operator import conclave
from support.personal_logins import (
    Session,
    add_person,
    create_function,
    is_refused,
    prepared_database,
    read_login,
)
from support.regions import AWAY, Regions, share_accounts
from support.runner import running_runner
from support.sign_in import enable
from support.switch_over import switch_over
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure", "rotation", "runner")

SECONDS = 120
OVERDUE = "value-not-rotated"
UNSCHEDULED = "personal-login-unscheduled"
ONLY_POSTGRESQL = pytest.mark.parametrize("database", [PostgreSQL], indirect=True)


@pytest.fixture(scope="module", params=SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with prepared_database(request.param) as started:
        yield started


def runner_for(node: Node, database: Database, **options) -> AbstractContextManager:
    directory = node.directory / new_name()
    return running_runner(node, directory, "--trust-file", database.authority.file, uses_test_python=False, **options)


class Scene(OnRequest):
    """A personal login that a person can request. Needs a runner."""

    def __init__(self, node: Node, provider, database: Database, **terms) -> None:
        super().__init__(node, provider, RotateAfter=True, **terms)
        self.node = node
        self.secret = f"{self.folder}/person"
        self.function = create_function(node, database, self.folder)
        add_person(node, self.function, self.secret)
        self.arn = node.client().describe_secret(SecretId=self.secret)["ARN"]
        self.database = database

    def connect(self, **members) -> Session:
        self.request = self.approved(self.secret, **members)
        return Session(self.database, read_login(self.person.sm, self.secret))


def end(node: Node, request: str) -> None:
    assert "Request" in call(node, None, "EndAccessRequest", RequestId=request)


def wait_for_result(node: Node, request: str) -> str:
    def result() -> str | None:
        (stored,) = call(node, None, "ListAccessRequests", RequestId=request)["Requests"]
        return stored.get("Rotation") in ("done", "failed") and stored["Rotation"] + stored.get("RotationNote", "")

    return wait_for(result, SECONDS, "the rotation", every=0.3)


def wait_for_finding(node: Node, code: str, arn: str, words: str = "") -> dict:
    def found() -> list[dict]:
        return [finding for finding in findings_with_code(node, code, arn) if words in finding["text"]]

    return wait_for(found, SECONDS, f"{code} with '{words}'", every=0.5)[0]


def wait_for_no_finding(node: Node, code: str, arn: str) -> None:
    wait_for(lambda: not findings_with_code(node, code, arn), SECONDS, f"the end of {code}", every=0.5)


def follow_advice(node: Node, finding: dict) -> None:
    done = command(node, *finding["advice"].rpartition("conclave ")[2].split())
    assert done.returncode == 0, done.stderr


@LONG
@ONLY_POSTGRESQL
def test_one_rotation_ends_the_session_and_a_changed_password(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
        # Somebody else's approval for the whole folder must not keep the person logged in.
        scene.approver.approve(Person(server, provider, scene.team).request(scene.pattern))
        with scene.connect() as session:
            own = session.change_password()
            end(server, scene.request)
            assert wait_for_result(server, scene.request) == "done"
            assert not session.is_open()
    assert is_refused(database, own) and is_refused(database, session.login)
    assert database.accepts(read_login(server.client(), scene.secret))
    assert version_count(server, scene.secret) == 3


@LONG
def test_access_is_a_finding_while_the_runner_is_down(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
    with scene.connect() as session:
        own = session.change_password()
        end(server, scene.request)
        finding = wait_for_finding(server, OVERDUE, scene.arn, "no runner has finished")
        assert scene.person.email in finding["text"] and scene.request in finding["text"] and session.is_open()
        with runner_for(server, database):
            assert wait_for_result(server, scene.request) == "done"
        assert not session.is_open() and is_refused(database, own)
    wait_for_no_finding(server, OVERDUE, scene.arn)


@LONG
@ONLY_POSTGRESQL
def test_access_is_a_finding_while_the_database_is_down(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
        with scene.connect() as session, database.stopped():
            end(server, scene.request)
            wait_for_finding(server, OVERDUE, scene.arn, "its rotation fails")
        assert wait_for_result(server, scene.request) == "done"
    assert is_refused(database, session.login)
    wait_for_no_finding(server, OVERDUE, scene.arn)


@LONG
@ONLY_POSTGRESQL
def test_no_edit_by_the_person_keeps_the_access_open(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
        put_grant(
            server, Team=scene.team, Right="write", Pattern=scene.pattern, Approvers=scene.approvers, RotateAfter=True
        )
        first = read_login(server.client(), scene.secret)
        redirected = first.with_changes(host="localhost", port=1, ssl=False, masterarn=scene.db, password=new_value())
        # The padding leaves no room for a password.
        padded = {"username": first["username"], "padding": "x" * 65_480}
        for value in (redirected, first.with_changes(username="keeper"), [], padded):
            with scene.connect(Right="write") as session:
                scene.person.sm.put_secret_value(SecretId=scene.secret, SecretString=json.dumps(value))
                end(server, scene.request)
                wait_for(lambda session=session: not session.is_open(), SECONDS, "the session's end", every=0.3)
            if value is not redirected:
                wait_for_finding(server, OVERDUE, scene.arn, "its rotation fails")
                failures = [each for each in rotation(server, scene.secret)["Events"] if each["Kind"] == "stepFailed"]
                assert f"The user '{first['username']}' is locked" in failures[-1]["Detail"]
                assert is_refused(database, session.login)
                server.client().put_secret_value(SecretId=scene.secret, SecretString=json.dumps(first))
                assert command(server, "secret", "rotate", scene.secret).returncode == 0
            assert wait_for_result(server, scene.request) == "done", value
            assert is_refused(database, session.login)
            current = read_login(server.client(), scene.secret)
            assert database.accepts(current)
            assert current.with_changes(password=None, masterarn=None) == first.with_changes(password=None)
            wait_for_no_finding(server, OVERDUE, scene.arn)


@LONG
@ONLY_POSTGRESQL
def test_offboard_ends_a_personal_login_and_warns_of_a_shared_one(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
        shared = f"{scene.folder}/shared"
        store_login(server, database, shared, "single-user")
        for secret in (scene.secret, shared):
            put_grant(server, Person=scene.person.email, Pattern=secret)
        assert scene.person.read(shared) == "ok"
        due = server.client().describe_secret(SecretId=scene.secret)["NextRotationDate"]
        with Session(database, read_login(scene.person.sm, scene.secret)) as session:
            edited = session.login.with_changes(password="never set in the database")
            server.client().put_secret_value(SecretId=scene.secret, SecretString=json.dumps(edited))
            assert server.client().describe_secret(SecretId=scene.secret)["NextRotationDate"] == due
            assert known(server, scene.person.email) == {"person": "previous-login", "shared": "current"}
            done = offboard(server, scene.person.email, "--rotate", place="node")
            assert done.returncode == 0 and not session.is_open(), done
    assert is_refused(database, session.login) and version_count(server, scene.secret) == 4
    output = " ".join(done.stdout.split())
    assert "No value that they read or wrote still works." in output
    assert f"Open sessions may remain, since a new password ends none: {shared}. End" in output


@LONG
@ONLY_POSTGRESQL
def test_schedule_is_required_and_deletion_leaves_the_user(server, provider, database):
    client = server.client()
    with runner_for(server, database):
        scene = Scene(server, provider, database)
        other = f"{scene.folder}/other"
        client.create_secret(Name=other, SecretString='{"username": "other", "host": "localhost"}')
        rotate_other = ("secret", "rotate", other, "--function", scene.function)
        assert "this function manages 127.0.0.1" in command(server, *rotate_other).stderr
        client.put_secret_value(SecretId=other, SecretString='{"username": "other"}')
        assert "needs a schedule. Add --every" in command(server, *rotate_other).stderr

        with scene.connect() as session:
            client.cancel_rotate_secret(SecretId=scene.secret)
            unscheduled = wait_for_finding(server, UNSCHEDULED, scene.arn)
            end(server, scene.request)
            wait_for_finding(server, OVERDUE, scene.arn, "its rotation is off")
            follow_advice(server, unscheduled)
            assert not session.is_open()
        for code in (UNSCHEDULED, OVERDUE):
            wait_for_no_finding(server, code, scene.arn)

        assert command(server, "secret", "delete", other).stderr == ""
        with Session(database, read_login(client, scene.secret)) as session:
            restore, rotate = re.findall("'conclave ([^']*)'", command(server, "secret", "delete", scene.secret).stderr)
            assert command(server, *restore.split()).returncode == 0
            assert client.describe_secret(SecretId=scene.secret)["RotationEnabled"]
            assert command(server, *rotate.split()).returncode == 0 and not session.is_open()
        client.cancel_rotate_secret(SecretId=scene.secret)
        wait_for_finding(server, UNSCHEDULED, scene.arn)
        login = read_login(client, scene.secret)
        done = command(server, "secret", "delete", scene.secret, "--force", "--accept-data-loss")
        assert "Warning: this is a personal login, and its database user remains" in done.stderr
        assert "end the user's sessions in the database" in done.stderr
        wait_for_no_finding(server, UNSCHEDULED, scene.arn)
        # A secret of the same name gets its user back.
        with Session(database, login) as session:
            assert database.accepts(add_person(server, scene.function, scene.secret, login["username"]))
            assert not session.is_open()


def assert_deletion_is_refused(node: Node, secret: str, words: str) -> None:
    for mode in ({}, {"ForceDeleteWithoutRecovery": True}):
        with pytest.raises(ClientError, match=f"InvalidRequestException.*{words}.*gone for good"):
            node.client().delete_secret(SecretId=secret, **mode)


@LONG
@ONLY_POSTGRESQL
def test_deletion_is_refused_until_the_access_has_ended(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
    with scene.connect() as session:
        assert_deletion_is_refused(server, scene.secret, f"conclave access end {scene.request}")
        end(server, scene.request)
        assert_deletion_is_refused(server, scene.secret, f"conclave access requests {scene.request}")
        server.client().cancel_rotate_secret(SecretId=scene.secret)
        assert wait_for_result(server, scene.request).startswith("failed")
        assert_deletion_is_refused(server, scene.secret, f"conclave secret rotate {scene.secret}")
        with runner_for(server, database):
            assert command(server, "secret", "rotate", scene.secret).returncode == 0
        assert not session.is_open()
    server.client().delete_secret(SecretId=scene.secret)


@LONG
@ONLY_POSTGRESQL
def test_login_of_a_lost_database_can_be_deleted_and_gets_no_all_clear(server, provider, database):
    with runner_for(server, database):
        scene = Scene(server, provider, database)
    with scene.connect():
        assert command(server, "function", "delete", scene.function, "--force").returncode == 0
        server.client().delete_secret(SecretId=scene.secret, ForceDeleteWithoutRecovery=True)
        end(server, scene.request)
    warning = f"Deleted secrets cannot be checked, and their passwords and sessions may still work: {scene.secret}."
    assert warning in wait_for_result(server, scene.request)
    output = " ".join(offboard(server, scene.person.email, "--rotate", place="node").stdout.split())
    assert warning in output and "No value" not in output


@LONG
@ONLY_POSTGRESQL
def test_deleting_a_shared_login_causes_no_warning_and_no_denial(server, database):
    secret = f"{new_name('folder')}/shared"
    with runner_for(server, database):
        store_login(server, database, secret, "single-user")
    for user in (GrantedUser(server, secret, right="write"), GrantedUser(server, "other")):
        done = conclave("secret", "delete", secret, **{**server.client_environment(), **user.variables})
        assert "Warning" not in done.stderr

    def denials() -> list[str]:
        lines = command(server, "audit", "search", "--since", "5m", "--format", "json").stdout.splitlines()
        return [line for line in lines if secret in line and "AccessDenied" in line]

    wait_for(lambda: any("DeleteSecret" in line for line in denials()), SECONDS, "the last record", every=0.5)
    assert len(denials()) == 1


@LONG
@ONLY_POSTGRESQL
def test_mistakes_in_the_setup_name_their_fix(server, database):
    folder = new_name("folder")
    secret, keeper = f"{folder}/person", f"{folder}-keeper"
    client = server.client()
    client.create_secret(Name=secret, SecretString='{"username": "newcomer"}')
    client.create_secret(Name=f"{secret}2", SecretString='{"username": "a", "engine": "postgres", "host": "localhost"}')
    for name in (secret, f"{secret}2"):
        assert (
            "For a personal login, add --every 1d, and --function" in command(server, "secret", "rotate", name).stderr
        )

    def rotate(role: str) -> str:
        function = new_name("people")
        options = ["--kind", "postgresql-personal-user", "--secret", f"{folder}/*", "--env", f"MEMBER_OF={role}"]
        made = command(server, "function", "create", function, *options, "--env", f"ADMIN_SECRET={keeper}")
        assert made.returncode == 0, made.stderr
        return command(server, "secret", "rotate", secret, "--function", function, "--every", "1d").stderr

    with runner_for(server, database):
        error = rotate("readers")
        assert f"The administrator's secret '{keeper}' is not there" in error and "secret edit" not in error
        client.create_secret(Name=keeper, SecretString=json.dumps(database.administrator))
        error = rotate("missing")
        assert "no role 'missing'" in error and "update-function-configuration" in error and "secret edit" not in error
        assert rotate("readers") == ""
    assert database.accepts(read_login(client, secret))


@LONG
@ONLY_POSTGRESQL
def test_refused_password_holds_no_rotation_after_a_restore(own_node, database, tmp_path):
    folder = new_name("folder")
    secret = f"{folder}/person"
    with runner_for(own_node, database):
        add_person(own_node, create_function(own_node, database, folder), secret)
        snapshot = OldSnapshot(own_node, tmp_path / "saved")
        assert command(own_node, "secret", "rotate", secret).returncode == 0
    try:
        with Session(database, read_login(own_node.client(), secret)) as session:
            copy = snapshot.restore(*SHORT).start()
            assert is_refused(database, read_login(copy.client(), secret))
            with runner_for(copy, database):
                assert not json.loads(command_output(copy, "rotation", "resume", "--format", "json")).get(
                    "login_problems"
                )
                assert "Login" not in rotation(copy, secret)
                assert command(copy, "secret", "rotate", secret).returncode == 0
            assert not session.is_open() and database.accepts(read_login(copy.client(), secret))
    finally:
        snapshot.end()


@LONG
def test_approvals_before_and_after_a_switch_over(provider, database, tmp_path):
    regions = Regions(tmp_path, options=SHORT)
    home, away = regions.home, regions.away
    try:
        share_accounts(regions)
        for node in regions.nodes:
            enable(node, provider)
            admin_json(node, "audit", "enable")
        regions.region_command(home, "standby", "add", AWAY, "--prefix", "folder")
        with runner_for(home, database):
            scene = Scene(home, provider, database)
        with scene.connect() as session, runner_for(away, database, home=home):
            regions.wait_until_delivered(home)
            done = switch_over(home, away)
            assert done.returncode == 0, done.stderr
            end(home, scene.request)
            wait_for_finding(home, OVERDUE, scene.arn, f"it is a replica of {AWAY}")
            assert session.is_open()

            # A schedule of seconds stands for the day that passes.
            def schedule(expression: str) -> None:
                rules = {"ScheduleExpression": expression}
                away.client().rotate_secret(SecretId=scene.secret, RotationRules=rules, RotateImmediately=False)

            def is_slowed_down() -> bool:
                try:
                    schedule("rate(30 days)")
                except ClientError as error:
                    assert "previous rotation" in str(error)
                    return False
                return True

            schedule("rate(5 seconds)")
            wait_for(lambda: not session.is_open(), SECONDS, "the scheduled rotation", every=0.3)
            wait_for_no_finding(home, OVERDUE, scene.arn)
            wait_for(is_slowed_down, SECONDS, "the usual schedule", every=0.3)
            wait_for(lambda: rotation(away, scene.secret)["State"] == "idle", SECONDS, "the test's end", every=0.3)

            for person in (scene.person, scene.approver):
                person.sign_in(node=away)
            with scene.connect() as later:
                end(away, scene.request)
                assert wait_for_result(away, scene.request) == "done"
                assert not later.is_open() and is_refused(database, later.login)
    finally:
        for node in regions.nodes:
            node.kill()
        regions.end()


def test_function_needs_its_role_and_its_administrator(server):
    create = ("function", "create", new_name("f"), "--kind", "postgresql-personal-user", "--secret", "db/*")
    for options in (["--read-secret", "a"], ["--env", "MEMBER_OF=r", "--read-secret", "a", "--read-secret", "b"]):
        assert "needs --env MEMBER_OF=ROLE" in command(server, *create, *options).stderr
    for name, words in (("*", "not a pattern"), ("arn:aws:secretsmanager:r:1:secret:a", "add --read-secret")):
        assert words in command(server, *create, "--env", "MEMBER_OF=r", "--env", f"ADMIN_SECRET={name}").stderr
