"""A personal login's rotation in a cluster: it generates its own password, and its commands tell what is left."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest

from support.databases import Database, PostgreSQL
from support.functions import command, rotation, wait_for_event
from support.marks import LONG
from support.node import Node, new_name, new_value
from support.personal_logins import add_person, create_function, is_refused, read_login
from support.runner import running_runner
from support.session_activities import SESSION_SERVERS, BusySessions, database_with_stored_code, hides_logins
from support.waiting import wait_for

pytestmark = pytest.mark.about("rotation", "runner")

MAY_REMAIN = "open sessions may remain: "
only_postgresql = pytest.mark.parametrize("database", [PostgreSQL], indirect=True)


@pytest.fixture(scope="module")
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with database_with_stored_code(request.param) as started:
        yield started


def runner_for(node: Node, database: Database):
    directory = node.directory / new_name()
    return running_runner(node, directory, "--trust-file", database.authority.file, uses_test_python=False)


@pytest.fixture
def secret(own_node: Node, database: Database) -> str:
    folder = new_name("folder")
    with runner_for(own_node, database):
        add_person(own_node, create_function(own_node, database, folder), f"{folder}/person")
    return f"{folder}/person"


def succeed(node: Node, *arguments: str) -> str:
    done = command(node, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


@pytest.mark.parametrize(
    "database",
    [pytest.param(*s.values, id=s.id, marks=[*s.marks, *[LONG] * (s.id != "mariadb")]) for s in SESSION_SERVERS],
    indirect=True,
)
def test_secret_rotate_ends_every_activity_or_says_that_it_may_remain(own_node, database, secret):
    with runner_for(own_node, database), BusySessions(database, read_login(own_node.client(), secret)) as sessions:
        output = succeed(own_node, "secret", "rotate", secret)
        sessions.assert_ended(output)
        assert output.count("Note: ") == hides_logins(database)
        for action in ("show", "check"):
            output = succeed(own_node, "rotation", action, secret)
            assert (MAY_REMAIN in output) == ("performance_schema=ON" in output) == hides_logins(database)
    assert database.accepts(read_login(own_node.client(), secret))


@LONG
@only_postgresql
def test_notes_of_every_step_and_the_evidence_outlast_later_checks(own_node, database, secret):
    client = own_node.client()
    login = read_login(client, secret)
    role = new_name("role").replace("-", "_")
    database.sql(
        f"CREATE ROLE {role}",
        f"GRANT {role} TO keeper WITH ADMIN OPTION",
        f"SET ROLE keeper; GRANT {role} TO {login['username']}",
    )
    client.put_secret_value(SecretId=secret, SecretString=json.dumps(login.with_changes(dbname="missing")))
    with runner_for(own_node, database):
        outputs = [succeed(own_node, "secret", "rotate", secret)]
        while any(event["Kind"] == "started" for event in rotation(own_node, secret)["Events"]):
            succeed(own_node, "rotation", "check", secret)
        for _ in range(3):
            succeed(own_node, "rotation", "check", secret)
    shown = json.loads(succeed(own_node, "rotation", "show", secret, "--format", "json"))
    outputs += [succeed(own_node, "rotation", "show", secret).partition("\nTIME")[0], " ".join(shown["notes"])]
    for output in outputs:
        assert "has lost the roles" in output and "the runner could not log in" in output
        assert "session" not in output


@LONG
@only_postgresql
def test_rotation_never_sets_a_password_that_a_writer_has_chosen(own_node, database, secret):
    client = own_node.client()

    def holder(label: str) -> str | None:
        versions = client.describe_secret(SecretId=secret)["VersionIdsToStages"]
        return next((version for version, labels in versions.items() if label in labels), None)

    def stage(version: str) -> None:
        former = {"RemoveFromVersionId": holder("AWSPENDING")} if holder("AWSPENDING") else {}
        client.update_secret_version_stage(
            SecretId=secret, VersionStage="AWSPENDING", MoveToVersionId=version, **former
        )

    def write(label: str, **members: str) -> dict:
        chosen = first.with_changes(password=new_value())
        client.put_secret_value(SecretId=secret, SecretString=json.dumps(chosen), VersionStages=[label], **members)
        return chosen

    def assert_replaced(*known: dict) -> None:
        assert database.accepts(read_login(client, secret)) and "RemainingSessions" not in rotation(own_node, secret)
        assert all(is_refused(database, login) for login in known)

    first, first_version = read_login(client, secret), holder("AWSCURRENT")
    with runner_for(own_node, database):
        for _ in range(2):
            succeed(own_node, "secret", "rotate", secret)
        # The second time, the current version is a revision of the staged one.
        for _ in range(2):
            current = read_login(client, secret)
            stage(first_version)
            succeed(own_node, "secret", "rotate", secret)
            assert_replaced(first, current)
        chosen = write("AWSPENDING")
        succeed(own_node, "secret", "rotate", secret)
        assert_replaced(chosen)

    # A rotation that waits for a runner shows the ID of its version.
    for label in ("AWSPENDING", "AWSCURRENT"):
        current = read_login(client, secret)
        version = client.rotate_secret(SecretId=secret)["VersionId"]
        chosen = write(label, ClientRequestToken=version)
        with runner_for(own_node, database):
            if label == "AWSCURRENT":
                # A moved label does not finish the rotation, so it takes another one.
                wait_for_event(own_node, secret, version, "abandoned")
                succeed(own_node, "secret", "rotate", secret)
            else:
                wait_for_event(own_node, secret, version, "succeeded")
            wait_for(lambda: rotation(own_node, secret)["State"] == "idle", 60, "the rotation's end")
        assert_replaced(chosen, current)
