"""The sign-in flow from provider to credentials, as browsers and `aws login` run it, and `conclave sign-in check`."""

from __future__ import annotations

import itertools
import json
import re
from typing import Any

import pytest

from support.admin import admin_json
from support.cluster import Cluster
from support.marks import LONG
from support.node import ACCOUNT, Node
from support.operator import conclave, refusal
from support.sign_in import (
    CONSOLE,
    CROSS_DEVICE,
    SAME_DEVICE,
    Browser,
    Login,
    MockProvider,
    ScriptedProvider,
    enable,
    sign_in,
)
from support.sign_in_flow import ALICE, assert_refused, check, error_of, grant

pytestmark = pytest.mark.about("signin")

NODE_COUNT = 3


# -- The normal flow


@LONG
def test_the_profile_to_hand_out_lists_all_nodes(cluster: Cluster, first_node: Node) -> None:
    text = conclave("sign-in", "profile", "--data-dir", first_node.data).stdout
    lists = [set(nodes.split(",")) for nodes in re.findall(r"(?m)^conclave_endpoints = (.*)$", text)]
    assert lists == [{node.endpoint for node in cluster.nodes}] * 2


@LONG
@pytest.mark.parametrize("client", [SAME_DEVICE, CROSS_DEVICE, CONSOLE])
def test_each_step_may_reach_another_node(
    cluster: Cluster, first_node: Node, flow_provider: ScriptedProvider, client: str
) -> None:
    round_robin = itertools.cycle(cluster.nodes)
    browser = Browser(first_node, flow_provider, balancer=lambda: next(round_robin))
    login = Login(first_node, client)
    page = browser.role_page(login.url(), "alice")
    assert page.roles == [f"arn:aws:iam::{ACCOUNT}:role/{name}" for name in ("payments", "reports")]
    assert ("asks to act as you" in page.text) == (client != CONSOLE) and "alice@example.org" in page.text
    login.redeem(login.code_of(browser.choose(page, "reports")), node=cluster.nodes[1])
    assert login.arn == f"arn:aws:sts::{ACCOUNT}:assumed-role/reports/alice@example.org"
    assert login.identity["sub"] == login.arn.replace("sts::", f"sts:{first_node.region}:")
    assert (login.answer["tokenType"], login.answer["expiresIn"]) == ("aws_sigv4", 900) and 43_100 < login.answer[
        "sessionExpiresIn"
    ] <= 43_201
    assert login.client("sts", cluster.nodes[2]).get_caller_identity()["Arn"] == login.arn

    old = login.answer
    assert "idToken" not in login.renew(cluster.nodes[2]).answer and login.answer["accessToken"] != old["accessToken"]
    # An old refresh token must stay valid, because several programs share one cache file.
    assert login.renew(refreshToken=old["refreshToken"]).client("sts").get_caller_identity()["Arn"] == login.arn
    login.sign_out(cluster.nodes[1])
    login.sign_out()
    assert error_of(login.renew) == (401, "TOKEN_EXPIRED")


def test_any_node_redirects_to_the_public_url(cluster: Cluster, first_node: Node, browser: Browser) -> None:
    login = Login(cluster.nodes[2], CROSS_DEVICE)
    moved = browser.request(login.url())
    assert moved.location.startswith(f"{first_node.endpoint}/v1/authorize?") and not browser.cookies
    assert login.redeem(login.code_of(browser.choose(browser.role_page(moved.location, "alice")))).arn


def test_two_tabs_sign_in_at_once(first_node: Node, browser: Browser) -> None:
    logins = [Login(first_node), Login(first_node, CONSOLE)]
    for tab, url in [(tab, browser.callback_url(tab.url(), "alice")) for tab in logins]:
        assert tab.redeem(tab.code_of(browser.choose(browser.request(url)))).arn


def test_cancel_redirects_to_the_client_with_access_denied(browser: Browser, login: Login) -> None:
    action, fields = browser.role_page(login.url(), "alice").form
    assert (
        browser.request(action, {**fields, "cancel": "yes"}).location
        == f"{login.redirect_uri}?error=access_denied&state={login.state}"
    )


def test_pages_have_security_headers_and_cookies_do_not_authenticate_api_calls(
    first_node: Node, browser: Browser, login: Login
) -> None:
    cookie = browser.request(login.url()).headers["Set-Cookie"]
    assert cookie.startswith("__Host-") and cookie.endswith("; Path=/; Secure; HttpOnly; SameSite=Lax")
    for page, action in [
        (browser.role_page(login.url(), "alice"), "'self' http://127.0.0.1:49152"),
        (browser.open(login.url(state=None)), "'none'"),
    ]:
        rules = page.headers["Content-Security-Policy"].split("; ")
        assert {"default-src 'none'", "frame-ancestors 'none'", f"form-action {action}"} <= set(rules)
        assert [page.headers[name] for name in ("X-Frame-Options", "Cache-Control", "Referrer-Policy")] == [
            "DENY",
            "no-store",
            "no-referrer",
        ]
    answer = browser.request(f"{first_node.endpoint}/", {"Action": "GetCallerIdentity", "Version": "2011-06-15"})
    assert answer.status == 403 and "MissingAuthenticationToken" in answer.body


