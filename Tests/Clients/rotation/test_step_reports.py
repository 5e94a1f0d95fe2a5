"""Decisions rest on a step's typed report, and agree with what release 0.13.0 read out of its message."""

from __future__ import annotations

import json
import socket

import pytest

from support.certificates import Authority
from support.database_program import next_login, program_output
from support.databases import Database, MariaDB, PostgreSQL, running_database
from support.functions import Invocation, command, make_role, register, rotation, wait_for_event
from support.marks import LONG
from support.node import new_name, new_value
from support.release import previous_executable
from support.runner import running_runner
from support.running import running_node
from support.stopped_rotation import RotatedLogin
from support.valkey import Servers

pytestmark = pytest.mark.about("rotation", "runner")

HANDLER = "conclave.postgresql-single-user"
REFUSAL = "Login failed: AWSCURRENT at db:5432: password authentication failed"


@pytest.fixture(scope="module", params=["postgres", "mariadb", "redis"])
def server(request, tmp_path_factory):
    if request.param != "redis":
        with running_database(PostgreSQL if request.param == "postgres" else MariaDB) as database:
            yield database
        return
    folder = tmp_path_factory.mktemp("valkey")
    servers = Servers(request.param, folder, Authority(folder))
    yield servers.start()
    servers.end()


@pytest.fixture
def closed_port():
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield reserved.getsockname()[1]


def works(login):
    return {"WorkingLogins": [login]}


def fails(stage, refusal=None):
    return {"FailedStage": stage} | ({"Refusal": refusal} if refusal else {})


def outcomes(server, closed_port):
    """Yields each kind of request to `conclave-database` with the report that it must give, apart from notes."""
    is_sql = isinstance(server, Database)
    user = server.new_user()
    wrong, pending = next_login(user, "single"), next_login(user, "single")
    administered = {"users": "alternating" if is_sql else "single", "administrator": server.administrator}
    usual = {"current": user} | ({} if is_sql else administered)
    wrong_administrator = next_login(server.administrator, "single")
    yield usual, works("current")
    yield usual | administered, works("current")
    yield usual | {"action": "unknown"}, fails("request")
    yield usual | {"current": user.with_changes(port="none")}, fails("secret")
    yield {"current": user.with_changes(port=closed_port)}, fails("network")
    yield usual | {"trust": "/dev/null", "current": user.with_changes(ssl=True)}, fails("connection")
    yield usual | {"current": wrong}, fails("login", "current")
    yield usual | administered | {"administrator": wrong_administrator}, fails("login", "administrator")
    yield usual | administered | {"administrator": server.new_user()}, fails("rights")
    if is_sql:
        yield {"current": wrong, "pending": user}, works("pending")
        yield {"current": wrong, "previous": user, "isFirstRotation": True}, fails("login", "repairable")
        yield usual | {"action": "test", "pending": pending}, fails("login", "pending")
        yield {"current": user.with_changes(masterarn="ignored")}, works("current")
        yield usual | {"action": "login"}, works("current")
    else:
        yield usual | {"current": user.with_changes(username="nobody")}, fails("login", "disabledUser")
        yield usual | {"current": server.new_user("off")}, fails("login", "disabledUser")
        yield usual | {"current": server.new_user("nopass")}, fails("login")
        yield {"current": wrong}, fails("login", "current")
    yield usual | {"action": "set", "pending": pending}, works("current")
    yield usual | {"action": "test", "pending": pending}, works("pending")
    yield usual | {"action": "set", "current": wrong, "pending": pending}, works("pending")


def end_test(node, *, handler=HANDLER, role=None, password=None, **result):
    """Ends the first test of a new rotation as a runner would. Returns DescribeRotation's response."""
    login = {"engine": "postgres", "host": "db", "username": new_name(), "password": password or new_value()}
    client, function = node.client(), register(node, handler, Role=role)
    name = client.create_secret(Name=new_name(), SecretString=json.dumps(login))["Name"]
    rules = {"AutomaticallyAfterDays": 30}
    client.rotate_secret(SecretId=name, RotationLambdaARN=function, RotationRules=rules, RotateImmediately=False)
    Invocation(node, function).end(**result)
    return rotation(node, name)


