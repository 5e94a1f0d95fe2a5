"""A primary, its standby, and further clusters that claim to be one of them."""

from __future__ import annotations

import shutil
from pathlib import Path

from harness.network import free_ports
from support.copies import command_output, run
from support.findings import WATCHED
from support.node import Node, new_name
from support.regions import AWAY, HOME
from support.standby import wait_for_value


class Scene:
    """A primary and a replica of the secret `db`, and clusters that are restored beside them at other addresses."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.addresses = [f"127.0.0.1:{port}" for port in free_ports(4)]
        self.nodes: list[Node] = []
        self.home, self.away = self.add_node(HOME), self.add_node(AWAY)

    def add_node(self, region: str) -> Node:
        index = len(self.nodes)
        node = Node(
            self.directory / f"node-{index}",
            region=region,
            peer_address=self.addresses[index],
            options=WATCHED,
            log_level="info",
        )
        self.nodes.append(node)
        node.secret_access_key = self.nodes[0].secret_access_key
        return node

    def start(self, dialer: str = "both") -> None:
        for node in self.nodes:
            node.init("--peer-listen", node.peer_address)
            node.start()
        caller, listener = (self.away, self.home) if dialer == AWAY else (self.home, self.away)
        # A restored cluster that cannot dial is found only at a configured address.
        endpoints = [listener.peer_address, *(self.addresses[2:] if dialer == AWAY else ())]
        options = () if dialer == "both" else ("--own-endpoint", "none")
        self.pair(caller, listener, ",".join(endpoints), *options)
        self.home.client().create_secret(Name="db", SecretString="1", AddReplicaRegions=[{"Region": AWAY}])
        wait_for_value(self.away, "db", "1")

    def pair(self, caller: Node, listener: Node, endpoints: str, *options: str) -> None:
        token = self.directory / "token"
        token.touch(0o600)
        token.write_text(command_output(listener, "region", "token", "create"))
        command_output(
            caller, "region", "add", listener.region, "--endpoint", endpoints, "--token-file", token, *options
        )

    def join(self, member: Node) -> Node:
        environment = {"CONCLAVE_JOIN_TOKEN": command_output(member, "cluster", "token", "create").strip()}
        node = self.add_node(member.region)
        return node.start(options=["--join", member.peer_address], environment=environment)

    def save(self, node: Node) -> Path:
        snapshot = self.directory / new_name("snapshot-")
        command_output(node, "operator", "snapshot", "save", snapshot)
        return snapshot

    def restore(self, original: Node, snapshot: Path | None = None) -> Node:
        copy = self.add_node(original.region)
        key = original.data / "seal.key"
        options = ("--seal-key-file", key, "--peer-listen", copy.peer_address)
        command_output(copy, "operator", "snapshot", "restore", snapshot or self.save(original), *options)
        shutil.copy(key, copy.data)
        return copy.start()

    def assert_replicates(self, primary: Node) -> None:
        value = new_name()
        put(primary, value)
        wait_for_value(self.away, "db", value)


def put(node: Node, value: str) -> None:
    node.client().put_secret_value(SecretId="db", SecretString=value)


def refusal(node: Node, *command: str) -> str:
    done = run(node, *command)
    assert done.returncode == 1, done.stdout
    return done.stderr
