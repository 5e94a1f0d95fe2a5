"""Helpers that grant roles to people and sign them in."""

from __future__ import annotations

from typing import Any

from support.functions import policy
from support.node import Node, new_name
from support.operator import conclave
from support.sign_in import Login, Refused, ScriptedProvider, sign_in

EVERYTHING = policy({"Effect": "Allow", "Action": "*", "Resource": "*"})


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
