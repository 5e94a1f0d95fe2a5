"""Three nodes of ours and three of etcd, as the side-by-side rows use them.

Ours is asked over TLS with signed requests and stores encrypted values; etcd is asked over its JSON gateway on plain HTTP, which is easier for it. Both have
their default settings, and their data on one file system.
"""
from __future__ import annotations

import base64
import json
import subprocess
import urllib.request
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, List, Protocol, Sequence

from harness.cluster import Cluster
from harness.network import Addresses, LoopbackNetwork, free_ports
from harness.node import Node
from harness.program import Program, executable
from support.node import REPOSITORY
from support.signing import SignedRequest, Signer
from support.waiting import wait_for
from support.wire import Connection, tls_context

from .load import secrets_for_puts, signed_puts, token, value, without_trail
from .peers import process

NODES = 3
START_SECONDS = 60
LEADER, FOLLOWER = "the leader", "a follower"


class Side(Protocol):
    """One of the two clusters."""

    name: str

    @property
    def pids(self) -> List[int]: ...
    def url(self, role: str) -> str: ...
    def read(self, role: str, *, is_stale: bool) -> bytes:
        """Reads a value of 1 KiB: linearizable, or as the node itself has it."""
    def writes(self, role: str, count: int) -> Sequence[bytes]:
        """Requests of one length that write 1 KiB each."""


# ---------------------------------------------------------------- ours


class DirectNetwork(LoopbackNetwork):
    """Nodes that dial each other without a proxy between them."""

    def add(self, slot: int) -> Addresses:
        api, peer, ops = (f"127.0.0.1:{port}" for port in free_ports(3))
        return Addresses(api, peer, peer, ops)


@dataclass(frozen=True)
class Door:
    """One node's API, and the key to it."""

    host: str
    signer: Signer
    ca_file: str

    def sign(self, operation: str, members: Any, **options: Any) -> SignedRequest:
        return self.signer.sign(operation, json.dumps(members).encode(), host=self.host, **options)

    def connect(self, *, timeout: float = 20) -> Connection:
        address, _, port = self.host.rpartition(":")
        return Connection((address, int(port)), tls_context(self.ca_file), timeout=timeout)


class Conclave:
    name = "Conclave"

    def __init__(self, folder: Path, stack: ExitStack, program: Path | None = None, *, has_trail: bool = False) -> None:
        """`program`: the executable of another release."""
        folder.mkdir()
        network = DirectNetwork()
        stack.callback(network.remove)
        self.cluster = Cluster(
            folder, "", Program(program or executable(REPOSITORY)), network, stack, images=False, throttles=False, true_clocks=True,
            options=[] if has_trail else without_trail(program))
        self.cluster.start(NODES, lambda words: None)
        told = json.loads(self.cluster.clients_file.read_text())
        self._signer = Signer(told["access_key_id"], told["secret_access_key"], told["region"])
        self._ca_file = told["ca_file"]
        self._runs = 0
        door = self.door(LEADER)
        with door.connect() as connection:
            answer = connection.exchange(door.sign("CreateSecret", {"Name": "read", "ClientRequestToken": token(0), "SecretString": value()}).render())
            assert answer.status == 200, answer
            self.reads_stale = "x-conclave-staleness" in connection.exchange(self.read(LEADER, is_stale=True)).headers

    def node(self, role: str) -> Node:
        leader = wait_for(self.cluster.leader, START_SECONDS, "a leader")
        return leader if role == LEADER else next(node for node in self.cluster.nodes.values() if node is not leader)

    def door(self, role: str) -> Door:
        return self.door_of(self.node(role))

    def door_of(self, node: Node) -> Door:
        return Door(node.addresses.api, self._signer, self._ca_file)

    @property
    def pids(self) -> List[int]:
        return [node.pid for node in self.cluster.nodes.values()]

    def url(self, role: str) -> str:
        return f"https://{self.door(role).host}"

    def read(self, role: str, *, is_stale: bool) -> bytes:
        more = [("X-Conclave-Consistency", "stale")] if is_stale else []
        return self.door(role).sign("GetSecretValue", {"SecretId": "read"}, signed=more).render()

    def writes(self, role: str, count: int) -> Sequence[bytes]:
        self._runs += 1
        door = self.door(role)
        return signed_puts(door, secrets_for_puts(door, count, f"put/{self._runs:03d}"), count)


# ---------------------------------------------------------------- etcd


class Etcd:
    name = "etcd"

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        folder.mkdir()
        ports = free_ports(2 * NODES)
        clients = [f"127.0.0.1:{port}" for port in ports[:NODES]]
        peers = [f"http://127.0.0.1:{port}" for port in ports[NODES:]]
        members = ",".join(f"node-{number}={peer}" for number, peer in enumerate(peers))
        self._hosts = clients
        self._processes: List[subprocess.Popen] = [
            stack.enter_context(process(
                [
                    "etcd", "--name", f"node-{number}", "--data-dir", str(folder / f"node-{number}"), "--initial-cluster", members,
                    "--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}",
                    "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                ],
                folder / f"log-{number}"))
            for number, (client, peer) in enumerate(zip(clients, peers))
        ]
        wait_for(self._has_leader, START_SECONDS, "etcd's first leader")
        self._call(self._hosts[0], "kv/put", {"key": encoded("read"), "value": encoded(value())})

    @staticmethod
    def _call(host: str, method: str, body: dict) -> dict:
        request = urllib.request.Request(f"http://{host}/v3/{method}", json.dumps(body).encode(), {"Content-Type": "application/json"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=10) as answer:
            return json.load(answer)

    def _has_leader(self) -> bool:
        for running in self._processes:
            assert running.poll() is None, f"etcd ended with status {running.returncode}"
        try:
            return all(self._call(host, "maintenance/status", {}).get("leader", "0") != "0" for host in self._hosts)
        except OSError:
            return False

    def _leads(self, host: str) -> bool:
        status = self._call(host, "maintenance/status", {})
        return bool(status["leader"] == status["header"]["member_id"])

    def host(self, role: str) -> str:
        return next(host for host in self._hosts if self._leads(host) == (role == LEADER))

    @property
    def pids(self) -> List[int]:
        return [running.pid for running in self._processes]

    def url(self, role: str) -> str:
        return f"http://{self.host(role)}"

    def _request(self, host: str, method: str, body: dict) -> bytes:
        content = json.dumps(body).encode()
        head = f"POST /v3/{method} HTTP/1.1\r\nHost: {host}\r\nContent-Type: application/json\r\nContent-Length: {len(content)}\r\n\r\n"
        return head.encode() + content

    def read(self, role: str, *, is_stale: bool) -> bytes:
        return self._request(self.host(role), "kv/range", {"key": encoded("read"), "serializable": is_stale})

    def writes(self, role: str, count: int) -> Sequence[bytes]:
        host, text = self.host(role), encoded(value())
        return [self._request(host, "kv/put", {"key": encoded(f"put/{number:012d}"), "value": text}) for number in range(count)]


def encoded(text: str) -> str:
    """As etcd's gateway takes bytes."""
    return base64.b64encode(text.encode()).decode()
