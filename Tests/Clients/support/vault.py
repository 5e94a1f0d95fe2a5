"""A fake Vault server that implements what `conclave import vault` needs."""

from __future__ import annotations

import json
import ssl
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from support.company import key_path
from support.node import MARKER, Node
from support.operator import conclave

TOKEN = "t0k3n"
ABSENT = 404, {"errors": []}
DENIED = 403, {"errors": ["1 error occurred:\n\t* permission denied\n\n"]}


class Vault(ThreadingHTTPServer):
    """Serves a KV version 2 engine at `kv/` and a version 1 engine at `old/`.

    Both read `secrets`, which maps each path to its versions; None marks a deleted version. `intercept` sees each path
    first, and may return the response: status, body and optional headers.
    """

    daemon_threads = True

    def __init__(self, certificate: Path, host: str) -> None:
        super().__init__((host, 0), Handler)
        self.url = f"https://{host}:{self.server_port}"
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.load_cert_chain(certificate, key_path(certificate))
        self.secrets: dict[str, list] = {}
        self.tags = {"owner": "ops"}
        self.base = ""
        self.requests: list[str] = []
        self.intercept: Callable[[str], tuple | None] = lambda _: None

    def finish_request(self, request: Any, address: Any) -> None:
        with suppress(OSError), self.context.wrap_socket(request, server_side=True) as connection:
            Handler(connection, address, self)

    def answer(self, target: str, token: str | None) -> tuple:
        path, _, query = unquote(target).removeprefix(self.base).partition("?")
        if token != TOKEN or not target.startswith(self.base + "/v1/"):
            return DENIED
        mount, _, path = path.removeprefix("/v1/").partition("/")
        if mount == "sys":
            mount = path.removeprefix("internal/ui/mounts/").partition("/")[0]
            engine = {
                "kv": {"type": "kv", "options": {"version": "2"}},
                "old": {"type": "kv"},
                "db": {"type": "database"},
            }.get(mount)
            return (200, {"data": {**engine, "path": mount + "/"}}) if engine else DENIED
        if mount == "kv":
            kind, _, path = path.partition("/")
            assert kind == ("metadata" if query == "list=true" else "data")
        if query == "list=true":
            below = [name.removeprefix(path) for name in self.secrets if name.startswith(path)]
            keys = sorted({name.partition("/")[0] + "/" * ("/" in name) for name in below})
            return (200, {"data": {"keys": keys}}) if keys else ABSENT
        if not (versions := self.secrets.get(path)):
            return ABSENT
        number = int(query.removeprefix("version=") or len(versions))
        data = versions[number - 1]
        if mount == "old":
            return (200, {"data": data}) if data else ABSENT
        return (200 if data else 404), {
            "data": {"data": data, "metadata": {"version": number, "custom_metadata": self.tags}}
        }


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self) -> None:
        self.server.requests.append(self.path)
        status, members, *headers = self.server.intercept(self.path) or self.server.answer(
            self.path, self.headers["x-vault-token"]
        )
        body = members if isinstance(members, bytes) else json.dumps(members).encode()
        self.send_response(status)
        for name, value in dict(*headers, **{"content-length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


@contextmanager
def running_vault(certificate: Path, host: str = "127.0.0.1") -> Iterator[Vault]:
    with Vault(certificate, host) as vault:
        threading.Thread(target=vault.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield vault
        finally:
            vault.shutdown()


class Import:
    """One run of `conclave import vault`. Names in `secrets` are without the prefix."""

    def __init__(self, node: Node, prefix: str, *options: object, **environment: object) -> None:
        variables = {
            **node.client_environment(),
            "VAULT_TOKEN": TOKEN,
            **{name: str(value) for name, value in environment.items()},
        }
        mount = () if "--mount" in options else ("--mount", "kv")
        done = conclave("import", "vault", *mount, "--prefix", prefix, "--format", "json", *options, **variables)
        assert MARKER not in done.stdout + done.stderr
        self.status = done.returncode
        self.stderr = done.stderr
        self.secrets = {
            entry["name"].removeprefix(prefix): f"{entry['result']} {entry.get('reason', '')}".strip()
            for entry in (json.loads(done.stdout)["secrets"] if done.stdout else [])
        }

    @property
    def outcome(self) -> tuple[int, dict[str, str] | str]:
        return self.status, self.secrets or self.stderr
