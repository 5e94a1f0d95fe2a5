"""`conclave import vault` against two real Vault servers: an active one, and a standby that redirects."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from support.company import create_certificate
from support.node import MARKER, Node
from support.real_vault import VaultServer
from support.vault import running_vault
from support.waiting import wait_for

pytestmark = [pytest.mark.about("import"), pytest.mark.real]
VALUE = {"password": MARKER}


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[VaultServer, VaultServer]]:
    folder = tmp_path_factory.mktemp("vault")
    # The CA bundle contains only the intermediate CA, not the root.
    issuing = create_certificate(folder, "issuing", create_certificate(folder, "root"))
    with ExitStack() as stack:
        active, standby = (VaultServer(folder / name, issuing, stack) for name in ("active", "standby"))
        keys = active.call("sys/init", {"secret_shares": 1, "secret_threshold": 1})
        active.token = standby.token = keys["root_token"]
        active.call("sys/unseal", {"key": keys["keys"][0]})
        wait_for(lambda: active.request("GET", "/v1/sys/health")[0] == 200, 120, "an active node", every=0.2)
        standby.call("sys/storage/raft/join", {"leader_api_addr": active.url, "leader_ca_cert": issuing.read_text()})
        standby.call("sys/unseal", {"key": keys["keys"][0]})
        wait_for(lambda: standby.request("GET", "/v1/sys/mounts")[0] == 200, 120, "a standby", every=0.2)
        yield active, standby


@pytest.fixture
def vault(servers: tuple[VaultServer, VaultServer]) -> VaultServer:
    return servers[0]


@pytest.mark.parametrize("version", [1, 2])
def test_import_with_a_token_limited_to_one_folder(vault: VaultServer, node: Node, sm, name: str, version: int) -> None:
    mount = vault.mount(version)
    data, listing = (f"{mount}/data", f"{mount}/metadata") if version == 2 else (mount, mount)
    for path in ("app", "app/db", "app/a@b+c", "top"):
        vault.call(f"{data}/{path}", {"data": VALUE} if version == 2 else VALUE)
    rules = {f"{place}/app/*": {"capabilities": ["read", "list"]} for place in (data, listing)}
    vault.call(f"sys/policies/acl/app-{version}", {"policy": json.dumps({"path": rules})})
    token = vault.call("auth/token/create", {"policies": [f"app-{version}"], "no_default_policy": True})["auth"][
        "client_token"
    ]

    assert vault.run_import(node, name, mount, "--folder", "app", VAULT_TOKEN=token).outcome == (
        0,
        {"app/db": "created", "app/a@b+c": "created"},
    )
    assert vault.run_import(node, name, mount, "--folder", "app").outcome == (
        0,
        {"app": "created", "app/db": "equal", "app/a@b+c": "equal"},
    )
    assert vault.run_import(node, name, mount, "--folder", "top").outcome == (0, {"top": "created"})
    assert set(vault.run_import(node, name, mount).secrets.values()) == {"equal"}
    assert json.loads(sm.get_secret_value(SecretId=name + "app/a@b+c")["SecretString"]) == VALUE


def test_deleted_large_and_deep_secrets_and_history(vault: VaultServer, node: Node, sm, name: str) -> None:
    mount = vault.mount(2)
    for number in range(1, 5):
        vault.call(f"{mount}/data/db", {"data": {"n": number}})
    vault.call(f"{mount}/destroy/db", {"versions": [3]})
    deep = json.loads('{"a":' * 150 + "1" + "}" * 150)
    for path, value in {"deleted": VALUE, "destroyed": VALUE, "large": {"a": "x" * 900_000}, "deep": deep}.items():
        vault.call(f"{mount}/data/{path}", {"data": value})
    vault.call(f"{mount}/data/deleted", method="DELETE")
    vault.call(f"{mount}/destroy/destroyed", {"versions": [1]})
    vault.call(f"{mount}/metadata/planned", {"max_versions": 3})

    run = vault.run_import(node, name, mount, "--history")
    assert run.secrets.keys() == {"db", "deep", "large"} and "Skipped 3 of 6" in run.stderr
    assert (
        run.secrets["db"] == "created"
        and "nested more than" in run.secrets["deep"]
        and "too long" in run.secrets["large"]
    )
    assert sm.get_secret_value(SecretId=name + "db", VersionStage="AWSPREVIOUS")["SecretString"] == '{"n":2}'


def test_wrong_mount_gets_a_helpful_error(vault: VaultServer, node: Node, name: str) -> None:
    mount = vault.mount(2)
    assert "has nothing in it" in vault.run_import(node, name, mount).secrets[mount + "/"]
    assert f"give --mount {mount} --folder app" in vault.run_import(node, name, mount + "/app").stderr
    assert "no handler for route" in vault.run_import(node, name, "nowhere").secrets["nowhere/"]
    assert "an engine of type identity" in vault.run_import(node, name, "identity").stderr


def test_import_follows_a_standbys_redirects(servers: tuple[VaultServer, VaultServer], node: Node, name: str) -> None:
    active, standby = servers
    mount = active.mount(2)
    active.call(f"{mount}/data/app/a@b+c", {"data": VALUE})
    statuses = set()

    # With Raft storage a standby forwards requests, and redirects only if a load balancer adds this header.
    def balance(path: str) -> tuple:
        answer = standby.request("GET", path, **{"X-Vault-No-Request-Forwarding": "true"})
        statuses.add(answer[0])
        return answer

    with running_vault(
        create_certificate(active.root.parent, "balancer", active.root, hosts=["127.0.0.1"])
    ) as balancer:
        balancer.intercept = balance
        assert standby.run_import(node, name, mount, VAULT_ADDR=balancer.url).outcome == (
            0,
            {"app/a@b+c": "created"},
        ) and statuses == {307}
    assert standby.run_import(node, name, mount).outcome == (0, {"app/a@b+c": "equal"})


@pytest.mark.parametrize("has_headers", [False, True])
def test_import_waits_for_a_rate_limit_quota(vault: VaultServer, node: Node, name: str, has_headers: bool) -> None:
    mount = vault.mount(1)
    for number in range(8):
        vault.call(f"{mount}/key{number}", VALUE)
    vault.call("sys/quotas/config", {"enable_rate_limit_response_headers": has_headers})
    vault.call(f"sys/quotas/rate-limit/{mount[5:]}", {"path": mount + "/", "rate": 6, "interval": "20s"})
    run = vault.run_import(node, name, mount)
    assert run.outcome == (0, {f"key{number}": "created" for number in range(8)}) and "limits the rate" in run.stderr
