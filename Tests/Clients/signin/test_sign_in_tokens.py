"""Codes, DPoP proofs and renewals at the token endpoint; rate limits on unauthenticated requests; and audit records."""

from __future__ import annotations

import json
import time
from concurrent.futures import ThreadPoolExecutor
from email.utils import parsedate_to_datetime
from typing import Any

import pytest

from harness.clock import LIBRARY, Clock
from support import audit
from support.cluster import Cluster
from support.marks import LONG
from support.metrics import metrics
from support.node import Node, new_name
from support.sign_in import (
    CONSOLE,
    SAME_DEVICE,
    Browser,
    Login,
    Refused,
    ScriptedProvider,
    SigningKey,
    enable,
    send,
    sign_in,
)
from support.sign_in_flow import ADDRESSES, assert_refused, error_of, grant, last_index, with_query
from support.waiting import wait_for

pytestmark = pytest.mark.about("signin")

NODE_COUNT = 3


# -- Bad input at the token endpoint


def test_a_code_needs_its_verifier_and_works_once(cluster: Cluster, login: Login, code: str) -> None:
    for changes in [
        {"codeVerifier": "v" * 43},
        {"codeVerifier": None},
        {"clientId": CONSOLE},
        {"redirectUri": "http://127.0.0.1:1/oauth/callback"},
        {"grantType": "password"},
    ]:
        assert error_of(login.redeem, code, **changes) == (400, "INVALID_REQUEST")
    for body in ["", "[]", "{" * 100, " " * 70_000 + "{}"]:
        assert error_of(login.post, "/v1/token", body) == (400, "INVALID_REQUEST")
    assert error_of(login.redeem, code[:-4]) == (401, "AUTHCODE_EXPIRED")

    def redeem(node: Node) -> str:
        try:
            return login.redeem(code, node).answer["tokenType"]
        except Refused as refused:
            return refused.error

    with ThreadPoolExecutor() as pool:
        assert sorted(pool.map(redeem, cluster.nodes)) == ["AUTHCODE_EXPIRED", "AUTHCODE_EXPIRED", "aws_sigv4"]
    assert error_of(login.redeem, login.answer["refreshToken"]) == (401, "AUTHCODE_EXPIRED")
    assert error_of(login.renew, refreshToken=code) == (401, "TOKEN_EXPIRED")


def test_a_renewal_needs_a_fresh_proof_of_the_same_key(first_node: Node, login: Login, code: str) -> None:
    url = f"{first_node.endpoint}/v1/token"
    thief = Login(first_node)
    proofs = [
        "",
        "a.b.c",
        login.proof(url, htm="GET"),
        login.proof("https://other.invalid/v1/token"),
        login.proof(f"{first_node.endpoint}/v1/revoke"),
        login.proof(url, iat=int(time.time()) - 600),
        login.proof(url, iat=2**63 - 1),
        login.proof(url, jti=None),
        login.proof(url, {"typ": "JWT"}),
        login.proof(url, {"alg": "none"}),
        thief.proof(url, {"jwk": login.key.jwk}),
    ]
    assert error_of(login.redeem, code, proof="") == (400, "INVALID_REQUEST")
    thief.answer = login.redeem(code).answer
    for proof in proofs:
        assert error_of(login.renew, proof=proof) == (400, "INVALID_REQUEST")
    assert error_of(thief.renew) == error_of(thief.sign_out) == (401, "TOKEN_EXPIRED")
    assert error_of(login.renew, clientId=CONSOLE) == (400, "INVALID_REQUEST")
    assert login.renew().client("sts").get_caller_identity()


def test_another_server_cannot_replay_a_renewal(first_node: Node, login: Login, code: str) -> None:
    members = {
        "clientId": SAME_DEVICE,
        "grantType": "refresh_token",
        "refreshToken": login.redeem(code).answer["refreshToken"],
    }
    for host, status in [("other.invalid", 400), (f"localhost:{first_node.port}", 200)]:
        headers = {"Host": host, "DPoP": login.proof(f"https://{host}/v1/token")}
        assert (
            send(f"{first_node.endpoint}/v1/token", first_node.tls_context(), json.dumps(members), headers).status
            == status
        )


def test_role_page_can_be_redeemed_only_once(browser: Browser, login: Login) -> None:
    page = browser.role_page(login.url(), "alice")
    code, again = (login.code_of(browser.choose(page, "reports")) for _ in ("click", "double click"))
    action, fields = page.form
    payments, reports = ({**fields, "role": role} for role in page.roles)
    assert_refused(browser.request(action, payments), 400, "used already")
    assert "/reports/" in login.redeem(again).arn
    assert error_of(login.redeem, code) == (401, "AUTHCODE_EXPIRED")
    assert_refused(browser.request(action, reports), 400, "used already")


