"""How people find what to request: their own grants, the names that a grant shows, and offers to request."""

from __future__ import annotations

import json
import re
from contextlib import contextmanager

import pytest

from support.functions import policy
from support.grants import DENIED, ROLE, OnRequest, Person, access, call, put_grant
from support.keys import outcome
from support.marks import LONG
from support.node import new_name
from support.operator import conclave
from support.waiting import wait_for

pytestmark = pytest.mark.about("accessrequests")

BOTH_KINDS = pytest.mark.parametrize("scheme", ["", "ssm:/"], ids=["secrets", "parameters"])


def on_request(node, provider, scheme="", **terms):
    """An `OnRequest` scene of secrets or of parameters, in which `db` has the tag `hidden`."""
    scene = OnRequest(node, provider, **({} if scheme else terms))
    tags = [{"Key": "hidden", "Value": "yes"}]
    node.client().tag_resource(SecretId=scene.db, Tags=tags)
    if scheme:
        ssm = node.client(service="ssm")
        ssm.put_parameter(Name=f"/{scene.db}", Value="v", Type="SecureString", Tags=tags)
        ssm.put_parameter(Name=f"/{scene.api}", Value="v", Type="String")
        scene.db, scene.api, scene.pattern = (scheme + name for name in (scene.db, scene.api, scene.pattern))
        put_grant(node, Team=scene.team, Pattern=scene.pattern, Approvers=scene.approvers, **terms)
    return scene


def names(person, **members):
    return person.call("ListRequestableNames", **members)["Names"]


def every_view(scene, scheme, request):
    """The names in the person's list, and those that each side sees of a request."""
    matches = [names(each, RequestId=request) for each in (scene.person, scene.approver)]
    return [names(scene.person, Prefix=scheme), *matches]


@contextmanager
def role_policy(node, statement):
    iam = node.client(service="iam")
    iam.put_role_policy(RoleName=ROLE, PolicyName="test", PolicyDocument=policy(statement))
    try:
        yield
    finally:
        iam.delete_role_policy(RoleName=ROLE, PolicyName="test")


@BOTH_KINDS
def test_a_grant_without_the_option_reveals_nothing(node, provider, scheme):
    scene = on_request(node, provider, scheme)
    for name in scene.db, scene.db + "-absent":
        assert scene.person.call("ListRequestableNames", Prefix=name) == {"Names": [], "Patterns": [name + "*"]}
        request = scene.person.request(name)
        for each in scene.person, scene.approver:
            assert each.call("ListRequestableNames", RequestId=request) == {"Names": [], "CanSeeNames": False}

    request = scene.person.request(scene.pattern)
    put_grant(node, Team=scene.approvers, Pattern=scene.api)
    assert every_view(scene, scheme, request) == [[], [], [scene.api]]
    assert call(node, None, "ListRequestableNames", RequestId=request)["Names"] == [scene.api, scene.db]
    assert call(node, None, "ListRequestableNames", RequestId=scene.person.request(scene.pattern + "b")) == {
        "Names": [scene.db],
        "CanSeeNames": True,
    }


@BOTH_KINDS
def test_the_option_shows_the_matching_names_and_nothing_else(node, provider, scheme):
    other, scene = (on_request(node, provider, scheme, ShowNames=True) for _ in range(2))
    person = scene.person
    listing = {"Names": [scene.api, scene.db], "Patterns": [scene.pattern]}
    assert person.call("ListRequestableNames", Prefix=scheme) == listing
    assert names(person, Prefix="" if scheme else "ssm:") == names(scene.approver, Prefix=scheme) == []
    assert names(person, Prefix=scheme, Text="/API") == [scene.api]
    token = person.call("ListRequestableNames", Prefix=scheme, MaxResults=1)["NextToken"]
    assert names(person, Prefix=scheme, NextToken=token) == [scene.db]
    assert person.call("SearchSecrets")["SecretList"] == person.call("SearchParameters")["Parameters"] == []
    assert outcome(person.sm.describe_secret, SecretId=f"{scene.folder}/db") == DENIED

    request = person.request(scene.pattern + "b")
    assert names(scene.approver, RequestId=request) == [scene.db]
    assert other.approver.call("ListRequestableNames", RequestId=request)["__type"] == "ResourceNotFoundException"
    scene.approver.approve(request)
    assert every_view(scene, scheme, request) == [[scene.api], [scene.db], [scene.db]]
    person.call("EndAccessRequest", RequestId=request)
    assert names(scene.approver, RequestId=request) == []


