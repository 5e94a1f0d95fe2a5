"""PutAccessGrant replaces a grant in one write, and the audit trail says which grant a call was about."""

from __future__ import annotations

import pytest

from support.functions import policy
from support.grants import DENIED, OnRequest, call, put_grant
from support.node import new_name
from support.operator import conclave

pytestmark = pytest.mark.about("explain", "audit")


@pytest.fixture(scope="module")
def node(sign_in_node):
    return sign_in_node


def grants_of(node, team):
    return [row for row in call(node, None, "ListAccessGrants")["Grants"] if row["Name"] == team]


def edit(node, grant, key=None, **members):
    same = {"Team": grant["Name"], "Right": grant["Right"], "Pattern": grant["Pattern"]}
    return call(node, key, "PutAccessGrant", ReplacesGrantId=grant["GrantId"], **{**same, **members})


@pytest.fixture
def grant(node):
    team = new_name("team")
    put_grant(node, Team=team, Pattern="prod/*", DurationSeconds=5000, RequireMfa=True)
    return grants_of(node, team)[0]


def test_edit_replaces_the_grant_keeps_its_expiry_and_is_recorded(node, grant):
    answer = edit(node, grant, Pattern="prod/shop/*", Approvers="leads", KeepExpiry=True)
    assert answer["Replaced"]["Pattern"] == "prod/*" and "prod/*" not in str(answer["Warnings"])
    (new,) = grants_of(node, grant["Name"])
    assert (new["Pattern"], new["ExpiresAt"], new["Approvers"]) == ("prod/shop/*", grant["ExpiresAt"], "leads")
    found = conclave("audit", "search", "--action", "PutAccessGrant", **node.client_environment()).stdout
    assert f"team={grant['Name']} right=read pattern=prod/shop/* replaces=the grant of read on prod/*" in found


def test_refused_edit_changes_nothing(node, grant):
    put_grant(node, Team=grant["Name"], Pattern="dev/*")
    before = grants_of(node, grant["Name"])
    assert "There is already" in str(edit(node, grant, Pattern="dev/*"))
    assert "without DurationSeconds" in str(edit(node, grant, KeepExpiry=True, DurationSeconds=5))
    assert grants_of(node, grant["Name"]) == before
    assert edit(node, grant, Approvers="leads")["Changed"]
    assert edit(node, grant)["__type"].startswith("NoSuchEntity")


@pytest.mark.parametrize("action", ["conclave:DeleteAccessGrant", "iam:DeleteRolePolicy", "iam:PutRolePolicy"])
def test_edit_needs_the_rights_to_grant_and_to_revoke(node, grant, action):
    iam, name = node.client(service="iam"), new_name("user")
    iam.create_user(UserName=name)
    document = policy({"Effect": "Allow", "NotAction": action, "Resource": "*"})
    iam.put_user_policy(UserName=name, PolicyName="most", PolicyDocument=document)
    answer = edit(node, grant, iam.create_access_key(UserName=name)["AccessKey"])
    assert answer["__type"] == DENIED and action in str(answer)


def test_approvals_end_only_if_the_edit_changes_something(node, provider):
    scene = OnRequest(node, provider)
    scene.approved()
    (grant,) = grants_of(node, scene.team)
    assert not edit(node, grant, Approvers=scene.approvers)["Changed"]
    assert scene.person.read(scene.db) == "ok"
    assert edit(node, grant, Approvers=scene.approvers, Pattern=scene.api)["Changed"]
    assert scene.person.read(scene.db) == DENIED