@pytest.mark.skipif(LIBRARY is None, reason="libfaketime is missing: apt-get install faketime")
def test_code_role_page_state_and_session_all_expire(make_node: Any, flow_provider: ScriptedProvider) -> None:
    node = make_node()
    clock = Clock(node.directory / "clock")
    enable(node.start(environment=clock.environment(), through=["env"]), flow_provider)
    grant(node, "payments", "payments")
    browser = Browser(node, flow_provider)
    login = Login(node)
    session = sign_in(node, flow_provider, "alice")
    code = login.code_of(browser.choose(browser.role_page(login.url(), "alice")))
    page = browser.role_page(login.url(), "alice")
    callback = browser.callback_url(login.url(), "alice")

    def proof_after(minutes: int, client: Login) -> str:
        """Sets the node's clock `minutes` ahead of real time, and returns a proof issued at that time."""
        then = int(time.time()) + minutes * 60
        clock.jump(minutes * 60)
        wait_for(
            lambda: parsedate_to_datetime(node.call("GetRandomPassword", {}).headers["date"]).timestamp() >= then,
            30,
            "the jump",
            every=0.1,
        )
        return client.proof(f"{node.endpoint}/v1/token", iat=then)

    assert error_of(login.redeem, code, proof=proof_after(6, login)) == (401, "AUTHCODE_EXPIRED")
    assert session.renew(proof=proof_after(16, session)).answer["expiresIn"] == 900
    action, fields = page.form
    assert_refused(browser.request(action, {**fields, "role": page.roles[0]}), 400, "has expired")
    assert_refused(browser.request(callback), 400, "has expired")
    assert 200 < session.renew(proof=proof_after(12 * 60 - 5, session)).answer["expiresIn"] <= 300
    assert error_of(session.renew, proof=proof_after(12 * 60 + 1, session)) == (401, "TOKEN_EXPIRED")


# -- Unauthenticated requests and audit records


@LONG
def test_failed_sign_ins_store_nothing_and_block_nobody(
    cluster: Cluster, first_node: Node, flow_provider: ScriptedProvider, browser: Browser
) -> None:
    assert browser.role_page(Login(first_node).url(), "alice").roles
    attacker = Browser(first_node, flow_provider, source=browser.source)
    url = with_query(attacker.callback_url(Login(first_node).url(), "nobody"), code="invented")
    calls = sum(flow_provider.calls.values())
    began = time.monotonic()
    index = last_index(cluster)
    statuses = [attacker.request(url).status for _ in range(60)]
    seconds = time.monotonic() - began
    assert set(statuses) == {400, 429} and sum(flow_provider.calls.values()) - calls <= 11 + seconds
    # The log may still grow a little, because the audit trail periodically writes anchors to it.
    assert last_index(cluster) - index <= 3 + 3 * seconds

    # Neither a new browser at another address nor a known browser at the attacker's address is throttled.
    for other in [Browser(first_node, flow_provider, source=next(ADDRESSES)), browser]:
        for _ in range(12):
            attacker.request(url)
            assert other.role_page(Login(first_node).url(), "alice").roles
    assert metrics(first_node)['conclave_sign_in_refusals_total{reason="too_many_attempts"}'] >= statuses.count(429)


def test_sign_ins_and_refusals_are_audited_without_tokens(
    cluster: Cluster, first_node: Node, flow_provider: ScriptedProvider, browser: Browser
) -> None:
    name = new_name("p-")[:20]
    login = Login(first_node)
    flow_provider.add_person(name, groups=["payments"])
    code = login.code_of(browser.choose(browser.role_page(login.url(), name)))
    error_of(login.redeem, code, codeVerifier="v" * 43)
    login.redeem(code).renew()
    login.key = SigningKey()
    error_of(login.renew)
    browser.request(f"{first_node.endpoint}/v1/callback?code={code}&state={code}")

    def recorded() -> list:
        return [
            (record["eventName"], record.get("errorCode")) for record in audit.records(first_node, "--principal", name)
        ]

    expected = [("SignIn", "AccessDenied"), ("SignIn", None), ("RenewSignIn", None), ("RenewSignIn", "AccessDenied")]
    wait_for(lambda: recorded() == expected, 30, "the person's records", every=0.3)
    wait_for(
        lambda: "signin:wrong_state" in json.dumps(audit.records(first_node, "--action", "UnidentifiedRequests")),
        30,
        "the count",
        every=0.3,
    )
    kept = json.dumps(audit.records(first_node)) + "".join(node.log.read_text() for node in cluster.nodes)
    secrets = [
        code,
        login.verifier,
        login.answer["refreshToken"],
        flow_provider.client_secret,
        *browser.cookies.values(),
        *flow_provider.issued,
    ]
    assert not any(
        secret in kept
        for secret in [*secrets, login.credentials["aws_secret_access_key"], login.credentials["aws_session_token"]]
    )
