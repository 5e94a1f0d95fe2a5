"""A cluster with sign-in enabled, and helpers that grant roles to people and sign them in."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from support.cluster import Cluster
from support.findings import WATCHED
from support.functions import policy
from support.keys import SHORT
from support.node import Node, new_name
from support.operator import conclave
from support.sign_in import Login, Refused, ScriptedProvider, enable, sign_in

EVERYTHING = policy({"Effect": "Allow", "Action": "*", "Resource": "*"})


@pytest.fixture(scope="module")
def provider(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScriptedProvider]:
    with ScriptedProvider(tmp_path_factory.mktemp("provider")) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory, provider: ScriptedProvider) -> Iterator[Cluster]:
    made = Cluster(tmp_path_factory.mktemp("sessions"), options=(*SHORT, *WATCHED))
    try:
        enable(made.start().nodes[0], provider, "--mfa-amr", "otp")
        yield made
    finally:
        made.end()


@pytest.fixture
def first_node(cluster: Cluster) -> Node:
    return cluster.nodes[0]


def administer(node: Node, *arguments: object) -> Any:
    return conclave("sign-in", *arguments, **node.client_environment())


def grant(node: Node, *whom: object, role: str | None = None) -> str:
    """Grants a role (a new one by default), gives it full permissions, and returns its name."""
    role = role or new_name("role-")
    done = administer(node, "grant", "--role", role, *whom)
    assert done.returncode == 0, done.stderr
    node.client(service="iam").put_role_policy(RoleName=role, PolicyName="all", PolicyDocument=EVERYTHING)
    return role


def new_person(provider: ScriptedProvider, **claims: Any) -> tuple[str, str]:
    """Adds a person with a verified email address to the provider, and returns their subject and address."""
    sub = new_name("sub-")[:20]
    claims = {"email": f"{sub}@example.org", "email_verified": True, **claims}
    provider.add_person(sub, **claims)
    return sub, claims["email"]


def new_session(node: Node, provider: ScriptedProvider) -> tuple[Login, str, str]:
    """Signs a new person in to a new role. Returns the login, the email address and the role name."""
    sub, email = new_person(provider)
    role = grant(node, "--email", email)
    return sign_in(node, provider, sub, role), email, role


def try_renew(login: Login) -> str:
    try:
        login.renew()
    except Refused as refused:
        return refused.error
    return "ok"


def trust_policy(node: Node, role: str) -> dict:
    return node.client(service="iam").get_role(RoleName=role)["Role"]["AssumeRolePolicyDocument"]


def set_trust(node: Node, role: str, *statements: dict) -> None:
    node.client(service="iam").update_assume_role_policy(RoleName=role, PolicyDocument=policy(*statements))
