"""A grant has its intended effect or says why not: warnings, named approvers, and sessions under an approval."""

from __future__ import annotations

import json

import pytest

from support.functions import policy
from support.grants import DENIED, ROLE, OnRequest, Person, access, call, new_folder, put_grant
from support.identities import client_with_credentials
from support.keys import new_account_root, outcome
from support.marks import LONG
from support.node import ACCOUNT, new_name
from support.operator import conclave
from support.sign_in import enable
from support.sign_in_roles import administer
from support.signing import Signer

pytestmark = pytest.mark.about("accessrequests", "explain", "signin")

ENDED = "UnrecognizedClientException"


@pytest.fixture
def team():
    return new_name("team")


def listed_warnings(node, name):
    rows = call(node, None, "ListAccessGrants")["Grants"]
    return " ".join(warning for row in rows if row["Name"] == name for warning in row.get("Warnings", []))


@LONG
def test_list_warns_of_a_bypass_while_it_lasts(node, team):
    folder = new_folder(node, "key")
    put_grant(node, Team=team, Pattern=f"{folder}/key", Approvers="leads")
    assert access(node, "grant", "--team", team, "--read", f"{folder}/*", "--for", "1h", "--yes").stderr == ""
    warning = f"can be bypassed: the grant of read on {folder}/* to the team {team} allows the same without approval"
    assert warning in access(node, "list").stderr
    call(node, None, "DeleteAccessGrant", Team=team, Right="read", Pattern=f"{folder}/*")
    assert listed_warnings(node, team) == ""


@LONG
def test_bypass_through_a_persons_team_or_a_written_policy_is_reported(node, provider, team):
    put_grant(node, Team=team, Pattern="a/*")
    person = Person(node, provider, team)
    assert team in access(node, "grant", "--person", person.email, "--read", "a/key", "--approvers", "leads").stderr
    assert person.email in access(node, "grant", "--team", team, "--write", "a/*").stderr

    put_grant(node, Team=team, Pattern="b/key", Approvers="leads")
    put_grant(node, Team=team + "2", Pattern="b/key", Approvers="leads")
    assert administer(node, "grant", "--group", team, "--role", team).stderr == ""
    warning = f"can sign in to the role {team}"
    written = policy(
        {"Effect": "Allow", "Action": "secretsmanager:*", "Resource": "arn:aws:secretsmanager:*:*:secret:b/*"}
    )
    node.client(service="iam").put_role_policy(RoleName=team, PolicyName="written", PolicyDocument=written)
    assert warning in listed_warnings(node, team) and listed_warnings(node, team + "2") == ""
    assert f"{team}2 can be bypassed" in administer(node, "grant", "--group", team + "2", "--role", team).stderr
    put_grant(node, Person="ann@other.example", Pattern="b/key", Approvers="leads")
    assert "ann@other.example can be" in administer(node, "grant", "--domain", "other.example", "--role", team).stderr


@LONG
def test_name_that_matches_nobody_is_reported(own_node, provider):
    enable(own_node, provider, "--groups-claim", "roles", "--name-claim", "preferred_username")
    for option, name, reason in [
        ("--person", "alice@example.org", "only verified addresses count"),
        ("--person", "<b@example.org>", "part of the name"),
        ("--person", "d@example.org,", "part of the name"),
        ("--team", "ops ", "part of the name"),
    ]:
        assert reason in access(own_node, "grant", option, name, "--admin").stderr
        assert reason in listed_warnings(own_node, name)
        access(own_node, "revoke", option, name, "--admin")
    assert "part of the name" in administer(own_node, "grant", "--group", "ops ", "--role", "ops").stderr
    assert "part of the name" in listed_warnings(own_node, "ops ")


@LONG
def test_each_named_person_and_team_can_approve(node, provider, team):
    secret = f"{new_folder(node, 'db')}/db"
    by_address, by_subject, member = (
        Person(node, provider, *teams, signs_in=False) for teams in ([], [], [team + "1"])
    )
    people = ("--approver-person", by_address.email.upper(), "--approver-person", by_subject.subject)
    teams = ("--approvers", team + "1")
    grant = ("grant", "--team", team, "--read", secret)
    assert f"the person {by_address.email} or " in access(node, *grant, *people, *teams).stdout
    assert access(node, *grant, *teams, *people).stdout.startswith("Already granted")
    requester = Person(node, provider, team)
    label = requester.call("ListRequestableAccess")["Grants"][0]["Approvers"]
    impostor = Person(node, provider, team, label, by_address.email, email=by_address.email, email_verified=False)
    for approver, asked in zip((by_address, by_subject, member), (label, by_address.email, team + "1")):
        request = requester.request(secret, Approvers=asked)
        assert "no such request" in json.dumps(impostor.call("ApproveAccessRequest", RequestId=request))
        assert requester.read(secret) == DENIED
        approver.sign_in().approve(request)
        assert requester.read(secret) == "ok"
        approver.call("EndAccessRequest", RequestId=request)


