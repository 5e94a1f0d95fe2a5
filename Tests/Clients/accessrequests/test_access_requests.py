"""Access on request: who may ask and approve, when it begins and ends, and where it counts."""

from __future__ import annotations

import json
import re

import pytest

from harness.clock import LIBRARY
from harness.system import write_whole
from support import audit
from support.clock import start_with_fake_clock
from support.cluster import Cluster
from support.functions import policy
from support.grants import DENIED, ROLE, OnRequest, Person, access, call, put_grant
from support.keys import outcome, user
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave, refusal
from support.regions import ARRIVES_SECONDS, AWAY, HOME, Regions
from support.sign_in import enable
from support.signing import Signer
from support.waiting import wait_for

pytestmark = pytest.mark.about("accessrequests")


@pytest.fixture
def scene(node, provider):
    return OnRequest(node, provider)


def error_of(answer):
    return answer.get("__type"), answer.get("Message") or answer.get("message")


def test_refusal_suggests_the_least_right_that_allows_the_call(node, provider):
    scene = OnRequest(node, provider, Right="write")
    assert f"request '{scene.db}' --reason" in refusal(scene.person.run("secret", "get", scene.db))
    with pytest.raises(scene.person.sm.exceptions.ClientError, match=f"request '{scene.db}' --write --reason"):
        scene.person.sm.put_secret_value(SecretId=scene.db, SecretString="x")


def test_refused_person_requests_is_approved_reads_and_ends_the_access(node, scene):
    person, approver = scene.person, scene.approver
    assert f"conclave access request '{scene.db}' --reason" in refusal(person.run("secret", "get", scene.db))
    asked = person.run("access", "request", scene.db, "--for", "30m", "--reason", "Incident\x1b[2J 1").stdout
    request = re.search(r"conclave access approve (\w+)", asked)[1]
    listed = approver.run("access", "requests").stdout
    assert f"{request}  {person.email}  read {scene.db}  30m  pending" in listed and "\x1b" not in listed
    assert person.read(scene.db) == DENIED

    assert approver.run("access", "approve", request).stdout.startswith(f"Approved for {person.email}: read {scene.db}")
    shown = person.see(request)
    assert (shown["ApprovedBy"], shown["ExpiresAt"]) == (approver.email, int(shown["ApprovedAt"]) + 1_800)
    assert [person.read(scene.db), person.read(scene.api), approver.read(scene.db)] == ["ok", DENIED, DENIED]
    assert outcome(person.sm.put_secret_value, SecretId=scene.db, SecretString="x") == DENIED
    explained = access(
        node, "explain", "--principal", person.email, "--action", "GetSecretValue", "--resource", scene.db
    )
    assert f"The approved request {request} allows it" in explained.stdout

    assert person.run("access", "end", request).returncode == 0
    assert person.read(scene.db) == DENIED
    assert person.run("access", "requests").stdout == "There are no open requests.\n"
    assert f"ended by {person.email}" in person.run("access", "requests", "--all").stdout
    audit.wait_for_records(node, "AccessRequestClosed", "--access-request", request)
    actions = [record["eventName"] for record in audit.records(node, "--access-request", request)]
    assert sorted(action for action in actions if action != "ListAccessRequests") == [
        "AccessRequestClosed",
        "ApproveAccessRequest",
        "CreateAccessRequest",
        "EndAccessRequest",
        "GetSecretValue",
    ]


