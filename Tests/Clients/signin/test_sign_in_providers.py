"""Sign-in with large teams, with the token formats and client registrations of common providers, and with provider
errors.
"""

from __future__ import annotations

import json
import time

import pytest

from support.admin import admin_json
from support.findings import findings_with_code
from support.functions import call, policy
from support.keys import outcome
from support.marks import LONG
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave, refusal
from support.sign_in import Login, ScriptedProvider, SigningKey, enable, sign_in
from support.sign_in_flow import add_person, assert_refused, check, create_role, role_page, trust_statement, with_query
from support.sign_in_providers import json_reply
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")

NODE_COUNT = 1
PAYMENTS = f"arn:aws:iam::{ACCOUNT}:role/payments"


def administer(node: Node, *arguments: object) -> None:
    done = conclave("sign-in", *arguments, **node.client_environment())
    assert done.returncode == 0, done.stderr


def trust_statements(node: Node, role: str) -> list[dict]:
    return node.client(service="iam").get_role(RoleName=role)["Role"]["AssumeRolePolicyDocument"]["Statement"]


def is_admitted(node: Node, provider: ScriptedProvider, role: str, address: str) -> bool:
    page = role_page(node, provider, add_person(provider, email=address, email_verified=True))
    return f"arn:aws:iam::{ACCOUNT}:role/{role}" in page.roles


def run_enable(node: Node, provider: ScriptedProvider, *more: object, client_id: str = ""):
    return conclave(
        "sign-in",
        "enable",
        "--data-dir",
        node.data,
        "--issuer",
        provider.url,
        "--client-id",
        client_id or provider.client_id,
        "--client-secret-file",
        provider.secret_file,
        "--public-url",
        node.endpoint,
        "--ca-file",
        provider.ca_file,
        *more,
    )


# -- Grants


@LONG
@pytest.mark.parametrize("count", [9, pytest.param(200, marks=LONG)])
def test_revoking_one_of_many_grants_keeps_the_others(first_node, flow_provider, count):
    role = new_name("role-")
    addresses = [f"given.family{number}@department.example.org" for number in range(count)]
    for address in addresses:
        administer(first_node, "grant", "--email", address, "--role", role)
    administer(first_node, "revoke", "--email", addresses[4], "--role", role)
    granted = [
        address
        for statement in trust_statements(first_node, role)
        for address in statement["Condition"]["StringEquals"][f"{flow_provider.host}:email"]
    ]
    assert granted == addresses[:4] + addresses[5:]
    assert [is_admitted(first_node, flow_provider, role, addresses[index]) for index in (0, 4, -1)] == [
        True,
        False,
        True,
    ]


@LONG
@pytest.mark.usefixtures("restore_settings")
def test_requiring_mfa_moves_a_grant_out_of_the_shared_statement(first_node, flow_provider):
    enable(first_node, flow_provider, "--mfa-amr", "otp")
    role = new_name("role-")
    (ann, bob) = ("ann@shared.example", "bob@shared.example")
    for grantee in [("--email", ann), ("--email", bob), ("--group", bob), ("--email", bob, "--require-mfa")]:
        administer(first_node, "grant", *grantee, "--role", role)
    assert [is_admitted(first_node, flow_provider, role, address) for address in (ann, bob)] == [True, False]
    administer(first_node, "revoke", "--email", bob, "--role", role)
    assert [json.dumps(statement).count(bob) for statement in trust_statements(first_node, role)] == [0, 1]
    assert is_admitted(first_node, flow_provider, role, ann)


# -- Claims, keys and cookies


