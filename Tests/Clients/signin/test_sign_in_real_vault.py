"""Sign-in through a real OpenID Connect provider: Vault's."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import urlencode, urlsplit

import pytest

from support import audit
from support.admin import admin_json
from support.company import create_certificate
from support.functions import policy
from support.keys import outcome
from support.node import Node, new_name
from support.operator import conclave
from support.real_vault import VaultServer
from support.sign_in import Browser, Login, enable
from support.sign_in_flow import check, error_of, grant
from support.waiting import wait_for

pytestmark = [pytest.mark.about("signin"), pytest.mark.real]

PROVIDER = "identity/oidc/provider/company"
SCOPES = {
    "email": '{"email": {{identity.entity.metadata.email}}}',
    "groups": '{"groups": {{identity.entity.groups.names}}}',
}


@pytest.fixture
def vault(tmp_path: Path) -> Iterator[VaultServer]:
    with ExitStack() as stack:
        server = VaultServer(tmp_path / "vault", create_certificate(tmp_path, "root"), stack)
        keys = server.call("sys/init", {"secret_shares": 1, "secret_threshold": 1})
        server.token = keys["root_token"]
        server.call("sys/unseal", {"key": keys["keys"][0]})
        wait_for(lambda: server.request("GET", "/v1/sys/health")[0] == 200, 120, "an active node", every=0.2)
        yield server


def register_client(vault: VaultServer, node: Node, secret_file: Path) -> SimpleNamespace:
    """Registers Conclave as a client, and returns the provider attributes that `enable` and `Browser` need."""
    for name, template in SCOPES.items():
        vault.call(f"identity/oidc/scope/{name}", {"template": template})
    vault.call(
        "identity/oidc/client/conclave",
        {"redirect_uris": [f"{node.endpoint}/v1/callback"], "assignments": ["allow_all"]},
    )
    client = vault.call("identity/oidc/client/conclave", method="GET")["data"]
    vault.call(PROVIDER, {"allowed_client_ids": [client["client_id"]], "scopes_supported": list(SCOPES)})
    secret_file.write_text(client["client_secret"])
    return SimpleNamespace(
        url=f"{vault.url}/v1/{PROVIDER}",
        host=urlsplit(vault.url).netloc,
        ca_file=vault.root,
        client_id=client["client_id"],
        secret_file=secret_file,
    )


def add_person(vault: VaultServer, name: str) -> tuple[str, str]:
    """Creates a Vault user, and returns their entity ID and Vault token."""
    vault.call(f"auth/userpass/users/{name}", {"password": "password"})
    login = vault.call(f"auth/userpass/login/{name}", {"password": "password"})["auth"]
    vault.call(f"identity/entity/id/{login['entity_id']}", {"metadata": {"email": f"{name}@example.org"}})
    return login["entity_id"], login["client_token"]


def sign_in(vault: VaultServer, node: Node, provider: SimpleNamespace, token: str) -> Login:
    """Signs in through the API behind Vault's authorization page, because conda-forge's build of Vault has no
    web UI.
    """
    browser = Browser(node, provider)
    login = Login(node)
    target = urlsplit(browser.request(login.url()).location)
    assert target.netloc == provider.host
    status, body, _ = vault.request("GET", f"/v1/{PROVIDER}/authorize?{target.query}", **{"X-Vault-Token": token})
    assert status == 200, body
    page = browser.request(f"{node.endpoint}/v1/callback?{urlencode(json.loads(body))}")
    assert page.status == 200, page.text
    return login.redeem(login.code_of(browser.choose(page, "payments")))


def test_sign_in_group_deny_and_end_by_email_work_with_vault(vault: VaultServer, make_node, tmp_path: Path) -> None:
    node = make_node(options=audit.AUDITED).start()
    provider = register_client(vault, node, tmp_path / "client-secret")
    vault.call("sys/auth/userpass", {"type": "userpass"})
    (ann, anns_token) = add_person(vault, "ann")
    (bob, bobs_token) = add_person(vault, "bob")
    vault.call("identity/group", {"name": "payments", "member_entity_ids": [ann, bob]})
    vault.call("identity/group", {"name": "contractors", "member_entity_ids": [bob]})

    enable(node, provider, "--scope", "email", "--scope", "groups", "--name-claim", "email")
    grant(node, "payments", "payments")
    assert (
        conclave(
            "access", "grant", "--role", "payments", "--read", "payments/*", **node.client_environment()
        ).returncode
        == 0
    )
    status, checks = check(node)
    assert status == 0 and {result for _, result in checks} == {"ok"}, checks
    logins = [sign_in(vault, node, provider, token) for token in (anns_token, bobs_token)]
    assert [login.arn.rsplit("/", 1)[1] for login in logins] == ["ann@example.org", "bob@example.org"]
    secret = node.client().create_secret(Name=new_name("payments/"), SecretString="x")["ARN"]

    def reads() -> list[str]:
        return [outcome(login.client().get_secret_value, SecretId=secret) for login in logins]

    assert reads() == ["ok", "ok"]
    condition = {"ForAnyValue:StringEquals": {f"{provider.url.removeprefix('https://')}:groups": "contractors"}}
    deny = {
        "Effect": "Deny",
        "Principal": "*",
        "Action": "secretsmanager:GetSecretValue",
        "Resource": "*",
        "Condition": condition,
    }
    node.client().put_resource_policy(SecretId=secret, ResourcePolicy=policy(deny))
    assert reads() == ["ok", "AccessDeniedException"]

    assert admin_json(node, "sign-in", "end", "bob@example.org")[0]["ended_sessions"] == 1
    assert reads() == ["ok", "UnrecognizedClientException"] and error_of(logins[1].renew) == (401, "TOKEN_EXPIRED")