@pytest.mark.parametrize(
    ("scheme", "reads", "lists"),
    [
        (
            "",
            ["secretsmanager:DescribeSecret", "secretsmanager:GetSecretValue"],
            ["secretsmanager:ListSecrets", "conclave:SearchSecrets"],
        ),
        (
            "ssm:/",
            ["ssm:GetParameter", "ssm:GetParameters", "ssm:GetParametersByPath"],
            ["ssm:DescribeParameters", "conclave:SearchParameters"],
        ),
    ],
)
def test_every_deny_hides_names(node, provider, scheme, reads, lists):
    scene = on_request(node, provider, scheme, ShowNames=True)
    request = scene.person.request(scene.pattern)
    assert every_view(scene, scheme, request) == 3 * [[scene.api, scene.db]]
    by_tag = {"Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/hidden": "yes"}}}
    for action in reads:
        for scope in {"Resource": f"arn:aws:{action.split(':')[0]}:*:*:*{scene.folder}/db*"}, by_tag:
            with role_policy(node, {"Effect": "Deny", "Action": action, **scope}):
                assert every_view(scene, scheme, request) == 3 * [[scene.api]], (action, scope)
                assert "NextToken" not in scene.person.call("ListRequestableNames", Prefix=scheme, MaxResults=1)
    for action in lists:
        with role_policy(node, {"Effect": "Deny", "Action": action, "Resource": "*"}):
            assert every_view(scene, scheme, request) == 3 * [[]], action
    with role_policy(node, {"Effect": "Deny", "Action": "conclave:ListRequestableNames", "Resource": "*"}):
        assert scene.person.call("ListRequestableNames", Prefix=scheme)["__type"] == DENIED


@LONG
def test_a_resource_policy_and_a_boundary_hide_names(node, provider):
    scene = on_request(node, provider, ShowNames=True)
    request = scene.person.request(scene.pattern)
    deny = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
    node.client().put_resource_policy(SecretId=scene.db, ResourcePolicy=policy(deny))
    assert every_view(scene, "", request) == 3 * [[scene.api]]

    iam = node.client(service="iam")
    document = policy({"Effect": "Allow", "Action": "ssm:*", "Resource": "*"})
    boundary = iam.create_policy(PolicyName=new_name("boundary"), PolicyDocument=document)["Policy"]["Arn"]
    iam.put_role_permissions_boundary(RoleName=ROLE, PermissionsBoundary=boundary)
    try:
        assert every_view(scene, "", request) == 3 * [[]]
    finally:
        iam.delete_role_permissions_boundary(RoleName=ROLE)


@LONG
def test_names_need_the_grants_second_factor_and_end_with_it(node, provider):
    scene = on_request(node, provider, ShowNames=True, RequireMfa=True)
    verified = Person(node, provider, scene.team, amr=["otp"])
    assert names(verified) == [scene.api, scene.db]
    assert names(scene.person) == names(scene.approver, RequestId=verified.request(scene.db)) == []
    assert "Sign in again with one" in scene.person.run("whoami").stdout

    terms = {"Approvers": scene.approvers, "ShowNames": True, "RequireMfa": True}
    put_grant(node, Team=scene.team, Pattern=scene.pattern, DurationSeconds=1, **terms)
    wait_for(lambda: verified.call("ListRequestableNames") == {"Names": [], "Patterns": []}, 10, "the grant to end")