@LONG
def test_offboard_lists_the_grants_that_the_person_approves(node, provider, team):
    leaver = Person(node, provider, signs_in=False)
    put_grant(node, Team=team, Pattern="db", ApproverPeople=[leaver.email], MaxDurationSeconds=60)
    leaver.sign_in()
    report = conclave("access", "offboard", leaver.email, **node.client_environment()).stdout
    assert team in report.partition("as an approver")[2]


def test_differing_teams_of_approvers_are_refused(node, team):
    grant = ("grant", "--team", team, "--admin", "--approvers", "sec", "--approvers")
    done = conclave("access", *grant, "sre", **node.client_environment())
    assert done.returncode != 0 and "Give --approvers once" in done.stderr
    assert "after approval by sec," in access(node, *grant, "sec").stdout


def test_unusable_list_of_approvers_makes_no_grant(node, team):
    hour = {"MaxDurationSeconds": 3_600}
    for members in [
        {"ApproverPeople": [], **hour},
        {"ApproverPeople": ["a"]},
        {"ApproverPeople": ["a"], "Approvers": "b", **hour},
        {"ApproverPeople": ["*@example.org"], **hour},
        {"ApproverTeams": [str(number) for number in range(21)], **hour},
        {"ApproverTeams": [letter * 255 for letter in "abcdefgh"], **hour},
    ]:
        answer = call(node, None, "PutAccessGrant", Team=team, Right="admin", **members)
        assert answer.get("__type") == "ValidationException", members
    own = call(node, None, "PutAccessGrant", Person="ann", Right="admin", ApproverPeople=["ann"], **hour)
    assert "Nobody could approve" in json.dumps(own)


def test_unverified_address_on_either_side_rules_out_an_approver(node, provider, team):
    put_grant(node, Team=team, Pattern="db", Approvers=team)
    claims = [
        {"email": "ann@example.org"},
        {"email": "Ann@example.org", "email_verified": False},
        {"preferred_username": "ANN@example.org"},
    ]
    accounts = [Person(node, provider, team, **own) for own in claims]
    colleague = Person(node, provider, team, email_verified=False)
    for requester in accounts:
        request = requester.request("db")
        for approver in accounts:
            assert "your own request" in json.dumps(approver.call("ApproveAccessRequest", RequestId=request))
        colleague.approve(request)


def approve_admin(node, scene):
    put_grant(node, Team=scene.team, Right="admin", Approvers=scene.approvers)
    request = scene.person.call("CreateAccessRequest", Right="admin", Reason="incident")["Request"]["RequestId"]
    scene.approver.approve(request)
    return request


def assume_new_role(node, credentials, trusted=ACCOUNT, iam=None):
    iam = iam or node.client(service="iam")
    trust = policy({"Effect": "Allow", "Principal": {"AWS": trusted}, "Action": "sts:AssumeRole"})
    role = iam.create_role(RoleName=new_name("role"), AssumeRolePolicyDocument=trust)["Role"]
    iam.attach_role_policy(RoleName=role["RoleName"], PolicyArn="arn:aws:iam::aws:policy/AdministratorAccess")
    sts = client_with_credentials(node, credentials, "sts")
    return sts.assume_role(RoleArn=role["Arn"], RoleSessionName="derived")["Credentials"]


@pytest.mark.parametrize("cause", ["end", *(pytest.param(it, marks=LONG) for it in ("revoke", "change"))])
def test_sessions_end_with_the_approval_that_allowed_them(node, provider, cause):
    scene = OnRequest(node, provider)
    request = approve_admin(node, scene)
    derived = assume_new_role(node, scene.person.credentials)
    other_iam = client_with_credentials(node, new_account_root(node).credentials, "iam")
    chained = assume_new_role(node, derived, iam=other_iam)
    # A trust policy that names the role needs no approval.
    independent = assume_new_role(node, scene.person.credentials, f"arn:aws:iam::{ACCOUNT}:role/{ROLE}")
    clients = [client_with_credentials(node, key) for key in (derived, chained, independent)]
    assert [outcome(client.list_secrets) for client in clients] == ["ok"] * 3

    def stale_status(key):
        signer = Signer(key["AccessKeyId"], key["SecretAccessKey"], node.region)
        signed = [("X-Amz-Security-Token", key["SessionToken"]), ("x-conclave-consistency", "stale")]
        return node.call("GetSecretValue", {"SecretId": scene.db}, by=signer, signed=signed).status

    stale_statuses = [stale_status(derived), stale_status(independent)]
    if cause == "end":
        scene.approver.call("EndAccessRequest", RequestId=request)
    elif cause == "revoke":
        call(node, None, "DeleteAccessGrant", Team=scene.team, Right="admin")
    else:
        put_grant(node, Team=scene.team, Right="admin", Approvers="others", AcceptBypass=True)
    assert [outcome(client.list_secrets) for client in clients] == [ENDED, ENDED, "ok"]
    assert stale_statuses == [400, 200]
    approve_admin(node, scene)
    assert outcome(clients[0].get_secret_value, SecretId=scene.db) == ENDED