@LONG
@pytest.mark.usefixtures("restore_settings")
def test_large_unused_claims_are_omitted_and_a_deny_on_one_still_holds(first_node, flow_provider):
    enable(first_node, flow_provider, "--userinfo")
    groups = [f"acme/{number:041}" for number in range(250)]
    developer = "https://gitlab.org/claims/groups/developer"
    flow_provider.userinfo = {
        "groups": groups,
        "groups_direct": groups[:-1],
        developer: groups[:-2],
        "projects": groups + groups[:50],
    }
    role = create_role(first_node, flow_provider)
    sub = add_person(flow_provider)
    # The largest claim is kept, because a trust policy refers to it.
    condition = {
        "Bool": {"conclave:SignIn": "true"},
        "ForAnyValue:StringEquals": {f"{flow_provider.host}:projects": groups[0]},
    }
    first_node.client(service="iam").update_assume_role_policy(
        RoleName=role.rsplit("/", 1)[1], PolicyDocument=policy(trust_statement(flow_provider, condition))
    )
    client = sign_in(first_node, flow_provider, sub, role).client()
    secret = first_node.client().create_secret(Name=new_name(), SecretString="x")["ARN"]
    for claim, value, expected in [
        ("groups", "other", "ok"),
        ("projects", "other", "ok"),
        ("groups", groups[-1], "AccessDeniedException"),
        ("groups_direct", groups[0], "AccessDeniedException"),
        ("groups_direct", "other", "AccessDeniedException"),
    ]:
        deny = {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*"}
        deny["Condition"] = {"ForAnyValue:StringEquals": {f"{flow_provider.host}:{claim}": value}}
        first_node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy(deny))
        assert outcome(client.get_secret_value, SecretId=secret) == expected, (claim, value)


def test_sign_in_works_with_large_cookies_from_sibling_hosts(first_node, browser, login):
    browser.cookies.update({f"sibling{number}": "v" * 4000 for number in range(6)})
    assert browser.open(f"{first_node.endpoint}/console").status == 200
    assert login.redeem(
        login.code_of(browser.choose(browser.role_page(login.url(), "alice"), "payments"))
    ).arn.endswith("/alice@example.org")


@pytest.mark.usefixtures("restore_settings")
@pytest.mark.parametrize(
    "claim, claims",
    [
        pytest.param("realm_access.roles", {"realm_access": {"roles": ["payments"]}}, id="Keycloak"),
        pytest.param(
            "urn:zitadel:iam:org:project:roles",
            {"urn:zitadel:iam:org:project:roles": {"payments": {"1": "a.org"}}},
            id="Zitadel",
            marks=LONG,
        ),
        pytest.param(
            "https://example.org/groups", {"https://example.org/groups": ["payments"]}, id="dots in a name", marks=LONG
        ),
    ],
)
def test_groups_are_read_from_nested_and_object_claims(first_node, flow_provider, claim, claims):
    enable(first_node, flow_provider, "--groups-claim", claim)
    assert PAYMENTS in role_page(first_node, flow_provider, add_person(flow_provider, **claims)).roles


def test_token_timestamps_may_be_fractional(first_node, flow_provider):
    now = int(time.time())
    flow_provider.claims = {"iat": now - 0.25, "nbf": now - 0.25, "exp": now + 600.5}
    assert PAYMENTS in role_page(first_node, flow_provider, "alice").roles
    flow_provider.claims = {"exp": "soon"}
    assert "iat, exp or nbf" in role_page(first_node, flow_provider, "alice").text


class KeyWithoutID(SigningKey):
    def sign(self, header: dict, claims: dict) -> str:
        return super().sign({}, claims)


@LONG
@pytest.mark.usefixtures("restore_settings")
def test_single_signing_key_needs_no_kid(first_node, flow_provider):
    flow_provider.signer = KeyWithoutID()
    flow_provider.faults["/keys"] = lambda: json_reply({"keys": [flow_provider.signer.jwk]})
    assert check(first_node)[0] == 0
    assert PAYMENTS in role_page(first_node, flow_provider, "alice").roles


