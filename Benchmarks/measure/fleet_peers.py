"""The products that the fleet benchmark compares with, all over TLS.

Vault and etcd hold the fleet's secrets on three nodes each. nginx only shows the cost of a connection.
"""

from __future__ import annotations

import base64
import json
import os
import urllib.request
import uuid
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from harness.network import free_ports
from support.certificates import Authority
from support.waiting import wait_for
from support.wire import Connection, tls_context

from .clusters import NODES, START_SECONDS
from .fleet import TEAMS, folder, path
from .load import send_all, value
from .peers import nginx, process

# Roughly the size of Conclave's response.
ANSWER_BYTES = 1_300


def http_request(method: str, target: str, body: Any = None, headers: str = "") -> bytes:
    content = b"" if body is None else json.dumps(body).encode()
    head = (
        f"{method} {target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
        f"application/json\r\nContent-Length: {len(content)}\r\n"
    )
    return f"{head}{headers}\r\n".encode() + content


class Peer:
    """Base class for a three-process cluster that shares one certificate of the same kind as Conclave's."""

    def __init__(self, place: Path, stack: ExitStack) -> None:
        place.mkdir()
        self._place = place
        self._stack = stack
        authority = Authority(place)
        self._certificate, self._key = map(str, authority.issue())
        self._ca_file = str(authority.file)
        self._context = tls_context(self._ca_file)
        self._value = value()
        addresses = [f"127.0.0.1:{port}" for port in free_ports(2 * NODES)]
        self.hosts = addresses[:NODES]
        self._peer_hosts = addresses[NODES:]
        self.pids: list[int] = []

    def _start(self, command: list[str], **environment: str) -> None:
        self.pids.append(
            self._stack.enter_context(process(command, self._place / f"log-{len(self.pids)}", **environment)).pid
        )

    def _call(self, host: str, target: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        request = urllib.request.Request(
            f"https://{host}{target}", None if body is None else json.dumps(body).encode(), headers or {}
        )
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self._context)
        )
        with opener.open(request, timeout=START_SECONDS) as answer:
            return json.loads(answer.read() or "{}")

    def _call_until_accepted(
        self, host: str, target: str, body: Any = None, headers: dict[str, str] | None = None
    ) -> Any:
        def accepted() -> list[Any]:
            try:
                return [self._call(host, target, body, headers)]
            except OSError:
                return []

        return wait_for(accepted, START_SECONDS, f"{target} of {self._place.name} to be answered", every=0.2)[0]

    def _connect(self, *, timeout: float) -> Connection:
        address, _, port = self.hosts[0].partition(":")
        return Connection((address, int(port)), self._context, timeout=timeout)