def test_whoami_shows_only_the_persons_own_teams_and_grants(node, provider):
    other, scene = OnRequest(node, provider), OnRequest(node, provider)
    put_grant(node, Person=scene.person.email, Pattern="ssm:/own/*", Right="write")
    request = scene.approved()
    shown = re.sub(" +", " ", scene.person.run("whoami").stdout)
    assert f"Teams: {scene.team}\n" in shown and other.folder not in shown
    assert f"{scene.pattern} read team {scene.team} - by {scene.approvers}\n" in shown
    assert f"ssm:/own/* write person {scene.person.email} - -\n" in shown
    assert f"{scene.db} read request {request} 2" in shown
    report = json.loads(scene.approver.run("whoami", "--format", "json").stdout)
    assert report["access"] == {"teams": [scene.approvers], "grants": [], "notes": ["You are an approver of requests."]}
    unverified = Person(node, provider, scene.team, email_verified=False)
    assert "has not verified your address" in unverified.run("whoami").stdout and "verified" not in shown
    assert "Teams" not in conclave("whoami", **node.client_environment()).stdout


@LONG
def test_commands_that_find_nothing_offer_a_request_that_helps(node, provider):
    scene = on_request(node, provider, "ssm:/")
    folder = f"{scene.folder}/"
    for *command, pattern in (
        ("secret", "list", folder, f"{folder}*"),
        ("secret", "list", "--prefix", folder, f"{folder}*"),
        ("secret", "list", f"ssm:/{folder}", scene.pattern),
        ("secret", "list", "--prefix", f"ssm:/{folder}", scene.pattern),
        ("secret", "export", folder, f"{folder}*"),
        ("run", "--prefix", folder, "--", "true", f"{folder}*"),
        ("run", "--prefix", f"ssm:/{folder}", "--", "true", scene.pattern),
    ):
        assert f"conclave access request '{pattern}' --reason" in scene.person.run(*command).stderr, command
        request = scene.approved(pattern)
        done = scene.person.run(*command)
        assert done.returncode == 0 and "access request" not in done.stderr, (command, done.stderr)
        scene.person.call("EndAccessRequest", RequestId=request)

    refused = scene.person.run("run", "--env", f"DB={folder}db", "--", "true").stderr
    assert "conclave access request NAME" in refused and folder not in refused
    for search in ["--prefix", "elsewhere/"], ["elsewhere/"]:
        assert "access request" not in scene.person.run("secret", "list", *search).stderr


@LONG
def test_commands_show_the_names_and_warn_of_a_misspelled_request(node, provider):
    scene = OnRequest(node, provider)
    person, approver = scene.person, scene.approver
    assert "its spelling is not checked" in person.run("access", "request", scene.db, "--reason", "r").stderr
    access(node, "grant", "--team", scene.team, "--read", scene.pattern, "--approvers", scene.approvers, "--show-names")
    assert f"\n  {scene.api}\n  {scene.db}\n" in person.run("secret", "list").stderr
    listing = json.loads(person.run("secret", "list", "--format", "json").stdout)
    assert listing == {"secrets": [], "requestable": [scene.api, scene.db]}

    for name, expected in (scene.db + "x", "matches no name that you can see"), (scene.db, f"matches: {scene.db}\n"):
        asked = person.run("access", "request", name, "--reason", "r")
        request = re.search(r"conclave access approve (\w+)", asked.stdout)[1]
        assert expected in asked.stderr
        for command in ["requests"], ["requests", request], ["approve", request]:
            assert expected in approver.run("access", *command).stderr, command

    partial = person.run("run", "--prefix", f"{scene.folder}/", "--", "true")
    assert partial.returncode == 0 and f"such as '{scene.api}', are left out" in partial.stderr
    export = person.run("secret", "export", f"{scene.folder}/")
    assert (export.returncode, export.stdout) == (1, "") and "conclave access request" in export.stderr, export.stderr
