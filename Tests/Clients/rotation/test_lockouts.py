"""A first rotation checks its login, and a rotation that has locked applications out says so and can be finished."""

from __future__ import annotations

import json
import shlex

import pytest

from support.databases import Login, PostgreSQL, running_database
from support.findings import wait_for_finding
from support.functions import Invocation, call, command, register, rotation, zip_archive
from support.marks import LONG
from support.node import new_value
from support.runner import running_runner
from support.samples.nodes import PROVIDER_PORT
from support.stages import labels
from support.stopped_rotation import RotatedLogin
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner", "everyday")

# The address of the test's server, which the function does not take for a loopback address. So it insists on TLS.
REMOTE = {"host": "127.1", "ssl": None}


@pytest.fixture(scope="module")
def database():
    with running_database(PostgreSQL) as started:
        yield started


def untrusting_runner(node):
    return running_runner(node, node.directory, uses_test_python=False)


def test_first_rotation_changes_nothing_until_the_login_works(own_node, database):
    login = RotatedLogin(own_node, database, **REMOTE)

    def state():
        return labels(login.client, login.name), login.state(), command(own_node, "function", "list").stdout

    before = state()
    with untrusting_runner(own_node):
        assert "--trust-file" in login.cli.refusal("rotate", login.name, "--every", "30d", "--yes")
        assert state() == before
        login.write("member", "ssl", "verify-ca")
        assert "needs a runner that has" in login.cli.refusal(
            "rotate", login.name, "--function", login.function, "--yes"
        )
        login.client.create_secret(Name="corrected", SecretString=json.dumps(login.first.with_changes(ssl=False)))
        login.cli("copy", "corrected", login.name, "--overwrite")
        login.client.delete_secret(SecretId="corrected", ForceDeleteWithoutRecovery=True)
        login.cli("rotate", login.name, "--every", "30d", "--yes")
    assert database.accepts(login.read()) and not database.accepts(login.first)


@LONG
def test_first_rotation_needs_a_runner_and_may_use_the_previous_password(own_node, database):
    login = RotatedLogin(own_node, database)
    functions = command(own_node, "function", "list").stdout
    assert "no runner" in login.cli.refusal("rotate", login.name, "--yes")
    assert login.state() == "off" and command(own_node, "function", "list").stdout == functions
    login.write("put", "password", new_value())
    with login.runner():
        login.cli("rotate", login.name, "--yes")
    assert database.accepts(login.read())


