"""Three nodes of ours on loopback, called over TLS with signed requests."""
from __future__ import annotations

import json
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, List, Sequence

from harness.cluster import Cluster
from harness.network import Addresses, LoopbackNetwork, free_ports
from harness.node import Node
from harness.program import Program, executable
from support.signing import SignedRequest, Signer
from support.waiting import wait_for
from support.wire import Connection, tls_context

from .load import secrets_for_puts, signed_puts, token, value, without_trail

NODES = 3
START_SECONDS = 60
LEADER, FOLLOWER = "the leader", "a follower"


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
    def __init__(
        self, folder: Path, stack: ExitStack, program: Path | None = None, *, has_trail: bool = False, options: Sequence[str] = (),
        delay_seconds: float = 0,
    ) -> None:
        """`program`: the executable of another release. `options`: for each node. `delay_seconds`: between the nodes, each way."""
        folder.mkdir(parents=True)
        network = LoopbackNetwork(delay_seconds) if delay_seconds else DirectNetwork()
        stack.callback(network.remove)
        self.cluster = Cluster(
            folder, "", Program(program or Path(executable())), network, stack, images=False, throttles=False, true_clocks=True,
            options=[*options, *([] if has_trail else without_trail())])
        self.cluster.start(NODES, lambda words: None)
        told = json.loads(self.cluster.clients_file.read_text())
        self._signer = Signer(told["access_key_id"], told["secret_access_key"], told["region"])
        self._ca_file = told["ca_file"]
        self._runs = 0
        door = self.door(LEADER)
        with door.connect() as connection:
            answer = connection.exchange(door.sign("CreateSecret", {"Name": "read", "ClientRequestToken": token(0), "SecretString": value()}).render())
            assert answer.status == 200, answer

    def node(self, role: str) -> Node:
        leader = wait_for(self.cluster.current_leader, START_SECONDS, "a leader")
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

    def writes(self, role: str, count: int) -> Sequence[bytes]:
        self._runs += 1
        door = self.door(role)
        return signed_puts(door, secrets_for_puts(door, count, f"put/{self._runs:03d}"), count)