@pytest.mark.usefixtures("restore_settings")
def test_sign_in_works_with_a_third_party_provider(first_node: Node, tmp_path: Any) -> None:
    with MockProvider(tmp_path) as mock:
        mock.add_person("alice", **ALICE)
        enable(first_node, mock, "--userinfo")
        grant(first_node, "payments", "mocked")
        status, checks = check(first_node)
        assert status == 0 and ("client", "ok") in checks, checks
        assert (
            sign_in(first_node, mock, "alice", "mocked")
            .renew()
            .client("sts")
            .get_caller_identity()["Arn"]
            .endswith("/mocked/alice@example.org")
        )


@pytest.mark.usefixtures("restore_settings")
@pytest.mark.parametrize("method, flags", [("client_secret_post", []), ("none", ["--public-client"])])
def test_client_secret_post_and_public_clients_work(
    first_node: Node, flow_provider: ScriptedProvider, method: str, flags: list
) -> None:
    flow_provider.discovery = {"token_endpoint_auth_methods_supported": [method]}
    enable(first_node, flow_provider, *flags)
    assert check(first_node)[0] == 0 and sign_in(first_node, flow_provider, "alice").arn


@pytest.mark.usefixtures("restore_settings")
def test_userinfo_adds_groups_only_for_the_same_subject(
    first_node: Node, flow_provider: ScriptedProvider, browser: Browser, login: Login
) -> None:
    enable(first_node, flow_provider, "--userinfo")
    flow_provider.claims = {"groups": None}
    flow_provider.userinfo = {"groups": ["admins"]}
    assert "/admin/" in sign_in(first_node, flow_provider, "alice").arn
    flow_provider.userinfo["sub"] = "bob"
    assert_refused(browser.request(browser.callback_url(login.url(), "alice")), 403, "not about the person")


# -- conclave sign-in check


def test_check_prints_the_redirect_url(first_node: Node) -> None:
    done = conclave("sign-in", "check", "--data-dir", first_node.data)
    assert done.returncode == 0 and done.stdout.endswith(f"{first_node.endpoint}/v1/callback\n")
    assert re.findall(r"^(\w+) +ok ", done.stdout, re.MULTILINE) == ["discovery", "keys", "settings", "client", "roles"]


@LONG
@pytest.mark.usefixtures("restore_settings")
def test_check_reports_misconfiguration(first_node: Node, flow_provider: ScriptedProvider, tmp_path: Any) -> None:
    for discovery, words in [
        ({"issuer": f"{flow_provider.url}/"}, "exactly that as --issuer"),
        ({"token_endpoint": f"https://localhost:{flow_provider.server_port}/token"}, "--allow-host"),
        ({"authorization_endpoint": "javascript:alert(1)"}, "authorization_endpoint"),
        ({"code_challenge_methods_supported": ["plain"]}, "S256"),
        ({"jwks_uri": f"{flow_provider.url}/none"}, "404"),
    ]:
        flow_provider.discovery = discovery
        status, checks = check(first_node)
        assert status == 1 and words in checks["discovery", "failed"], checks
    flow_provider.discovery = {"scopes_supported": ["openid", "email"]}
    (tmp_path / "secret").write_text("wrong")
    enable(first_node, flow_provider, "--client-secret-file", tmp_path / "secret")
    status, checks = check(first_node)
    assert (
        status == 1
        and "--client-secret-file" in checks["client", "failed"]
        and "'profile'" in checks["settings", "warning"]
    ), checks


@pytest.mark.usefixtures("restore_settings")
def test_changing_or_disabling_sign_in_ends_sessions(
    first_node: Node, flow_provider: ScriptedProvider, browser: Browser, login: Login
) -> None:
    def described() -> dict:
        return json.loads(browser.request(f"{first_node.endpoint}/v1/sign-in").body)

    assert described() == {"enabled": True, "publicUrl": first_node.endpoint, "provider": flow_provider.host}
    session = sign_in(first_node, flow_provider, "alice")
    url = browser.callback_url(login.url(), "alice")
    enable(first_node, flow_provider, "--client-id", "another", "--force")
    assert_refused(browser.request(url), 400, "did not begin here")
    assert admin_json(first_node, "sign-in", "sessions")[0]["sessions"] == []
    admin_json(first_node, "sign-in", "disable")
    assert described() == {"enabled": False}
    assert_refused(browser.request(login.url()), 404, "conclave sign-in enable")
    assert error_of(session.renew) == (401, "TOKEN_EXPIRED")
    assert "conclave sign-in enable" in refusal(conclave("sign-in", "check", "--data-dir", first_node.data))


# -- This test must run last, because it kills one of the shared cluster's nodes.


def test_sign_in_survives_losing_the_leader(
    cluster: Cluster, first_node: Node, flow_provider: ScriptedProvider, login: Login
) -> None:
    leader, others = cluster.leader_and_others()
    serving = [leader]
    browser = Browser(first_node, flow_provider, balancer=lambda: serving[0])
    page = browser.role_page(login.url(), "alice")
    leader.kill()
    serving[0] = others[0]
    cluster.leader()
    assert login.redeem(login.code_of(browser.choose(page)), others[1]).client("sts", others[0]).get_caller_identity()
