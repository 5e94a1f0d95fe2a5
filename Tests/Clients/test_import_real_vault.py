"""`conclave import vault` against two real Vault servers: an active one, and a standby that redirects."""

from __future__ import annotations

import json
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

import pytest

from support.company import create_certificate, free_port, is_listening, key_path
from support.node import MARKER, Node, new_name
from support.programs import conda
from support.vault import Import, running_vault
from support.waiting import wait_for

pytestmark = [pytest.mark.about("import"), pytest.mark.real]
VALUE = {"password": MARKER}


class VaultServer:
    token = ""

    def __init__(self, folder: Path, root: Path, stack: ExitStack) -> None:
        folder.mkdir()
        self.root = root
        self.port = free_port()
        cluster = f"127.0.0.1:{free_port()}"
        self.url = f"https://127.0.0.1:{self.port}"
        certificate = create_certificate(folder, "vault", root, hosts=["127.0.0.1"])
        listener = {
            "address": f"127.0.0.1:{self.port}",
            "cluster_address": cluster,
            "tls_cert_file": certificate,
            "tls_key_file": key_path(certificate),
        }
        (folder / "vault.json").write_text(
            json.dumps(
                {
                    "disable_mlock": True,
                    "api_addr": self.url,
                    "cluster_addr": f"https://{cluster}",
                    "listener": {"tcp": listener},
                    "storage": {"raft": {"path": folder, "node_id": folder.name, "performance_multiplier": 1}},
                },
                default=str,
            )
        )
        log = stack.enter_context((folder / "log").open("w"))
        command = [conda("vault=2") / "bin/vault", "server", "-config", folder / "vault.json"]
        process = stack.enter_context(
            subprocess.Popen(command, env={"HOME": str(folder), "CHECKPOINT_DISABLE": "1"}, stdout=log, stderr=log)
        )
        stack.callback(process.kill)
        wait_for(lambda: is_listening(self.port), 120, "Vault")

    def request(self, method: str, path: str, body: Any = None, **headers: str) -> tuple[int, bytes, dict]:
        context = ssl.create_default_context(cafile=self.root)
        context.verify_flags = ssl.VERIFY_X509_PARTIAL_CHAIN
        with closing(HTTPSConnection("127.0.0.1", self.port, context=context, timeout=120)) as connection:
            connection.request(method, path, body and json.dumps(body), {"X-Vault-Token": self.token, **headers})
            answer = connection.getresponse()
            return (
                answer.status,
                answer.read(),
                {name: value for name, value in answer.getheaders() if name in ("Location", "Retry-After")},
            )

    def call(self, path: str, body: Any = None, method: str = "POST") -> Any:
        status, text, _ = self.request(method, "/v1/" + path, body)
        assert status < 300, (path, text)
        return json.loads(text or "null")

    def mount(self, version: int) -> str:
        name = new_name("team/")
        self.call(f"sys/mounts/{name}", {"type": "kv", "options": {"version": str(version)}})
        wait_for(lambda: version == 1 or self.request("GET", f"/v1/{name}/config")[0] == 200, 60, "the engine")
        return name

    # Runs `conclave import vault` against this server.
    def run_import(self, node: Node, prefix: str, mount: str, *options: str, **environment: object) -> Import:
        own = {"VAULT_ADDR": self.url, "VAULT_CACERT": self.root, "VAULT_TOKEN": self.token}
        return Import(node, prefix, "--mount", mount, *options, **{**own, **environment})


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
