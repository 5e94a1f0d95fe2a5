"""Whatever a session is doing, and however its right ends: it is closed, or the report says that it may remain."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import AbstractContextManager, ExitStack

import pytest

from support.databases import Database, PostgreSQL
from support.exposure import offboard
from support.functions import command, rotation
from support.grants import access, call
from support.lost_rights import LOSSES, approved, grantee
from support.marks import LONG
from support.node import Node, new_name
from support.personal_logins import Session, add_person, create_function, read_login, streaming_replica
from support.runner import running_runner
from support.session_activities import (
    SESSION_SERVERS,
    BusySessions,
    database_with_stored_code,
    hides_logins,
    says_sessions_may_remain,
)
from support.waiting import wait_for

pytestmark = [pytest.mark.about("exposure", "rotation", "runner"), LONG]

SECONDS = 120
# Those that take time come first, so that the others run meanwhile.
ENDINGS = (
    "approval_expires",
    "grant_expires",
    "approval_ends",
    "grant_on_request_is_revoked",
    "grant_to_person_is_revoked",
    "grantee_is_offboarded",
)
WITH_REQUEST = {"approval_expires", "approval_ends", "grant_on_request_is_revoked"}


@pytest.fixture(scope="module", params=SESSION_SERVERS)
def database(request: pytest.FixtureRequest) -> Iterator[Database]:
    with database_with_stored_code(request.param) as started:
        yield started


def runner_for(node: Node, database: Database) -> AbstractContextManager:
    directory = node.directory / new_name()
    return running_runner(node, directory, "--trust-file", database.authority.file, uses_test_python=False)


def new_logins(node: Node, database: Database, *names: str) -> list[str]:
    folder = new_name("folder")
    function = create_function(node, database, folder)
    for name in names:
        add_person(node, function, f"{folder}/{name}")
    return [f"{folder}/{name}" for name in names]


def request_report(node: Node, secret: str) -> str:
    """Waits until the rotation after the secret's only request is done, and returns what the command says of it."""

    def finished() -> dict | None:
        requests = call(node, None, "ListAccessRequests", IncludeEnded=True)["Requests"]
        (request,) = [request for request in requests if request["Pattern"] == secret]
        return request.get("Rotation") in ("done", "failed") and request

    request = wait_for(finished, SECONDS, "the request's rotation", every=0.3)
    done = access(node, "requests", request["RequestId"])
    report = done.stdout + done.stderr
    assert "rotation done" in report and request.get("SessionsMayRemain", False) == says_sessions_may_remain(report)
    return report


def rotation_report(node: Node, secret: str) -> str:
    """Waits for the login's second rotation, and returns the summary of `rotation show`."""

    def has_rotated() -> bool:
        return [event["Kind"] for event in rotation(node, secret)["Events"]].count("succeeded") > 1

    wait_for(has_rotated, SECONDS, "the rotation", every=0.3)
    return command(node, "rotation", "show", secret).stdout.partition("\nTIME")[0]


def test_every_activity_against_every_end_of_a_right(server, provider, database):
    with runner_for(server, database), ExitStack() as stack:
        secrets = dict(zip(ENDINGS, new_logins(server, database, *ENDINGS)))
        sessions = {}
        for ending, secret in secrets.items():
            change = LOSSES[ending](server, provider, secret)
            sessions[ending] = stack.enter_context(BusySessions(database, read_login(next(change), secret)))
            next(change, None)
        for ending, secret in reversed(secrets.items()):
            report = (request_report if ending in WITH_REQUEST else rotation_report)(server, secret)
            sessions[ending].assert_ended(report)
            assert ("performance_schema=ON" in report) == hides_logins(database)


def test_every_activity_against_the_report_of_an_offboarding(server, provider, database):
    with runner_for(server, database):
        (secret,) = new_logins(server, database, "person")
        person = grantee(server, provider, secret)
        with BusySessions(database, read_login(person.sm, secret)) as sessions:
            done = offboard(server, person.email, "--rotate", place="node")
            sessions.assert_ended(done.stdout)
    assert done.returncode == 0 and ("performance_schema=ON" in done.stdout) == hides_logins(database), done


@pytest.mark.parametrize("database", [PostgreSQL], indirect=True)
def test_session_on_a_replica_reaches_the_request_and_the_offboarding(server, provider, database):
    with runner_for(server, database):
        (secret,) = new_logins(server, database, "person")
        person, request = approved(server, provider, secret)
        with streaming_replica(database) as replica, Session(replica, read_login(person.sm, secret)) as session:
            access(server, "end", request)
            reports = [request_report(server, secret), command(server, "rotation", "check", secret).stdout]
            reports.append(offboard(server, person.email, "--rotate", place="node").stdout)
            assert session.is_open()
    for report in reports:
        assert says_sessions_may_remain(report) and "End the user's sessions there" in " ".join(report.split()), report
