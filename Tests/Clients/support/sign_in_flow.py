"""Helpers for the tests of signing in with a scripted provider."""

from __future__ import annotations

import itertools
import json
from typing import Any
from urllib.parse import parse_qsl, urlencode, urlsplit

import pytest

from support.admin import run_admin
from support.cluster import Cluster
from support.functions import policy
from support.metrics import metrics
from support.node import ACCOUNT, Node, new_name
from support.operator import conclave
from support.sign_in import (
    Browser,
    Login,
    Page,
    Refused,
    ScriptedProvider,
)

ALICE = {"email": "alice@example.org", "email_verified": True, "groups": ["payments"]}
# Each browser gets its own address, so that one test cannot exhaust the next test's rate limit.
ADDRESSES = (f"127.0.0.{number}" for number in itertools.cycle(range(2, 250)))


def grant(node: Node, group: str, role: str) -> None:
    done = conclave("sign-in", "grant", "--group", group, "--role", role, **node.client_environment())
    assert done.returncode == 0, done.stderr


def check(node: Node) -> tuple[int, dict]:
    done = run_admin(node, "sign-in", "check")
    return done.returncode, {
        (line["name"], line["result"]): line["detail"] for line in json.loads(done.stdout)["checks"]
    }


def with_query(url: str, **changes: str | None) -> str:
    query = {**dict(parse_qsl(urlsplit(url).query)), **changes}
    return f"{url.partition('?')[0]}?{urlencode({name: value for name, value in query.items() if value is not None})}"


def assert_refused(page: Page, status: int, words: str) -> None:
    assert (page.status, page.heading, page.location) == (status, "You are not signed in", None), page.text
    assert words in page.text and page.links and not page.roles, page.text


def error_of(call: Any, *arguments: Any, **options: Any) -> tuple[int, str]:
    with pytest.raises(Refused) as caught:
        call(*arguments, **options)
    assert caught.value.message.endswith(".")
    return caught.value.status, caught.value.error


def last_index(cluster: Cluster) -> float:
    return metrics(cluster.leader())["conclave_raft_commit_index"]


def add_person(provider: ScriptedProvider, **claims: Any) -> str:
    """Adds a person with these claims, and returns the subject."""
    sub = new_name("sub-")[:20]
    provider.add_person(sub, **claims)
    return sub


def trust_statement(provider: ScriptedProvider, condition: dict, effect: str = "Allow") -> dict:
    principal = {"Federated": f"arn:aws:iam::{ACCOUNT}:oidc-provider/{provider.host}"}
    return {"Effect": effect, "Principal": principal, "Action": "sts:AssumeRoleWithWebIdentity", "Condition": condition}


def create_role(node: Node, provider: ScriptedProvider, *statements: dict) -> str:
    """Creates a role with full access and returns its ARN. Its trust policy admits the provider's users and includes
    `statements`.
    """
    iam = node.client(service="iam")
    name = new_name("role-")
    allow = trust_statement(
        provider, {"Bool": {"conclave:SignIn": "true"}, "StringLike": {f"{provider.host}:sub": "sub-*"}}
    )
    arn = iam.create_role(RoleName=name, AssumeRolePolicyDocument=policy(allow, *statements))["Role"]["Arn"]
    iam.put_role_policy(
        RoleName=name, PolicyName="all", PolicyDocument=policy({"Effect": "Allow", "Action": "*", "Resource": "*"})
    )
    return arn


def role_page(node: Node, provider: ScriptedProvider, sub: str) -> Page:
    """Signs in from a new address. Returns the role selection page or the error page."""
    browser = Browser(node, provider, source=next(ADDRESSES))
    return browser.request(browser.callback_url(Login(node).url(), sub))
