"""`sign-in end`, `audit search` and `access explain` find a person by any name that the provider sent."""

from __future__ import annotations

import json
import shlex

import pytest

from support import audit
from support.admin import admin_json, run_admin
from support.functions import policy
from support.keys import outcome
from support.marks import LONG, long_cases
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal
from support.sign_in import Browser, Login, Refused, ScriptedProvider, enable, sign_in
from support.sign_in_flow import add_person, create_role, error_of

pytestmark = pytest.mark.about("signin", "explain", "audit")

NODE_COUNT = 1
REVOKED = "UnrecognizedClientException"


@pytest.fixture(scope="module")
def role(cluster, shared_provider) -> str:
    return create_role(cluster.nodes[0], shared_provider)


@pytest.fixture(scope="module")
def secret_name(cluster) -> str:
    return cluster.nodes[0].client().create_secret(Name=new_name(), SecretString="x")["Name"]


@pytest.fixture
def name_claim(first_node, flow_provider):
    """Sets --name-claim for one test."""
    yield lambda claim: enable(first_node, flow_provider, "--name-claim", claim)
    enable(first_node, flow_provider)


def explain(node: Node, name: str, secret: str):
    return run_admin(node, "access", "explain", "--principal", name, "--action", "GetSecretValue", "--resource", secret)


def assert_found_and_ended(node: Node, provider: ScriptedProvider, role: str, secret: str, name: str, **claims) -> None:
    login, bystander = (
        sign_in(node, provider, add_person(provider, **own), role)
        for own in (claims, {"preferred_username": "bystander"})
    )
    for session in (login, bystander):
        session.client().get_secret_value(SecretId=secret)
    found = admin_json(node, "audit", "search", "--principal", name, "--action", "GetSecretValue")
    assert [record["userIdentity"]["arn"] for record in found] == [login.arn]
    assert len(audit.records(node, "--principal", name, "--action", "SignIn")) == 1
    answer = explain(node, name, secret)
    assert answer.returncode == 0 and json.loads(answer.stdout)["decision"] == "allowed", answer.stderr
    (ended,) = admin_json(node, "sign-in", "end", name)
    assert (ended["ended_sessions"], ended["people"]) == (1, [login.arn.rsplit("/", 1)[1]])
    assert error_of(login.renew) == (401, "TOKEN_EXPIRED")
    assert [outcome(session.client().get_secret_value, SecretId=secret) for session in (login, bystander)] == [
        REVOKED,
        "ok",
    ]


@LONG
@pytest.mark.parametrize(
    "name", ["sean.o'brien@example.org", *long_cases("jürgen@example.org", "guest_x.com#EXT#@example.org", "Ann Lee")]
)
def test_person_is_found_by_a_name_that_is_invalid_as_a_session_name(
    first_node, flow_provider, role, secret_name, name_claim, name
):
    name_claim("preferred_username")
    assert_found_and_ended(first_node, flow_provider, role, secret_name, name, preferred_username=name)


@pytest.mark.parametrize(
    "name, claims",
    [
        ("dave@example.org", {"email": "Dave@example.org"}),
        pytest.param("o'neil@example.org", {"email": "o'neil@example.org", "email_verified": True}, marks=LONG),
        pytest.param("erin@example.org", {"email": "erin@example.org", "email_verified": False}, marks=LONG),
        pytest.param(
            "fay@corp.example",
            {"email": "f.g@example.org", "email_verified": True, "upn": "fay@corp.example"},
            marks=LONG,
        ),
    ],
    ids=["no email_verified", "apostrophe", "unverified", "upn"],
)
def test_person_is_found_by_a_name_other_than_the_session_name(
    first_node, flow_provider, role, secret_name, name, claims
):
    assert_found_and_ended(first_node, flow_provider, role, secret_name, name, **claims)


def test_unverified_email_cannot_impersonate_a_colleague(first_node, flow_provider, role, secret_name, name_claim):
    name_claim("email")
    address = "carol@example.org"
    subs = [add_person(flow_provider, email=address, email_verified=is_verified) for is_verified in (True, False)]
    carol, other = (sign_in(first_node, flow_provider, sub, role) for sub in subs)
    assert carol.arn.endswith(f"/{address}") and other.arn != carol.arn
    guarded = first_node.client().create_secret(Name=new_name(), SecretString="x")["Name"]
    deny = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
    for key in ("aws:SourceIdentity", f"{flow_provider.host}:email"):
        first_node.client().put_resource_policy(
            SecretId=guarded, ResourcePolicy=policy({**deny, "Condition": {"StringNotEquals": {key: address}}})
        )
        assert [outcome(login.client().get_secret_value, SecretId=guarded) for login in (carol, other)] == [
            "ok",
            "AccessDeniedException",
        ]
    assert json.loads(explain(first_node, address, guarded).stdout)["decision"] == "allowed"
    assert admin_json(first_node, "sign-in", "end", address)[0]["ended_sessions"] == 2


