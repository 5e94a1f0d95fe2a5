"""Browser sign-in failures: invalid links, invalid state, and a misbehaving provider."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import pytest

from support.node import ACCOUNT, Node
from support.sign_in import (
    CONSOLE,
    CROSS_DEVICE,
    SAME_DEVICE,
    Browser,
    Login,
    ScriptedProvider,
    SigningKey,
    sign_in,
)
from support.sign_in_flow import assert_refused, with_query
from support.sign_in_providers import json_reply
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")

NODE_COUNT = 1


# -- Bad input in the browser


@pytest.mark.parametrize(
    "client, changes, words",
    [
        *[
            (SAME_DEVICE, {"redirect_uri": url}, "not allowed")
            for url in [
                "https://other.invalid/oauth/callback",
                "http://127.0.0.1:80@other.invalid/oauth/callback",
                "http://127.0.0.1.invalid:80/oauth/callback",
                "http://127.0.0.1:80/other",
                "http://127.0.0.1:+80/oauth/callback",
                "http://127.0.0.1:80/oauth/callback?more",
                None,
            ]
        ],
        (CROSS_DEVICE, {"redirect_uri": "https://other.invalid/v1/sessions/confirmation"}, "not allowed"),
        (CONSOLE, {"redirect_uri": "https://other.invalid/console"}, "not allowed"),
        (CONSOLE, {"redirect_uri": "http://127.0.0.1:80/oauth/callback"}, "not allowed"),
        (SAME_DEVICE, {"client_id": "other"}, "client id"),
        (SAME_DEVICE, {"response_type": "token"}, "response_type=code"),
        (SAME_DEVICE, {"code_challenge_method": "plain"}, "code_challenge"),
        (SAME_DEVICE, {"code_challenge": "AAAA"}, "code_challenge"),
        (SAME_DEVICE, {"state": "a\r\nb"}, "state"),
        (SAME_DEVICE, {"request": "AAAA"}, "expired"),
    ],
)
def test_invalid_link_is_refused_without_a_redirect(
    first_node: Node, browser: Browser, client: str, changes: dict, words: str
) -> None:
    page = browser.request(Login(first_node, client).url(**changes))
    assert_refused(page, 400, words)
    assert list(page.links.values()) == [f"{first_node.endpoint}/console"] and not browser.cookies


def test_state_is_bound_to_the_browser_that_started_the_sign_in(
    first_node: Node, flow_provider: ScriptedProvider, browser: Browser, login: Login
) -> None:
    url = browser.callback_url(login.url(), "alice")
    calls = flow_provider.calls["/token"]
    other = Browser(first_node, flow_provider)
    assert_refused(other.request(url), 400, "another browser")
    other.request(login.url())
    assert_refused(other.request(url), 400, "another browser")
    state = dict(parse_qsl(urlsplit(url).query))["state"]
    for wrong in [None, "x", state[:-8], state[:40] + state[40:].swapcase()]:
        assert_refused(browser.request(with_query(url, state=wrong)), 400, "did not begin here")
    assert_refused(browser.request(f"{url}&code=second"), 400, "twice")
    assert_refused(browser.request(with_query(url, iss="https://other.invalid")), 400, "another provider")
    assert flow_provider.calls["/token"] == calls

    page = browser.request(url)
    action, fields = page.form
    assert_refused(other.request(action, {**fields, "role": page.roles[0]}), 400, "another browser")
    assert_refused(browser.request(action, {"ticket": state, "role": page.roles[0]}), 400, "did not begin here")
    assert_refused(browser.request(action, fields), 400, "No role was chosen")
    assert_refused(
        browser.request(action, {**fields, "role": f"arn:aws:iam::{ACCOUNT}:role/admin"}), 403, "does not admit you"
    )


def test_provider_code_works_once_and_the_page_offers_a_retry(browser: Browser, login: Login) -> None:
    url = browser.callback_url(login.url(), "alice")
    assert browser.request(url).roles
    page = browser.request(url)
    assert_refused(page, 400, "used already")
    assert login.redeem(login.code_of(browser.choose(browser.role_page(page.links["Try again"], "alice")))).arn


def test_provider_error_is_shown_without_its_free_text(browser: Browser, login: Login) -> None:
    url = with_query(browser.callback_url(login.url(), "alice"), code=None, error_description="Call 555-0100")
    assert_refused(browser.request(with_query(url, error="access_denied")), 403, "(access_denied)")
    page = browser.request(with_query(url, error="<b>Call 555-0100</b>"))
    assert_refused(page, 403, "did not sign you in")
    assert "555-0100" not in page.body


def test_confirmation_page_does_not_show_a_code_from_the_url(first_node: Node, browser: Browser) -> None:
    assert_refused(
        browser.request(f"{first_node.endpoint}/v1/sessions/confirmation?code=a&state=b"), 400, "aws login --remote"
    )


# -- A provider that misbehaves


@pytest.mark.parametrize(
    "claims, words",
    [
        ({"nonce": "other"}, "nonce is wrong"),
        ({"nonce": None}, "nonce is wrong"),
        ({"aud": "other"}, "for another client"),
        ({"aud": "other", "azp": "conclave"}, "for another client"),
        ({"aud": ["conclave", "other"], "azp": "other"}, "for another client"),
        ({"iss": "https://127.0.0.1:1"}, "another issuer"),
        ({"exp": 1_000}, "not valid now"),
        ({"sub": None}, "lacks the claim sub"),
        ({"groups": None}, "The provider sent no groups"),
        ({"groups": []}, "--groups-claim, --scope and --userinfo"),
        ({"groups": ["payments", *map(str, range(999))]}, "sent 1000 groups"),
        ({"groups": ["payments", *map(str, range(1500))]}, "too many groups"),
        ({"groups": ["payments", *(f"{number:036}" for number in range(999))]}, "fewer groups"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_invalid_id_token_is_refused(
    flow_provider: ScriptedProvider, browser: Browser, login: Login, claims: dict, words: str
) -> None:
    flow_provider.claims = claims
    assert_refused(browser.request(browser.callback_url(login.url(), "alice")), 403, words)


def test_many_groups_fit_into_the_form(first_node: Node, flow_provider: ScriptedProvider) -> None:
    flow_provider.claims = {"groups": ["payments", *(f"{number:024}" for number in range(499))]}
    assert sign_in(first_node, flow_provider, "alice").renew().client("sts").get_caller_identity()


def test_markup_in_a_name_is_escaped(flow_provider: ScriptedProvider, browser: Browser, login: Login) -> None:
    name = '"><script>alert(1)</script>'
    for groups, status in [(["payments"], 200), ([name], 403)]:
        flow_provider.add_person(name, groups=groups)
        page = browser.request(browser.callback_url(login.url(state=name), name))
        assert page.status == status and "script_alert" in page.text and "script" not in [tag for tag, _ in page.tags]


@pytest.mark.parametrize(
    "reply, words",
    [
        ((200, {}, b"\xff<html>"), "cannot be used"),
        (json_reply({"id_token": 5}), "cannot be used"),
        ((200, {}, b" " * 300_000), "cannot be used"),
        ((500, {}, b""), "cannot be used"),
        ((307, {"Location": "/moved"}, b""), "cannot be used"),
        (json_reply({"error": "invalid_client"}, 401), "client id or secret"),
    ],
    ids=["garbage", "number", "long", "error", "redirect", "secret"],
)
def test_invalid_provider_response_is_refused(
    flow_provider: ScriptedProvider, browser: Browser, login: Login, reply: Any, words: str
) -> None:
    flow_provider.faults["/token"] = lambda: reply
    assert_refused(browser.request(browser.callback_url(login.url(), "alice")), 502, words)
    assert flow_provider.calls["/moved"] == 0


def test_hung_provider_does_not_block_renewals(
    first_node: Node, flow_provider: ScriptedProvider, browser: Browser, login: Login
) -> None:
    session = sign_in(first_node, flow_provider, "alice")
    calls = flow_provider.calls["/token"]
    flow_provider.faults["/token"] = flow_provider.hang
    with ThreadPoolExecutor() as pool:
        page = pool.submit(browser.request, browser.callback_url(login.url(), "alice"))
        wait_for(lambda: flow_provider.calls["/token"] > calls, 30, "the call to the provider")
        assert session.renew().client("sts").get_caller_identity()
        assert_refused(page.result(), 502, "does not answer")
    wait_for(lambda: f"no answer from {flow_provider.url}" in first_node.log.read_text(), 30, "the cause in the log")


def test_provider_key_rotation_during_sign_in_works_but_unpublished_keys_fail(
    flow_provider: ScriptedProvider, browser: Browser, login: Login
) -> None:
    url = browser.callback_url(login.url(), "alice")
    flow_provider.key = SigningKey()
    assert browser.request(url).roles
    flow_provider.signer = SigningKey()
    assert_refused(browser.request(browser.callback_url(login.url(), "alice")), 403, "does not publish")
    flow_provider.signer.id = flow_provider.key.id
    assert_refused(browser.request(browser.callback_url(login.url(), "alice")), 403, "wrong signature")