class Vault(Peer):
    """Vault with Raft storage, the versioned KV engine, a token and a policy per team, and a file audit device."""

    name = "Vault"

    def __init__(self, place: Path, stack: ExitStack, program: Path, secrets: int) -> None:
        super().__init__(place, stack)
        for number in range(NODES):
            self._start(
                [str(program), "server", "-config", str(self._configure(number))],
                HOME=str(place),
                CHECKPOINT_DISABLE="1",
            )
        first = self.hosts[0]
        self._call_until_accepted(first, "/v1/sys/seal-status")
        keys = self._call(first, "/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1})
        self._root = keys["root_token"]
        for host in self.hosts:
            if host != first:
                join = {"leader_api_addr": f"https://{first}", "leader_ca_cert": Path(self._ca_file).read_text()}
                self._call_until_accepted(host, "/v1/sys/storage/raft/join", join)
            self._call(host, "/v1/sys/unseal", {"key": keys["keys"][0]})
            self._call_until_accepted(host, "/v1/sys/health?standbyok=true")
        self._operate("sys/audit/file", {"type": "file", "options": {"file_path": str(place / "audit.log")}})
        self._operate("sys/mounts/kv", {"type": "kv", "options": {"version": "2"}})
        self._call_until_accepted(first, "/v1/kv/config", None, {"X-Vault-Token": self._root})
        self._tokens = []
        for team in range(TEAMS):
            self._put_policy(team)
            self._tokens.append(
                self._operate("auth/token/create", {"policies": [folder(team)]})["auth"]["client_token"]
            )
        send_all(self._connect, (self.request("write", secret) for secret in range(secrets)), connections=128, depth=1)
        wait_for(self._all_nodes_are_voters, START_SECONDS, "every node of Vault to vote", every=0.5)

    def _configure(self, number: int) -> Path:
        data = self._place / f"node-{number}"
        file = self._place / f"node-{number}.json"
        data.mkdir()
        host = self.hosts[number]
        peer = self._peer_hosts[number]
        listener = {
            "address": host,
            "cluster_address": peer,
            "tls_cert_file": self._certificate,
            "tls_key_file": self._key,
        }
        file.write_text(
            json.dumps(
                {
                    "disable_mlock": True,
                    "api_addr": f"https://{host}",
                    "cluster_addr": f"https://{peer}",
                    "listener": {"tcp": listener},
                    "storage": {"raft": {"path": str(data), "node_id": data.name}},
                }
            )
        )
        return file

    # Calls the first node with the root token.
    def _operate(self, target: str, body: Any = None) -> Any:
        return self._call(self.hosts[0], f"/v1/{target}", body, {"X-Vault-Token": self._root})

    def _all_nodes_are_voters(self) -> bool:
        return (
            sum(
                bool(server["voter"])
                for server in self._operate("sys/storage/raft/configuration")["data"]["config"]["servers"]
            )
            == NODES
        )

    def _put_policy(self, team: int) -> None:
        rule = f'path "kv/data/{folder(team)}/*" {{ capabilities = ["create", "read", "update"] }} # {uuid.uuid4()}\n'
        self._operate(f"sys/policies/acl/{folder(team)}", {"policy": rule})

    def request(self, kind: str, secret: int) -> bytes:
        header = f"X-Vault-Token: {self._root if kind == 'root read' else self._tokens[secret % TEAMS]}\r\n"
        method, body = ("POST", {"data": {"value": self._value}}) if kind == "write" else ("GET", None)
        return http_request(method, f"/v1/kv/data/{path(secret)}", body, header)

    def change(self, secret: int) -> None:
        """Changes a tag of the secret and the policy of its team."""
        self._operate(f"kv/metadata/{path(secret)}", {"custom_metadata": {"review": uuid.uuid4().hex}})
        self._put_policy(secret % TEAMS)


class Etcd(Peer):
    """etcd, called through its JSON gateway, without authorization, encryption at rest or an audit trail."""

    name = "etcd"

    def __init__(self, place: Path, stack: ExitStack, secrets: int) -> None:
        super().__init__(place, stack)
        members = ",".join(f"node-{number}=https://{peer}" for number, peer in enumerate(self._peer_hosts))
        for number, (host, peer) in enumerate(zip(self.hosts, self._peer_hosts)):
            self._start(
                [
                    "etcd",
                    "--name",
                    f"node-{number}",
                    "--data-dir",
                    str(place / f"node-{number}"),
                    "--initial-cluster",
                    members,
                    "--listen-client-urls",
                    f"https://{host}",
                    "--advertise-client-urls",
                    f"https://{host}",
                    "--listen-peer-urls",
                    f"https://{peer}",
                    "--initial-advertise-peer-urls",
                    f"https://{peer}",
                    "--cert-file",
                    self._certificate,
                    "--key-file",
                    self._key,
                    "--peer-cert-file",
                    self._certificate,
                    "--peer-key-file",
                    self._key,
                    "--peer-trusted-ca-file",
                    self._ca_file,
                ]
            )
        for host in self.hosts:
            self._call_until_accepted(host, "/v3/kv/range", {"key": base64_text(path(0))})
        send_all(self._connect, (self.request("write", secret) for secret in range(secrets)), connections=64, depth=4)

    def request(self, kind: str, secret: int) -> bytes:
        if kind == "write":
            return http_request(
                "POST", "/v3/kv/put", {"key": base64_text(path(secret)), "value": base64_text(self._value)}
            )
        return http_request(
            "POST", "/v3/kv/range", {"key": base64_text(path(secret)), "serializable": kind == "stale read"}
        )


def base64_text(text: str) -> str:
    """Encodes text as base64, which etcd's gateway requires for bytes."""
    return base64.b64encode(text.encode()).decode()


class Nginx:
    """A single nginx server that uses the same libssl as Conclave and returns a fixed response."""

    name = "nginx"

    def __init__(self, place: Path, stack: ExitStack) -> None:
        url, pids = stack.enter_context(nginx(place, os.cpu_count() or 1, ANSWER_BYTES))
        self.pids: list[int] = pids
        self.hosts: list[str] = [url.removeprefix("https://")] * NODES

    def request(self, kind: str, secret: int) -> bytes:
        return http_request("POST", "/", {"SecretId": path(secret)})