@pytest.mark.parametrize(
    "behaviour",
    [{"registered_method": "client_secret_post"}, {"decodes_basic": False}],
    ids=["post", "Basic not decoded"],
)
def test_client_authentication_adapts_to_the_provider(first_node, flow_provider, behaviour):
    if "registered_method" in behaviour:
        flow_provider.discovery = {
            "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"]
        }
    vars(flow_provider).update(behaviour)
    assert check(first_node)[0] == 0
    assert PAYMENTS in role_page(first_node, flow_provider, "alice").roles
    calls = flow_provider.calls["/token"]
    assert PAYMENTS in role_page(first_node, flow_provider, "alice").roles
    assert flow_provider.calls["/token"] == calls + 1, "the node remembers the method"


# -- Diagnosis


def test_a_refused_person_sees_their_groups(first_node, flow_provider):
    flow_provider.add_person("refused", groups=["/pay", "<b>ops</b>"])
    assert_refused(role_page(first_node, flow_provider, "refused"), 403, "'/pay', '<b>ops</b>'")
    flow_provider.add_person("refused")
    assert_refused(role_page(first_node, flow_provider, "refused"), 403, "--userinfo")


@LONG
@pytest.mark.usefixtures("restore_settings")
def test_enable_warns_if_the_scopes_lack_email(first_node, flow_provider):
    without, complete = (
        run_enable(first_node, flow_provider, "--scope", "groups", *more) for more in ((), ("--scope", "email"))
    )
    assert without.returncode == 0 and "Without --scope email" in without.stderr
    assert complete.returncode == 0 and "Without --scope email" not in complete.stderr


@LONG
def test_invalid_grant_is_logged_with_its_error_codes(make_node, flow_provider):
    # Logging is rate-limited per reason, so use a fresh node that has not yet refused a code.
    node = make_node().start()
    enable(node, flow_provider)
    flow_provider.faults["/token"] = lambda: json_reply(
        {"error": "invalid_grant", "error_description": "private text", "error_codes": [53003]}, 400
    )
    assert_refused(role_page(node, flow_provider, "alice"), 400, "a rule of the provider")
    wait_for(lambda: "invalid_grant, error_codes 53003" in node.log.read_text(), 10, "the log line")
    assert "private text" not in node.log.read_text()


def test_failing_sign_ins_are_a_finding_until_one_succeeds(first_node, flow_provider, browser):
    assert role_page(first_node, flow_provider, "alice").roles
    for _ in range(3):
        assert (
            browser.request(with_query(browser.callback_url(Login(first_node).url(), "alice"), code="invented")).status
            == 400
        )
    assert not findings_with_code(first_node, "sign-in-failing"), "a stranger must not be able to cause the finding"
    flow_provider.faults["/token"] = lambda: json_reply({"error": "invalid_client"}, 401)
    for _ in range(3):
        assert "client id or secret" in role_page(first_node, flow_provider, "alice").text
    (finding,) = wait_for(lambda: findings_with_code(first_node, "sign-in-failing"), 15, "the finding", every=0.3)
    assert (
        finding["severity"] == "warning"
        and "invalid_client" in finding["text"]
        and "conclave sign-in check" in finding["advice"]
    )
    flow_provider.reset()
    assert role_page(first_node, flow_provider, "alice").roles
    wait_for(lambda: not findings_with_code(first_node, "sign-in-failing"), 15, "the finding to end", every=0.3)


@pytest.mark.usefixtures("restore_settings")
def test_enable_tests_a_new_client_id_before_it_ends_sessions(first_node, flow_provider, monkeypatch):
    session = sign_in(first_node, flow_provider, "alice")
    message = refusal(run_enable(first_node, flow_provider, client_id="mistyped"))
    assert "sessions are kept" in message and "--force" in message and flow_provider.client_secret not in message
    assert (
        call(first_node, "DescribeSignIn")["settings"]["client_id"] == flow_provider.client_id
        and session.renew().answer["accessToken"]
    )
    with monkeypatch.context() as patch:
        patch.setattr(flow_provider, "client_id", "renamed")
        enable(first_node, flow_provider)
        assert admin_json(first_node, "sign-in", "sessions")[0]["sessions"] == []
