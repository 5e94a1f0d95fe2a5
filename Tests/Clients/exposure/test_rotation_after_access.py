"""A grant with --rotate-after has the cluster rotate what a person saw, once their approved access has ended."""

from __future__ import annotations

import json

import pytest

from support import audit
from support.admin import admin_json
from support.exposure import current_value, derived_session, enable_rotation, store_login, version_count
from support.findings import findings_with_code, wait_for_finding
from support.functions import rotation
from support.grants import DENIED, OnRequest, Person, call, put_grant
from support.identities import client_with_credentials
from support.keys import SHORT
from support.marks import LONG
from support.node import ACCOUNT
from support.runner import running_runner
from support.running import running_cluster
from support.sign_in import enable
from support.undo import moment, undo
from support.waiting import wait_for

pytestmark = pytest.mark.about("exposure", "rotation")

SECONDS = 120


def end(node, request: str) -> None:
    assert "Request" in call(node, None, "EndAccessRequest", RequestId=request)


def stored(node, request: str) -> dict:
    return call(node, None, "ListAccessRequests", RequestId=request).get("Requests", [{}])[0]


def wait_for_result(node, request: str) -> tuple[str, str | None]:
    wait_for(lambda: stored(node, request).get("Rotation") in ("done", "failed"), SECONDS, "the rotation", every=0.3)
    result = stored(node, request)
    return result["Rotation"], result.get("RotationNote")


def rotating_scene(node, provider) -> OnRequest:
    scene = OnRequest(node, provider, RotateAfter=True)
    for secret in (scene.db, scene.api):
        enable_rotation(node, secret)
    return scene


def test_rotates_only_what_the_approval_let_them_read(runner_server, provider):
    scene = rotating_scene(runner_server, provider)
    put_grant(runner_server, Team=scene.team, Pattern=scene.api, AcceptBypass=True)
    request = scene.approved(scene.pattern)
    seen = scene.person.sm.get_secret_value(SecretId=scene.db)["SecretString"]
    assert scene.person.read(scene.api) == "ok"
    end(runner_server, request)
    assert wait_for_result(runner_server, request) == ("done", None)
    assert current_value(runner_server, scene.db) != seen
    assert [version_count(runner_server, secret) for secret in (scene.db, scene.api)] == [2, 1]
    (record,) = audit.records(runner_server, "--access-request", request, "--action", "RotateAfterAccess")
    assert scene.db in json.dumps(record)


@LONG
@pytest.mark.parametrize("users, rotations", [("single-user", 1), ("alternating-users", 2)])
def test_old_password_fails_after_the_time_is_over(runner_server, provider, database, users, rotations):
    scene = OnRequest(runner_server, provider, RotateAfter=True)
    secret = f"{scene.folder}/login"
    store_login(runner_server, database, secret, users)
    request = scene.approved(secret, DurationSeconds=8)
    login = json.loads(scene.person.sm.get_secret_value(SecretId=secret)["SecretString"])
    assert database.accepts(login)
    note = f"Open sessions may remain, since a new password ends none: {secret}."
    assert wait_for_result(runner_server, request) == ("done", note)
    assert note in scene.person.run("access", "requests", request).stderr
    assert scene.person.read(secret) == DENIED and not database.accepts(login)
    assert database.accepts(json.loads(current_value(runner_server, secret)))
    assert version_count(runner_server, secret) == 1 + rotations


@LONG
def test_waits_for_an_overlapping_approval_but_not_for_a_later_one(runner_server, provider):
    scene = rotating_scene(runner_server, provider)
    colleague, latecomer = (Person(runner_server, provider, scene.team) for _ in range(2))
    first = scene.approved(scene.pattern)
    second = scene.approver.approve(colleague.request(scene.db))["RequestId"]
    assert {scene.person.read(scene.db), scene.person.read(scene.api), colleague.read(scene.db)} == {"ok"}
    end(runner_server, first)
    wait_for(lambda: "LastRotatedDate" in rotation(runner_server, scene.api), SECONDS, "the other rotation", every=0.3)
    assert (stored(runner_server, first)["Rotation"], version_count(runner_server, scene.db)) == ("pending", 1)
    end(runner_server, second)
    scene.approver.approve(latecomer.request(scene.db))
    assert {wait_for_result(runner_server, request) for request in (first, second)} == {("done", None)}
    assert version_count(runner_server, scene.db) == 2


@LONG
def test_a_read_under_two_approvals_counts_for_the_one_that_rotates(runner_server, provider):
    scene = rotating_scene(runner_server, provider)
    put_grant(runner_server, Team=scene.team, Pattern=scene.db, Approvers=scene.approvers)
    requests = [scene.approved(pattern) for pattern in (scene.db, scene.pattern)]
    assert scene.person.read(scene.db) == "ok"
    for request in requests:
        end(runner_server, request)
    assert wait_for_result(runner_server, requests[1]) == ("done", None)
    assert version_count(runner_server, scene.db) == 2


