"""A grant that somebody has revoked stays revoked, whatever file is applied."""

from __future__ import annotations

import json

import pytest

from support.apply import apply, on_node
from support.audit import records
from support.failover_calls import promote
from support.grants import DENIED, Person, access, call, new_folder
from support.keys import user
from support.marks import LONG, long_cases
from support.node import new_name
from support.operator import conclave
from support.regions import ARRIVES_SECONDS
from support.waiting import wait_for

pytestmark = pytest.mark.about("apply")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def new_grantee(node, kind):
    name = new_name(kind)[:30]
    if kind == "user":
        node.client(service="iam").create_user(UserName=name)
    return {"github": f"acme/{name}", "branch": "main"} if kind == "github" else {kind: name}


def by_hand(node, verb, grantee, *more):
    return access(node, verb, *(f"--{key}={value}" for key, value in grantee.items()), "--read", "a", *more)


def patterns(node, grantee):
    rows = call(node, None, "ListAccessGrants")["Grants"]
    return [row["Pattern"] for row in rows if row["Name"] in grantee.values()]


@pytest.mark.parametrize("kind", ["user", *long_cases("team", "github")])
def test_revoked_grant_waits_for_a_grant_by_hand(node, write, kind):
    grantee = new_grantee(node, kind)
    apply(node, write(grants=[grantee | {"read": "a"}]), "--yes")
    assert "applying the file fails" in by_hand(node, "revoke", grantee).stderr

    file = write(grants=[grantee | {"read": ["a", "b"]}])
    report = json.loads(apply(node, file, "--yes", "--format", "json", status=2).splitlines()[0])
    assert any(" read a was revoked by arn:aws:iam::" in line for line in report["drift"])
    assert patterns(node, grantee) == ["b"]

    # The second revocation has no run of apply before it.
    by_hand(node, "grant", grantee)
    by_hand(node, "revoke", grantee)
    on_node(node, file, "--yes", status=2)
    by_hand(node, "grant", grantee)
    apply(node, file, "--yes")
    apply(node, write(grants=[]), "--yes")
    assert patterns(node, grantee) == []


@LONG
@pytest.mark.parametrize("run", [apply, on_node])
def test_revocation_follows_a_renamed_file_until_that_drops_the_grant(node, write, tmp_path, run):
    grantee = new_grantee(node, "team")
    grants = [grantee | {"read": "a"}]
    run(node, write(grants=grants), "--yes")
    by_hand(node, "revoke", grantee)
    renamed = tmp_path / "renamed.yaml"
    name = new_name("renamed")

    def apply_renamed(grants, *options, status=0):
        renamed.write_text(json.dumps({"name": name, "grants": grants}))
        return run(node, renamed, *options, status=status)

    assert "keep     the revocation of" in apply_renamed(grants, "--yes", status=2)
    run(node, write(grants=[]), "--yes")
    apply_renamed(grants, "--yes", status=2)
    assert patterns(node, grantee) == []
    apply_renamed([], "--dry-run")
    assert "forget   the revocation of" in apply_renamed([])
    apply_renamed(grants, "--yes")
    assert patterns(node, grantee) == ["a"]
    apply_renamed([], "--yes")


@LONG
@pytest.mark.parametrize("place", ["api", "node"])
def test_offboarded_person_stays_out(node, provider, write, place):
    secret = f"{new_folder(node, 'db')}/db"
    person = Person(node, provider, team := new_name("team"), signs_in=False)
    file = write(grants=[{"person": person.email, "read": secret}, {"team": team, "read": "other"}])
    apply(node, file, "--yes")
    person.sign_in()
    access(node, "offboard", person.email, *(["--data-dir", node.data] if place == "node" else []))
    output = " ".join(apply(node, file, "--yes", status=2).split())
    assert f"was revoked by {'an operator' if place == 'node' else 'arn:'}" in output
    assert person.sign_in().read(secret) == DENIED


@LONG
def test_timed_grant_does_not_end_a_revocation(node, write):
    grantee = new_grantee(node, "team")
    file = write(grants=[grantee | {"read": "a"}])
    apply(node, file, "--yes")
    for _ in range(2):
        by_hand(node, "grant", grantee, "--for", "1h")
        by_hand(node, "revoke", grantee)
        apply(node, file, "--yes", status=2)
    assert patterns(node, grantee) == []


def test_changes_by_hand_are_audited_as_calls_to_iam(node):
    grantee = new_grantee(node, "user")
    name = grantee["user"]
    by_hand(node, "grant", grantee)
    by_hand(node, "revoke", grantee)
    admin = "arn:aws:iam::aws:policy/AdministratorAccess"
    node.client(service="iam").attach_user_policy(UserName=name, PolicyArn=admin)
    assert call(node, None, "EditPolicyGrant", UserName=name, RemovePolicyName="AdministratorAccess")["Changed"]

    def parameters(action):
        (record,) = [one for one in records(node, "--action", action) if name in str(one)]
        assert record["eventSource"].startswith("iam.") and record["requestParameters"]["userName"] == name
        return record["requestParameters"]

    put = parameters("PutUserPolicy")
    assert "secretsmanager:GetSecretValue" in put["policyDocument"]
    assert parameters("DeleteUserPolicy")["policyName"] == put["policyName"]
    assert parameters("DetachUserPolicy")["policyArn"] == admin


def test_older_plan_and_lesser_caller_cannot_undo_a_revocation(node):
    grantee = new_grantee(node, "user")
    name = grantee["user"]

    def plan(*grants):
        return call(node, None, "PlanAccessGrants", query=json.dumps({"name": name, "grants": grants}))

    (addition,) = plan({"kind": "user", "name": name, "right": "read", "pattern": "a"})["changes"]
    assert call(node, None, "ApplyAccessGrant", **addition) == {}
    by_hand(node, "revoke", grantee)
    assert "has changed since" in str(call(node, None, "ApplyAccessGrant", **addition))
    (ending,) = plan()["revocation_changes"]
    assert "iam:PutUserPolicy" in str(call(node, user(node, "conclave:*").credentials, "ApplyAccessGrant", **ending))


@LONG
def test_revocation_survives_a_promotion(standby, write):
    home, away = standby.home, standby.away
    grantee = new_grantee(home, "github")
    file = write(grants=[grantee | {"read": "a"}])
    on_node(home, file, "--yes")
    by_hand(home, "revoke", grantee)
    check = ("apply", file, "--dry-run", "--data-dir", away.data)
    wait_for(lambda: "was revoked" in conclave(*check).stdout, ARRIVES_SECONDS, "the revocation to arrive")
    home.kill()
    promote(standby)
    assert "was revoked" in on_node(away, file, "--yes", status=2)
    assert patterns(away, grantee) == []
