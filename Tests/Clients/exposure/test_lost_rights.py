"""A personal login rotates when somebody who knows its password loses their last right to it, and not otherwise."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import pytest

from support.admin import admin_json
from support.audit import records, wait_for_records
from support.cluster import Cluster
from support.copies import OldSnapshot, command_output
from support.databases import Database, MariaDBWithoutPerformanceSchema, PostgreSQL
from support.exposure import offboard, version_count
from support.findings import findings_with_code
from support.functions import command, wait_for_event
from support.grants import OnRequest, Person, access, call, put_grant
from support.keys import SHORT
from support.lost_rights import KEPT, LOSSES, Change, approved, grantee, revoke
from support.marks import LONG
from support.node import Node, new_name
from support.personal_logins import Session, add_person, create_function, is_refused, prepared_database, read_login
from support.runner import running_runner
from support.running import running_node
from support.sign_in import enable
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure", "rotation", "runner")

SECONDS = 120
FINDING = "value-not-rotated"
REMAINING = "sessions-may-remain"


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    with prepared_database(PostgreSQL) as started:
        yield started


@contextmanager
def node_with_sign_in(folder, provider, is_audited: bool = True) -> Iterator[Node]:
    folder.mkdir(exist_ok=True)
    with running_node(folder, options=SHORT) as node:
        enable(node, provider)
        if not is_audited:
            admin_json(node, "audit", "disable")
            wait_for_records(node, "StopLogging")
        yield node


@pytest.fixture(scope="module")
def server(tmp_path_factory, provider) -> Iterator[Node]:
    with node_with_sign_in(tmp_path_factory.mktemp("lost"), provider) as node:
        yield node


def runner_for(node: Node, database: Database):
    directory = node.directory / new_name()
    return running_runner(node, directory, "--trust-file", database.authority.file, uses_test_python=False)


def new_logins(node: Node, database: Database, *names: str) -> list[str]:
    folder = new_name("folder")
    function = create_function(node, database, folder)
    secrets = [f"{folder}/{name}" for name in names]
    for secret in secrets:
        add_person(node, function, secret)
    return secrets


def wait_until_closed(sessions: dict[str, Session]) -> None:
    def still_open() -> list[str]:
        return [name for name, session in sessions.items() if session.is_open()]

    try:
        wait_for(lambda: not still_open(), SECONDS, "the end of the sessions", every=0.3)
    finally:
        assert not still_open()


def wait_for_request(node: Node, request: str) -> dict:
    def finished() -> dict | None:
        (stored,) = call(node, None, "ListAccessRequests", RequestId=request)["Requests"]
        assert "Rotation" in stored
        return stored["Rotation"] != "pending" and stored

    return wait_for(finished, SECONDS, "the rotation", every=0.3)


def check_changes(node: Node, provider, database: Database, losses: dict[str, Change], kept: dict[str, Change]) -> None:
    """Makes each change to a login of its own. The losses come last, so their rotations show that the rest was seen."""
    changes = {**kept, **losses}
    with runner_for(node, database), ExitStack() as stack:
        secrets = dict(zip(changes, new_logins(node, database, *changes), strict=True))
        sessions = {}
        for name, change in changes.items():
            steps = change(node, provider, secrets[name])
            sessions[name] = stack.enter_context(Session(database, read_login(next(steps), secrets[name])))
            assert next(steps, None) is None
        wait_until_closed({name: sessions[name] for name in losses})
        assert [name for name in kept if not sessions[name].is_open()] == []
        wait_for(lambda: all(version_count(node, secrets[name]) > 2 for name in losses), SECONDS, "the new versions")
    assert all(is_refused(database, sessions[name].login) for name in losses)
    counts = {name: version_count(node, secret) for name, secret in secrets.items()}
    assert counts == {name: 3 if name in losses else 2 for name in changes}


def test_revocation_ends_only_the_login_that_was_read(server, provider, database):
    names = ("grant_to_person_is_revoked", "approval_ends")
    kept = {"never_read": KEPT["somebody_who_never_read_is_revoked"]}
    check_changes(server, provider, database, {name: LOSSES[name] for name in names}, kept)


@LONG
def test_every_loss_rotates_once_and_no_other_change_does(server, provider, database):
    check_changes(server, provider, database, LOSSES, KEPT)
    readers = [json.dumps(record) for record in records(server, "--action", "RotateAfterLostRight")]
    assert any("The user user" in record for record in readers) and any("@example.org" in record for record in readers)


@LONG
def test_without_a_trail_the_loss_of_any_grant_rotates(provider, database, tmp_path):
    with node_with_sign_in(tmp_path, provider, is_audited=False) as node, ExitStack() as stack:
        with runner_for(node, database):
            lost, requested, untouched = new_logins(node, database, "lost", "requested", "untouched")
            person, other = grantee(node, provider, lost), grantee(node, provider, untouched)
            requester, request = approved(node, provider, requested)
            sessions = [
                stack.enter_context(Session(database, read_login(reader.sm, secret)))
                for reader, secret in ((requester, requested), (person, lost), (other, untouched))
            ]
            access(node, "end", request)
            note = wait_for_request(node, request)["RotationNote"]
        assert note.endswith("counts as read.") and [each.is_open() for each in sessions] == [False, True, True]
        assert len(call(node, None, "ListAccessRequests", IncludeEnded=True)["Requests"]) == 1
        # The new leader has only the stored holders to tell it of the revocation.
        revoke(node, "person", person.email, lost)
        node.kill()
        with runner_for(node.start(), database):
            wait_until_closed({"lost": sessions[1]})
        assert sessions[2].is_open()


@LONG
def test_gap_in_the_trail_rotates_only_the_logins_that_it_concerns(provider, database, tmp_path):
    with node_with_sign_in(tmp_path, provider) as node, runner_for(node, database), ExitStack() as stack:
        administrator = new_name("team")
        put_grant(node, Team=administrator, Right="admin")
        (older,) = new_logins(node, database, "older")
        admin_json(node, "audit", "disable")
        wait_for_records(node, "StopLogging")
        admin_json(node, "audit", "enable")
        wait_for(lambda: len(records(node, "--action", "StartLogging")) == 2, SECONDS, "the switch")
        (newer,) = new_logins(node, database, "newer")
        old, new = (stack.enter_context(Session(database, read_login(node.client(), name))) for name in (older, newer))
        # The rotation after another loss shows that the leader has seen both logins.
        check_changes(node, provider, database, {"first": LOSSES["grant_to_user_is_revoked"]}, {})
        access(node, "revoke", "--team", administrator, "--admin")
        wait_until_closed({"older": old})
        wait_for(lambda: version_count(node, older) == 3, SECONDS, "the new version")
        assert new.is_open() and version_count(node, newer) == 2


@LONG
def test_label_that_is_moved_by_hand_ends_no_access(server, provider, database):
    client = server.client()
    with runner_for(server, database):
        (secret,) = new_logins(server, database, "person")
        person = grantee(server, provider, secret)
        current = client.get_secret_value(SecretId=secret)["VersionId"]
        login = read_login(person.sm, secret)
        with database.stopped():
            pending = client.rotate_secret(SecretId=secret)["VersionId"]
            wait_for_event(server, secret, pending, "stepFailed")
            client.update_secret_version_stage(
                SecretId=secret, VersionStage="AWSCURRENT", MoveToVersionId=pending, RemoveFromVersionId=current
            )
            assert wait_for_event(server, secret, pending, "abandoned", "succeeded")["Kind"] == "abandoned"
        with Session(database, login) as session:
            revoke(server, "person", person.email, secret)
            wait_until_closed({"person": session})


@LONG
def test_lost_right_is_a_finding_until_the_login_is_rotated(server, provider, database):
    with runner_for(server, database):
        (secret,) = new_logins(server, database, "person")
    arn = server.client().describe_secret(SecretId=secret)["ARN"]
    person = grantee(server, provider, secret)
    with Session(database, read_login(person.sm, secret)) as session:
        report = " ".join(offboard(server, person.email).stdout.split())
        assert "rotates by itself; --rotate waits for that" in report
        (finding,) = wait_for(lambda: findings_with_code(server, FINDING, arn), SECONDS, "the finding", every=0.5)
        assert f"{person.email} may still use the database, although their right" in finding["text"]
        assert "No rotation has ended a revoked access" in command(server, "secret", "delete", secret).stderr
        with runner_for(server, database):
            wait_for(lambda: not findings_with_code(server, FINDING, arn), SECONDS, "its end", every=0.5)
        assert not session.is_open()


@LONG
def test_sessions_that_may_remain_are_a_finding_until_the_next_rotation(server, provider):
    with prepared_database(MariaDBWithoutPerformanceSchema) as database, runner_for(server, database):
        (secret,) = new_logins(server, database, "person")
        arn = server.client().describe_secret(SecretId=secret)["ARN"]
        person = grantee(server, provider, secret)
        assert person.read(secret) == "ok" and not findings_with_code(server, REMAINING, arn)
        revoke(server, "person", person.email, secret)
        (finding,) = wait_for(lambda: findings_with_code(server, REMAINING, arn), SECONDS, "the finding", every=0.5)
        assert person.email in finding["text"] and "performance_schema" in finding["text"]
        assert command(server, *finding["advice"].rpartition("conclave ")[2].split()).returncode == 0
        wait_for(lambda: not findings_with_code(server, REMAINING, arn), SECONDS, "its end", every=0.5)


@LONG
def test_request_for_one_login_waits_for_no_node(provider, database, tmp_path):
    """Without short schedules, the wait for a node's records is longer than this test's."""
    cluster = Cluster(tmp_path).start()
    try:
        leader, (other, _) = cluster.leader_and_others()
        enable(leader, provider)
        with runner_for(leader, database):
            (secret,) = new_logins(leader, database, "person")
            person, request = approved(leader, provider, secret)
            with Session(database, read_login(person.sm, secret)) as session:
                other.kill()
                assert f"conclave access requests {request}" in access(leader, "end", request).stderr
                assert wait_for_request(leader, request)["Rotation"] == "done" and not session.is_open()
    finally:
        cluster.end()


@LONG
def test_request_without_the_flag_rotates_no_other_secret_and_says_so(server, provider, database):
    with runner_for(server, database):
        scene = OnRequest(server, provider)
        secret = f"{scene.folder}/person"
        add_person(server, create_function(server, database, scene.folder), secret)
        plain = scene.approved(scene.db)
        assert "Rotation" not in call(server, None, "EndAccessRequest", RequestId=plain)["Request"]
        request = scene.approved(scene.pattern)
        assert [scene.person.read(name) for name in (secret, scene.db)] == ["ok", "ok"]
        access(server, "end", request)
        result = wait_for_request(server, request)
    assert (result["Rotation"], result["RotateAfter"], version_count(server, secret)) == ("done", False, 3)
    assert result["RotationNote"] == "Only personal logins are rotated, since the grant has no --rotate-after."
    assert not [finding for finding in findings_with_code(server, FINDING) if scene.db in finding["subject"]]


@LONG
def test_offboarding_rotates_the_granted_login_that_no_record_shows(provider, database, tmp_path):
    with node_with_sign_in(tmp_path, provider, is_audited=False) as node, runner_for(node, database):
        (secret,) = new_logins(node, database, "person")
        person = grantee(node, provider, secret)
        with Session(database, read_login(person.sm, secret)) as session:
            assert "no record" in offboard(node, person.email, "--dry-run").stdout
            done = offboard(node, person.email, "--rotate")
            assert f"Rotated:\n  {secret}\n" in done.stdout and not session.is_open(), done
            assert "partly-changed" not in done.stdout


@LONG
def test_restore_ends_an_approval_that_the_backup_lacks(provider, database, tmp_path):
    with node_with_sign_in(tmp_path / "original", provider) as node, ExitStack() as stack:
        with runner_for(node, database):
            requested, standing = new_logins(node, database, "requested", "standing")
            approvers = new_name("approvers")
            person = grantee(node, provider, requested, Approvers=approvers)
            kept = stack.enter_context(Session(database, read_login(grantee(node, provider, standing).sm, standing)))
            # The rotation after another loss shows that the leader has seen these grants.
            check_changes(node, provider, database, {"first": LOSSES["grant_to_user_is_revoked"]}, {})
        snapshot = OldSnapshot(node, tmp_path / "saved")
        stack.callback(snapshot.end)
        Person(node, provider, approvers).approve(person.request(requested))
        session = stack.enter_context(Session(database, read_login(person.sm, requested)))
        copy = snapshot.restore(*SHORT).start()
        with runner_for(copy, database):
            command_output(copy, "rotation", "resume")
            wait_until_closed({"requested": session})
        assert kept.is_open()


@LONG
def test_read_through_a_lost_leader_counts(provider, database, tmp_path):
    cluster = Cluster(tmp_path, options=SHORT).start()
    try:
        leader, (other, _) = cluster.leader_and_others()
        enable(other, provider)
        with runner_for(other, database):
            (secret,) = new_logins(other, database, "person")
            person = grantee(other, provider, secret)
            # The rotation after another loss shows that the leader has seen this grant.
            check_changes(other, provider, database, {"first": LOSSES["grant_to_user_is_revoked"]}, {})
            with Session(database, read_login(person.login.client(node=leader), secret)) as session:
                revoke(other, "person", person.email, secret)
                leader.kill()
                wait_until_closed({"person": session})
    finally:
        cluster.end()