@LONG
def test_rotates_what_a_temporary_administrator_read_in_another_role(runner_server, provider):
    scene = rotating_scene(runner_server, provider)
    put_grant(runner_server, Team=scene.team, Right="admin", Approvers=scene.approvers, RotateAfter=True)
    created = scene.person.call("CreateAccessRequest", Right="admin", Reason="incident", DurationSeconds=40)
    request = created["Request"]["RequestId"]
    scene.approver.approve(request)
    trusted = f"arn:aws:iam::{ACCOUNT}:role/conclave-people"
    derived = client_with_credentials(runner_server, derived_session(runner_server, scene.person, trusted))
    derived.get_secret_value(SecretId=scene.db)
    end(runner_server, request)
    wait_for(lambda: version_count(runner_server, scene.db) == 2, 30, "the rotation of the first secret")
    assert version_count(runner_server, scene.api) == 1
    # The derived session outlasts the early end, since its role trusts the person without an approval.
    derived.get_secret_value(SecretId=scene.api)
    assert wait_for_result(runner_server, request) == ("done", None)
    assert [version_count(runner_server, secret) for secret in (scene.db, scene.api)] == [2, 2]


@LONG
def test_what_cannot_be_rotated_is_a_finding_until_it_is_changed(runner_server, provider):
    scene = OnRequest(runner_server, provider, RotateAfter=True)
    client = runner_server.client()
    manual = client.describe_secret(SecretId=scene.db)["ARN"]
    mixed = client.put_secret_value(SecretId=scene.api, SecretString='{"password": "first", "key": "constant"}')["ARN"]
    enable_rotation(runner_server, scene.api, "generated", "--env", "JSON_KEY=password")
    request = scene.approved(scene.pattern)
    assert {scene.person.read(scene.db), scene.person.read(scene.api)} == {"ok"}
    end(runner_server, request)
    note = f"1 not rotated: {scene.db} (its rotation is off). Partly rotated: {scene.api}."
    assert wait_for_result(runner_server, request) == ("failed", note)
    finding = wait_for_finding(runner_server, "value-not-rotated", manual, confidential=True)
    assert finding["severity"] == "warning" and scene.person.email in finding["text"] and request in finding["text"]
    assert wait_for(
        lambda: findings_with_code(runner_server, "value-partly-rotated", mixed), 60, "the advice", every=0.5
    )
    assert version_count(runner_server, scene.api) == 3
    for secret in (scene.db, scene.api):
        client.put_secret_value(SecretId=secret, SecretString="changed by hand")
    for code in ("value-not-rotated", "value-partly-rotated"):
        wait_for(lambda code=code: not findings_with_code(runner_server, code), 60, "the finding's end", every=0.5)


@LONG
def test_known_value_is_a_finding_again_when_an_undo_returns_it(runner_server, provider):
    scene = OnRequest(runner_server, provider, RotateAfter=True)
    client = runner_server.client()
    late, early = (client.describe_secret(SecretId=name)["ARN"] for name in (scene.db, scene.api))
    request = scene.approved(scene.pattern)
    assert {scene.person.read(scene.db), scene.person.read(scene.api)} == {"ok"}
    since = moment()

    def wait_for_findings(*expected: str) -> None:
        def reported() -> set[str]:
            return {arn for arn in (late, early) if findings_with_code(runner_server, "value-not-rotated", arn)}

        wait_for(lambda: reported() == set(expected), 60, f"findings for {expected}", every=0.5)

    client.put_secret_value(SecretId=early, SecretString="changed during the access")
    end(runner_server, request)
    wait_for_findings(late)
    client.put_secret_value(SecretId=late, SecretString="changed after the access")
    wait_for_findings()
    undo(runner_server, since, "--prefix", scene.folder)
    wait_for_findings(late, early)
    for arn in (late, early):
        client.put_secret_value(SecretId=arn, SecretString="changed again")
    wait_for_findings()


@pytest.fixture
def cluster(tmp_path, provider):
    with running_cluster(tmp_path, options=SHORT) as made:
        enable(made.nodes[0], provider)
        admin_json(made.nodes[0], "audit", "enable")
        yield made


@LONG
def test_a_new_leader_finishes_the_rotation_and_does_not_repeat_it(cluster, provider, tmp_path):
    leader, (node, _) = cluster.leader_and_others()
    enable(node, provider)
    with running_runner(node, tmp_path / "first"):
        scene = rotating_scene(node, provider)
    request = scene.approved(scene.pattern)
    assert scene.person.read(scene.db) == "ok"
    end(node, request)
    wait_for(lambda: rotation(node, scene.db)["State"] == "waiting", SECONDS, "the rotation's start", every=0.3)
    leader.kill()
    wait_for(lambda: cluster.leader() is not leader, SECONDS, "another leader", every=0.2)
    with running_runner(node, tmp_path / "second"):
        result, note = wait_for_result(node, request)
    # The lost leader's records may be incomplete, so the unread secret is rotated as well.
    assert result == "done" and "may be missing" in note and "everything that the request covered" in note
    assert [version_count(node, secret) for secret in (scene.db, scene.api)] == [2, 2]


@LONG
def test_rotates_everything_covered_if_the_trail_was_off(cluster, provider, tmp_path):
    node = cluster.nodes[0]
    with running_runner(node, tmp_path):
        scene = rotating_scene(node, provider)
        request = scene.approved(scene.db)
        admin_json(node, "audit", "disable")
        audit.wait_for_records(node, "StopLogging")
        assert scene.person.read(scene.db) == "ok"
        admin_json(node, "audit", "enable")
        end(node, request)
        result, note = wait_for_result(node, request)
    assert result == "done" and note.startswith("The audit trail was off from")
    assert [version_count(node, secret) for secret in (scene.db, scene.api)] == [2, 1]