def test_only_another_signed_in_member_of_the_team_answers(node, provider, scene):
    both = Person(node, provider, scene.team, scene.approvers)
    request = both.request(scene.db)
    same_address = Person(node, provider, scene.approvers, email=both.email)
    put_grant(node, Team=scene.team + "-admins", Right="admin", DurationSeconds=600)
    administrator = Person(node, provider, scene.team + "-admins")
    iam = node.client(service="iam")
    trust = {
        "Effect": "Allow",
        "Action": ["sts:AssumeRole", "sts:SetSourceIdentity"],
        "Principal": {"AWS": f"arn:aws:iam::{ACCOUNT}:role/{ROLE}"},
    }
    role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=policy(trust))["Role"]
    iam.attach_role_policy(RoleName=role["RoleName"], PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    derived = scene.approver.login.client("sts").assume_role(RoleArn=role["Arn"], RoleSessionName="derived")
    for credentials, reason in [
        (both.credentials, "your own request"),
        (same_address.credentials, "your own request"),
        (administrator.credentials, "Only a member"),
        (derived["Credentials"], "Only a member"),
        (None, "Only a member"),
        (scene.person.credentials, "no such request"),
    ]:
        for operation in ("ApproveAccessRequest", "DenyAccessRequest"):
            assert reason in error_of(call(node, credentials, operation, RequestId=request))[1]
    assert (both.read(scene.db), both.see(request)["CanApprove"]) == (DENIED, False)
    assert scene.approver.see(request)["CanApprove"]
    assert scene.approver.run("access", "deny", request).returncode == 0
    assert "not waiting" in refusal(scene.approver.run("access", "approve", request))
    assert (both.read(scene.db), both.see(request)["State"]) == (DENIED, "denied")


def test_request_must_lie_within_a_grant(node, scene):
    person = scene.person
    for members, reason in [
        ({"Pattern": scene.folder + "*"}, f"You can request: read {scene.pattern}"),
        ({"Pattern": f"ssm:/{scene.db}"}, "No grant lets you"),
        ({"Pattern": scene.db, "Right": "write"}, "No grant lets you"),
        ({"Right": "admin"}, "No grant lets you"),
        ({"Pattern": scene.db, "DurationSeconds": 3_601}, "at most 1h"),
        ({"Pattern": scene.folder + "/${aws:userid}"}, "variable"),
        ({"Pattern": scene.db, "Reason": " "}, "Give a reason"),
    ]:
        assert reason in error_of(person.call("CreateAccessRequest", **{"Reason": "r", **members}))[1]
    assert "signed in" in error_of(call(node, None, "CreateAccessRequest", Pattern=scene.db, Reason="r"))[1]
    offers = [person.call("ListRequestableAccess", Name=name)["Grants"] for name in (scene.db, "other")]
    assert [[grant["Approvers"] for grant in grants] for grants in offers] == [[scene.approvers], []]
    assert person.request(scene.db) == person.request(scene.db)


def test_overlapping_approvals_end_independently(node, provider):
    scene = OnRequest(node, provider, RotateAfter=True)
    short = scene.approved(scene.pattern, DurationSeconds=1)
    first, second = scene.approved(Reason="first"), scene.approved(Reason="second")
    wait_for(lambda: scene.person.read(scene.api) == DENIED, 30, "the short approval to end")
    assert scene.person.see(short)["State"] == "expired"
    assert "Rotation" in scene.person.see(short)
    assert scene.approver.call("EndAccessRequest", RequestId=first)["Request"]["State"] == "ended"
    assert scene.person.read(scene.db) == "ok"
    assert "no such request" in error_of(call(node, user(node).credentials, "EndAccessRequest", RequestId=second))[1]
    assert call(node, None, "EndAccessRequest", RequestId=second)["Request"]["State"] == "ended"
    assert scene.person.read(scene.db) == DENIED


def test_change_of_the_grant_or_of_the_team_ends_the_access(node, provider, scene):
    approved, pending = scene.approved(), scene.person.request(scene.api)
    provider.add_person(scene.person.subject, groups=[scene.approvers])
    before = scene.person.sm
    assert scene.person.sign_in().read(scene.db) == DENIED
    assert outcome(before.get_secret_value, SecretId=scene.db) == "ok"
    put_grant(node, Team=scene.team, Pattern=scene.pattern, Approvers=scene.approvers, MaxDurationSeconds=60)
    assert outcome(before.get_secret_value, SecretId=scene.db) == DENIED
    assert [scene.approver.see(request)["EndedBy"] for request in (approved, pending)] == ["a change of its grant"] * 2
    assert "not waiting" in error_of(scene.approver.call("ApproveAccessRequest", RequestId=pending))[1]
    audit.wait_for_records(node, "AccessRequestClosed", "--access-request", approved)
    answer = call(node, None, "PutAccessGrant", Team=scene.team, Right="read", Pattern=scene.pattern)
    assert "requires approval" in error_of(answer)[1]


@pytest.mark.parametrize("output_format", ["text", "json"])
def test_grant_and_revoke_say_that_they_end_approvals(node, scene, output_format):
    scene.approved()
    grant = ("--team", scene.team, "--read", scene.pattern, "--format", output_format)
    replaced = access(node, "grant", *grant, "--approvers", scene.approvers, "--max-duration", "2h")
    assert replaced.stderr == ""
    assert ("under the old grant have ended" if output_format == "text" else '"replaced"') in replaced.stdout
    scene.approved()
    assert scene.person.read(scene.db) == "ok"
    revoked = access(node, "revoke", *grant)
    assert "Warning" not in revoked.stderr
    ended = "requests and approvals have ended" if output_format == "text" else '"ended_approvals":true'
    assert ended in revoked.stdout
    assert scene.person.read(scene.db) == DENIED


def test_stale_read_honours_grants_but_no_approval(node, scene):
    put_grant(node, Team=scene.team, Pattern=scene.api, AcceptBypass=True)
    request = scene.approved(scene.pattern)
    key = scene.person.credentials

    def status(name, *headers):
        signer = Signer(key["AccessKeyId"], key["SecretAccessKey"], node.region)
        signed = [("X-Amz-Security-Token", key["SessionToken"]), *headers]
        return node.call("GetSecretValue", {"SecretId": name}, by=signer, signed=signed).status

    stale = ("x-conclave-consistency", "stale")
    assert [status(scene.db), status(scene.db, stale), status(scene.api, stale), status(scene.api)] == [
        200,
        400,
        200,
        200,
    ]
    reads = audit.records(node, "--access-request", request, "--action", "GetSecretValue")
    assert [record["requestParameters"]["secretId"] for record in reads] == [scene.db]


def test_requests_in_an_hour_are_limited(scene):
    for _ in range(60):
        ended = scene.person.call("EndAccessRequest", RequestId=scene.person.request(scene.db))
        assert ended["Request"]["State"] == "ended"
    assert error_of(scene.person.call("CreateAccessRequest", Pattern=scene.db, Reason="more")) == (
        "LimitExceededException",
        "A person can make 60 requests in an hour. Try again later.",
    )


def test_access_key_lists_requests_only_with_a_right(node, scene):
    request = scene.person.request(scene.db)
    assert call(node, user(node).credentials, "ListAccessRequests", IncludeEnded=True) == {"Requests": []}
    assert request in [listed["RequestId"] for listed in call(node, None, "ListAccessRequests")["Requests"]]


def test_deny_of_an_operation_counts_and_open_requests_are_limited(node, scene):
    requests = [scene.person.request(scene.db, Reason=str(number)) for number in range(20)]
    assert error_of(scene.person.call("CreateAccessRequest", Pattern=scene.db, Reason="more")) == (
        "LimitExceededException",
        "A person can have 20 open requests. End some with 'conclave access end'.",
    )
    condition = {"StringEquals": {"aws:SourceIdentity": scene.approver.email}}
    deny = {"Effect": "Deny", "Action": "conclave:ApproveAccessRequest", "Resource": "*", "Condition": condition}
    node.client(service="iam").put_role_policy(RoleName=ROLE, PolicyName="deny", PolicyDocument=policy(deny))
    assert "explicit deny" in json.dumps(scene.approver.call("ApproveAccessRequest", RequestId=requests[0]))


@LONG
def test_approval_holds_only_in_its_region_and_a_restore_ends_it(tmp_path, provider):
    regions = Regions(tmp_path)
    try:
        home, away = regions.home, regions.away
        regions.region_command(away, "accounts", "follow", HOME)
        regions.region_command(home, "accounts", "share", AWAY)
        for member in regions.nodes:
            enable(member, provider)
        wait_for(lambda: "Grant" in call(home, None, "PutAccessGrant", Team="t", Right="admin"), 60, "the level")
        scene = OnRequest(home, provider)
        scene.approved()
        assert scene.person.read(scene.db) == "ok"
        away.client().create_secret(Name=scene.db, SecretString="x")
        wait_for(lambda: scene.team in access(away, "list").stdout, ARRIVES_SECONDS, "the grant")
        assert scene.person.sign_in(node=away).read(scene.db) == DENIED
        scene.approver.sign_in(node=away)
        approved, pending = scene.approved(), scene.person.request(scene.api)
        assert scene.person.read(scene.db) == "ok"

        assert conclave("operator", "snapshot", "save", tmp_path / "snapshot", "--data-dir", away.data).returncode == 0
        regions.restore(away, tmp_path / "snapshot")
        enable(away, provider)
        assert scene.person.sign_in().read(scene.db) == DENIED
        assert [scene.person.see(request)["EndedBy"] for request in (approved, pending)] == ["a restore"] * 2
    finally:
        regions.end()


@LONG
@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_leader_whose_clock_is_behind_does_not_prolong_access(tmp_path, provider):
    """Four minutes are within the skew that the cluster tolerates. Moves the other clocks forward, since a node's
    timers stall after a jump backward.
    """
    cluster = Cluster(tmp_path)
    try:
        cluster.start(3)
        for member in cluster.nodes:
            member.kill()
        for member in cluster.nodes:
            start_with_fake_clock(member)
        cluster.wait_until_healthy()
        behind, others = cluster.leader_and_others()
        enable(behind, provider)
        scene = OnRequest(behind, provider)
        put_grant(behind, Team=scene.team, Pattern=scene.api, DurationSeconds=200, AcceptBypass=True)
        scene.approved(DurationSeconds=200)
        assert [scene.person.read(scene.db), scene.person.read(scene.api)] == ["ok", "ok"]
        for member in others:
            write_whole(member.directory / "clock", "+240\n")
        wait_for(lambda: "ok" not in [scene.person.read(scene.db), scene.person.read(scene.api)], 60, "the end")
    finally:
        cluster.end()