@LONG
@pytest.mark.parametrize("cause", ["abandoned", "unlabelled", "paused", "no runner"])
def test_lockout_is_critical_and_one_command_ends_it(own_node, database, cause):
    login = RotatedLogin(own_node, database)
    login.rotate_until("testSecret")
    if cause == "abandoned":
        call(own_node, "AbandonRotation", SecretId=login.name)
        # These checks write more events than the history holds.
        for _ in range(16):
            call(own_node, "TestRotation", SecretId=login.name)
            Invocation(own_node, login.function).end("refused")
        # Another function's test says nothing about the login.
        other = register(own_node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
        call(own_node, "TestRotation", SecretId=login.name, FunctionName=other)
        Invocation(own_node, other).end()
    elif cause == "unlabelled":
        version = rotation(own_node, login.name)["VersionId"]
        login.client.update_secret_version_stage(
            SecretId=login.name, VersionStage="AWSPENDING", RemoveFromVersionId=version
        )
    elif cause == "paused":
        login.client.cancel_rotate_secret(SecretId=login.name)
    finding = login.wait_for_finding("rotation-lockout")
    assert finding["severity"] == "critical" and "applications cannot log in" in finding["text"]
    assert "applications cannot log in" in command(own_node, "rotation", "show", login.name).stdout
    with login.runner():
        login.follow(finding)
    assert database.accepts(login.read())
    wait_for(lambda: not login.findings(), 30, "the findings to end", every=0.5)


@LONG
def test_command_that_gives_up_waiting_reports_the_lockout(own_node, database):
    login = RotatedLogin(own_node, database)
    login.rotate_until("testSecret")
    Invocation(own_node, login.function).end(error="The database is down")
    refusal = login.cli.refusal("rotate", login.name, "--timeout-seconds", 1)
    assert "no runner" in refusal and "applications cannot log in" in refusal


class PostgreSQLOfSample(PostgreSQL):
    def __init__(self, folder):
        super().__init__(folder)
        self.port = self.administrator["port"] = PROVIDER_PORT


@LONG
def test_lockouts_of_0_11_0_end_after_the_upgrade(stored_case):
    case = stored_case("lockouts")
    # By the secret's ARN, the login that the failed rotation has left in the database.
    logins = case.recorded["accepted"]
    with running_database(PostgreSQLOfSample) as database:
        for login in logins.values():
            database.add(Login(login))
        node = case.nodes[0].start()

        def works(arn):
            return database.accepts(Login(json.loads(node.client().get_secret_value(SecretId=arn)["SecretString"])))

        assert not any(map(works, logins))
        findings = [wait_for_finding(node, "rotation-lockout", arn) for arn in logins]
        with untrusting_runner(node):
            for arn, finding in zip(logins, findings):
                wait_for(lambda arn=arn: rotation(node, arn)["State"] in ("failing", "idle"), 60, "the attempt to end")
                done = command(node, *shlex.split(finding["advice"])[1:])
                # The cluster's own retry may have left nothing to retry.
                assert done.returncode == 0 or rotation(node, arn)["State"] == "idle", done.stderr
                wait_for(lambda arn=arn: works(arn), 60, "the login to work", every=0.5)


@LONG
def test_md5_password_that_the_server_refuses_is_taken_back(own_node, database):
    login = RotatedLogin(own_node, database, password_encryption="md5")
    with login.runner():
        assert 'Remove "password_encryption"' in login.cli.refusal("rotate", login.name, "--yes")
    assert database.accepts(login.first)
    login.write("put", "password_encryption", None)
    with login.runner():
        version = login.cli.json("rotate", login.name, "--yes")["version_id"]
    assert database.accepts(login.read()) and login.client.get_secret_value(SecretId=login.name)["VersionId"] == version


@pytest.mark.parametrize("way, is_abandoned", [("put", True), ("labels", False)])
def test_functions_of_users_keep_aws_rules_for_labels(node, database, way, is_abandoned):
    login = RotatedLogin(node, database)
    login.function = register(node, "any", code=zip_archive({"bootstrap": "#!/bin/sh"}))
    login.rotate_until("setSecret")
    login.write(way, "ssl", False)
    stages = login.client.describe_secret(SecretId=login.name)["VersionIdsToStages"].values()
    assert (login.state() == "idle") == (["AWSPENDING"] not in stages) == is_abandoned
    login.client.delete_secret(SecretId=login.name)


@LONG
@pytest.mark.parametrize("step", ["testSecret", "finishSecret"])
def test_password_that_was_revoked_by_hand_does_not_return(own_node, database, step):
    login = RotatedLogin(own_node, database)
    login.rotate_until(step)
    revoked = login.read("AWSPENDING")
    login.write("put", "password", new_value())
    database.set_password(login.read())
    with login.runner():
        login.wait_for_state("idle")
    assert database.accepts(login.read()) and not database.accepts(revoked)


@LONG
def test_another_account_does_not_get_the_pending_password(own_node, database):
    login = RotatedLogin(own_node, database)
    login.rotate_until("testSecret")
    shared = database.new_user()
    login.client.put_secret_value(SecretId=login.name, SecretString=json.dumps(shared))
    shared["password"] = login.read("AWSPENDING")["password"]
    with login.runner():
        login.wait_for_state("idle")
    assert database.accepts(login.read()) and not database.accepts(shared)


@LONG
def test_rollback_to_the_other_user_leaves_both_logins_working(own_node, database):
    login = RotatedLogin(own_node, database, "alternating")
    with login.runner():
        login.cli("rotate", login.name, "--function", login.function, "--yes")
    in_use = login.read()
    login.rotate_until("setSecret")
    login.cli("rollback", login.name, "--new-login")
    with login.runner():
        assert "conclave rotation abandon" in login.cli.refusal("rotate", login.name)
        assert database.accepts(in_use) and database.accepts(login.first)
        assert command(own_node, "rotation", "abandon", login.name).returncode == 0
        login.cli("rotate", login.name)
    assert database.accepts(login.read()) and database.accepts(login.first)


@LONG
def test_check_finds_an_unreported_lockout_and_confirms_a_repair_by_hand(own_node, database):
    login = RotatedLogin(own_node, database)
    login.rotate_until("setSecret")
    database.set_password(login.read("AWSPENDING"))
    Invocation(own_node, login.function).end("The connection was lost.")
    login.client.cancel_rotate_secret(SecretId=login.name)
    with login.runner():
        assert "applications cannot log in" in command(own_node, "rotation", "check", login.name).stderr
        login.wait_for_finding("rotation-lockout")
        login.write("put", "password", login.read("AWSPENDING")["password"])
        done = command(own_node, "rotation", "check", login.name)
    assert (done.returncode, done.stderr) == (0, "") and "LockedOut" not in rotation(own_node, login.name)


@LONG
def test_saved_file_rotates_and_storing_it_again_is_refused(own_node, database):
    login = RotatedLogin(own_node, database)
    saved = json.dumps(login.first, indent=2).replace("\n", "\r\n").encode("utf-8-sig")
    login.cli("set", login.name, typed=saved)
    with login.runner():
        login.cli("rotate", login.name, "--yes")
        assert "another password" in login.cli.refusal("set", login.name, typed=saved)
        assert database.accepts(login.read())
        login.write("member", "masterarn", "keeper")
        assert b"--kind postgresql-alternating-users" in login.cli.attempt("rotate", login.name).stderr
