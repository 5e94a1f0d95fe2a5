"""A real Vault server on loopback."""

from __future__ import annotations

import json
import ssl
import subprocess
from contextlib import ExitStack, closing
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from support.company import create_certificate, free_port, is_listening, key_path
from support.node import Node, new_name
from support.programs import conda
from support.vault import Import
from support.waiting import wait_for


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