@LONG
def test_explain_asks_for_a_subject_if_two_people_have_the_name(first_node, flow_provider, role, secret_name):
    subs = [add_person(flow_provider, name="Kim Park") for _ in range(2)]
    for sub in subs:
        sign_in(first_node, flow_provider, sub, role)
    message = refusal(explain(first_node, "Kim Park", secret_name))
    assert "2 people" in message and all(sub in message for sub in subs)
    assert json.loads(explain(first_node, subs[0], secret_name).stdout)["decision"] == "allowed"


def test_remote_end_revokes_sessions_and_fails_for_an_unknown_name(first_node, flow_provider, role):
    address = "gus@example.org"
    laptop = first_node.client_environment()
    login = sign_in(first_node, flow_provider, add_person(flow_provider, email=address), role)
    missed = conclave("sign-in", "end", "gus@exmple.org", **laptop)
    assert (
        missed.returncode == 1
        and "Error: no session was ended" in missed.stderr
        and f"Did you mean {address}?" in missed.stdout
    ), missed
    assert outcome(login.client().list_secrets) == "ok"
    done = conclave("sign-in", "end", address, **laptop)
    assert (
        done.returncode == 0
        and "Ended 1 session" in done.stdout
        and "other accounts" in done.stderr
        and "Warning" not in done.stderr
        and "access keys that they created, keep working" in done.stderr
        and "conclave access offboard sub-" in done.stderr
    ), done
    assert (outcome(login.client().list_secrets), error_of(login.renew)) == (REVOKED, (401, "TOKEN_EXPIRED"))
    for place, environment in (["--data-dir", first_node.data], {}), ([], laptop):
        again = conclave("sign-in", "end", address, *place, "--format", "json", **environment)
        assert (again.returncode, json.loads(again.stdout)["ended_sessions"], again.stderr) == (0, 0, "")


@LONG
def test_remote_end_needs_permission_and_ends_all_people_with_the_name(first_node, flow_provider, role):
    logins = [sign_in(first_node, flow_provider, add_person(flow_provider, name="Lee Chen"), role) for _ in range(2)]
    iam = first_node.client(service="iam")
    user = new_name("user-")
    iam.create_user(UserName=user)
    key = iam.create_access_key(UserName=user)["AccessKey"]
    laptop = {
        **first_node.client_environment(),
        "AWS_ACCESS_KEY_ID": key["AccessKeyId"],
        "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
    }
    assert "conclave:EndSignInSessions" in refusal(conclave("sign-in", "end", "Lee Chen", **laptop))
    assert {outcome(login.client().list_secrets) for login in logins} == {"ok"}
    allow = {"Effect": "Allow", "Action": "conclave:EndSignInSessions", "Resource": "*"}
    iam.put_user_policy(UserName=user, PolicyName="end", PolicyDocument=policy(allow))
    assert (
        json.loads(conclave("sign-in", "end", "lee chen", "--format", "json", **laptop).stdout)["ended_sessions"] == 2
    )
    assert {outcome(login.client().list_secrets) for login in logins} == {REVOKED}


def test_end_by_unverified_email_also_cancels_a_pending_role_choice(first_node, flow_provider, role):
    browser = Browser(first_node, flow_provider)
    page = browser.role_page(Login(first_node).url(), add_person(flow_provider, email="hal@example.org"))
    conclave("sign-in", "end", "hal@example.org", "--data-dir", first_node.data)
    with pytest.raises(Refused, match="Sign in again"):
        browser.choose(page, role)


def test_explain_shell_quotes_the_email_in_its_suggested_command(first_node, flow_provider, role):
    address = "x`id`$home|y@example.org"
    sign_in(first_node, flow_provider, add_person(flow_provider, email=address, email_verified=True), role)
    done = run_admin(
        first_node, "access", "explain", "--principal", address, "--action", "SignIn", "--resource", "admin"
    )
    (advice,) = [change for change in json.loads(done.stdout)["changes"] if "conclave sign-in grant" in change]
    assert f"--email {shlex.quote(address)}" in advice and ACCOUNT in advice


def test_end_advises_an_offboarding_that_works_for_an_unverified_address(first_node, flow_provider, role):
    address = "unverified@example.org"
    laptop = first_node.client_environment()
    sign_in(first_node, flow_provider, add_person(flow_provider, email=address, email_verified=False), role)
    advice = conclave("sign-in", "end", address, **laptop).stderr.splitlines()[0].split("run: conclave ")[1]
    done = conclave(*shlex.split(advice), "--dry-run", **laptop)
    assert done.returncode == 0, done.stderr
