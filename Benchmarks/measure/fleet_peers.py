"""Vault, nginx, and what Vault shares with etcd. All are called over TLS; nginx only shows the cost of a connection."""

from __future__ import annotations

import functools
import json
import os
import signal
import urllib.request
import uuid
from abc import abstractmethod
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from harness.network import free_ports
from harness.system import run
from support.certificates import Authority
from support.identity_provider import IdentityProvider
from support.waiting import wait_for
from support.wire import Connection, tls_context

from .clusters import NODES, START_SECONDS
from .fleet import AUDIENCE, TEAMS, ReplicatedStore, Store, folder, path, subject
from .load import send_all, value
from .peers import nginx, process
from .table import say

# Roughly the size of Conclave's response.
ANSWER_BYTES = 1_300


def http_request(method: str, target: str, body: Any = None, headers: str = "") -> bytes:
    content = b"" if body is None else json.dumps(body).encode()
    head = (
        f"{method} {target} HTTP/1.1\r\nHost: localhost\r\nContent-Type: "
        f"application/json\r\nContent-Length: {len(content)}\r\n"
    )
    return f"{head}{headers}\r\n".encode() + content


class Peer(ReplicatedStore):
    """Base class for a three-process cluster that shares one certificate of the same kind as Conclave's."""

    version: str

    def __init__(self, place: Path, stack: ExitStack) -> None:
        say(f"{self.name} starts")
        place.mkdir()
        self._place = place
        self._stack = stack
        authority = Authority(place)
        self._certificate, self._key = map(str, authority.issue())
        self.ca_file = str(authority.file)
        self._context = tls_context(self.ca_file)
        self._value = value()
        self._commands: dict[int, list[str]] = {}
        self.hosts = [f"127.0.0.1:{port}" for port in free_ports(NODES)]
        self.pids = [0] * NODES

    def _start(self, node: int, command: list[str]) -> None:
        self._commands[node] = command
        self.pids[node] = self._stack.enter_context(process(command, self._place / f"log-{node}")).pid

    def _address(self, node: int) -> tuple[str, int]:
        address, _, port = self.hosts[node].partition(":")
        return address, int(port)

    @abstractmethod
    def _is_leader(self, node: int) -> bool: ...

    def leader(self) -> int:
        leaders = wait_for(lambda: list(filter(self._is_leader, range(NODES))), START_SECONDS, "a leader", every=0.1)
        return int(leaders[0])