def last_report(status):
    return status["Events"][-1].get("Report", {})


@LONG
def test_every_outcome_decides_alike_as_a_report_and_as_a_message(node, server, closed_port):
    is_sql, role = isinstance(server, Database), make_role(node)
    usual = {"engine": server.kind if is_sql else "valkey", "users": "single", "action": "check"}
    for changes, expected in outcomes(server, closed_port):
        request = usual | changes
        trust = request.pop("trust", (server if is_sql else server.servers).authority.file)
        output = program_output(json.dumps(request), SSL_CERT_FILE=str(trust))
        message, report = output["message"], {name: value for name, value in output["report"].items() if value}
        assert {name: value for name, value in report.items() if name != "Notes"} == expected, message

        kind = "error" if "FailedStage" in report else "message"
        typed = end_test(node, role=role, report=report, **{kind: "Other words."})
        parsed = end_test(node, role=role, error_type="DatabaseError", **{kind: message})
        assert last_report(typed) == report
        if request["action"] == "check":
            is_refused = report.get("Refusal") in ("current", "disabledUser") or report.get("WorkingLogins") == [
                "pending"
            ]
            assert ("LockedOut" in typed) == ("LockedOut" in parsed) == is_refused, message
        else:
            # Only the message of a check names its login.
            report.pop("WorkingLogins", None)
        assert last_report(parsed) == report, message


@LONG
@pytest.mark.parametrize("server", ["postgres"], indirect=True)
@pytest.mark.parametrize("old", ["node", "runner"])
def test_lockout_is_found_beside_the_last_release(tmp_path, server, old):
    binaries = {"node": None, "runner": None} | {old: previous_executable()}
    with running_node(tmp_path, binary=binaries["node"]) as node:
        login = RotatedLogin(node, server)
        options = {"uses_test_python": False, "binary": binaries["runner"]}
        with running_runner(node, tmp_path, "--trust-file", login.trust_file, **options):
            version = login.client.rotate_secret(SecretId=login.name, RotationLambdaARN=login.function)["VersionId"]
            wait_for_event(node, login.name, version, "succeeded")
            server.set_password(next_login(login.read(), "single"))
            assert command(node, "rotation", "check", login.name).returncode == 1
            assert rotation(node, login.name)["LockoutCause"] == "refused"
            server.set_password(login.read())
            assert command(node, "rotation", "check", login.name).returncode == 0
            assert "LockedOut" not in rotation(node, login.name)


def test_phrases_decide_nothing_beside_a_report(node):
    status = end_test(node, error=REFUSAL, report=fails("network"))
    assert "LockedOut" not in status and last_report(status) == fails("network")


def test_other_functions_report_only_notes(node):
    handler = "conclave.url"
    for report in (None, fails("login", "current")):
        assert last_report(end_test(node, handler=handler, error=REFUSAL, report=report)) == {}
    message = "Login: AWSCURRENT works. Note: no session of the user is left. Note: mind the cache."
    status = end_test(node, handler=handler, message=message, report=works("current") | {"NoSessionsLeft": True})
    assert last_report(status) == {"Notes": ["mind the cache"]}


def test_notes_are_masked_and_limited(node):
    password = new_value()
    report = {"RemainingSessions": f"see {password}", "Notes": [f"it is {password}\n", *["x " * 200] * 50]}
    stored = last_report(end_test(node, password=password, message="Done.", report=report))
    assert stored["RemainingSessions"] == "see ***" and stored["Notes"][0] == "it is *** "
    assert sum(map(len, stored["Notes"])) <= 600


def test_report_is_withheld_from_a_function_that_may_not_read_the_value(node):
    role = make_role(node, ["secretsmanager:DescribeSecret"])
    assert (
        last_report(end_test(node, role=role, message="Done.", report=works("current") | {"Notes": ["a guess"]})) == {}
    )