class Vault(Peer):
    """Vault with Raft storage, the versioned KV engine, a token and a policy per team, and a file audit device."""

    name = "Vault"

    def __init__(self, place: Path, stack: ExitStack, program: Path, secrets: int) -> None:
        super().__init__(place, stack)
        vault = ["env", f"HOME={place}", "CHECKPOINT_DISABLE=1", str(program)]
        self.version = run([*vault, "version"]).split()[1].strip("v,")
        for node in range(NODES):
            self._start(node, [*vault, "server", "-config", str(self._configure(node))])
        first = self.hosts[0]
        self._call_until_accepted(first, "/v1/sys/seal-status")
        keys = self._call(first, "/v1/sys/init", {"secret_shares": 1, "secret_threshold": 1})
        self._root = keys["root_token"]
        self._unseal_key = keys["keys"][0]
        for host in self.hosts:
            if host != first:
                join = {"leader_api_addr": f"https://{first}", "leader_ca_cert": Path(self.ca_file).read_text()}
                self._call_until_accepted(host, "/v1/sys/storage/raft/join", join)
            self._unseal(host)
        self._operate("sys/audit/file", {"type": "file", "options": {"file_path": str(place / "audit.log")}})
        self._operate("sys/mounts/kv", {"type": "kv", "options": {"version": "2"}})
        self._call_until_accepted(first, "/v1/kv/config", None, {"X-Vault-Token": self._root})
        self._tokens = []
        for team in range(TEAMS):
            self._put_policy(team)
            self._tokens.append(
                self._operate("auth/token/create", {"policies": [folder(team)]})["auth"]["client_token"]
            )
        writes = (self.request("write", secret) for secret in range(secrets))
        send_all(functools.partial(self.connect, 0), writes, connections=128, depth=1)
        wait_for(self._all_nodes_are_voters, START_SECONDS, "every node of Vault to vote", every=0.5)

    def _configure(self, number: int) -> Path:
        data = self._place / f"node-{number}"
        file = self._place / f"node-{number}.json"
        data.mkdir()
        host = self.hosts[number]
        peer = f"127.0.0.1:{free_ports(1)[0]}"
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

        return wait_for(accepted, START_SECONDS, f"{target} of Vault to be answered", every=0.2)[0]

    def _unseal(self, host: str) -> None:
        self._call_until_accepted(host, "/v1/sys/unseal", {"key": self._unseal_key})
        self._call_until_accepted(host, "/v1/sys/health?standbyok=true")

    def _leader_status(self, node: int) -> Any:
        return self._call_until_accepted(self.hosts[node], "/v1/sys/leader")

    def _is_leader(self, node: int) -> bool:
        return bool(self._leader_status(node)["is_self"])

    def restart(self, node: int) -> None:
        self._start(node, self._commands[node])
        self._unseal(self.hosts[node])
        committed = self._leader_status(self.leader())["raft_committed_index"]
        wait_for(
            lambda: self._leader_status(node).get("raft_applied_index", 0) >= committed,
            START_SECONDS,
            "a node of Vault to catch up",
            every=0.2,
        )

    def restart_all(self) -> None:
        """Kills all nodes, and starts them again. Returns as soon as each of them serves."""
        for pid in self.pids:
            os.kill(pid, signal.SIGKILL)
            os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        for node in range(NODES):
            self._start(node, self._commands[node])
        for host in self.hosts:
            self._call_until_accepted(host, "/v1/sys/unseal", {"key": self._unseal_key})
        for host in self.hosts:
            self._call_until_accepted(host, f"/v1/kv/data/{path(0)}", None, {"X-Vault-Token": self._root})

    def trust(self, provider: IdentityProvider) -> list[str]:
        """Lets each team log in with a token of the provider. Returns the roles."""
        self._operate("sys/auth/jwt", {"type": "jwt"})
        self._operate("auth/jwt/config", {"jwt_validation_pubkeys": [provider.public_key()]})
        for team in range(TEAMS):
            role = {"role_type": "jwt", "user_claim": "sub", "bound_subject": subject(team), "token_ttl": "1h"}
            self._operate(
                f"auth/jwt/role/{folder(team)}", {**role, "bound_audiences": [AUDIENCE], "policies": [folder(team)]}
            )
        return [folder(team) for team in range(TEAMS)]

    def connect(self, node: int, *, timeout: float = 20) -> Connection:
        return Connection(self._address(node), self._context, timeout=timeout)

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

    def signing_requests(self, digests: Sequence[str]) -> list[bytes]:
        """Creates a P-256 key in the transit engine, and returns a request of one team for each digest in Base64."""
        self._operate("sys/mounts/transit", {"type": "transit"})
        self._operate("transit/keys/release", {"type": "ecdsa-p256"})
        for team in range(TEAMS):
            rule = 'path "transit/sign/release" { capabilities = ["update"] }'
            self._operate(f"sys/policies/acl/{folder(team)}", {"policy": rule})
        return [
            http_request(
                "POST", "/v1/transit/sign/release", {"input": digest, "prehashed": True}, f"X-Vault-Token: {token}\r\n"
            )
            for token, digest in zip(self._tokens, digests)
        ]

    def change(self, secret: int) -> None:
        """Changes a tag of the secret and the policy of its team."""
        self._operate(f"kv/metadata/{path(secret)}", {"custom_metadata": {"review": uuid.uuid4().hex}})
        self._put_policy(secret % TEAMS)


class Nginx(Store):
    """A single nginx server that uses the same libssl as Conclave and returns a fixed response."""

    name = "nginx"

    def __init__(self, place: Path, stack: ExitStack) -> None:
        url, pids = stack.enter_context(nginx(place, os.cpu_count() or 1, ANSWER_BYTES))
        self.pids = pids
        self.hosts = [url.removeprefix("https://")] * NODES

    def request(self, kind: str, secret: int) -> bytes:
        return http_request("POST", "/", {"SecretId": path(secret)})
