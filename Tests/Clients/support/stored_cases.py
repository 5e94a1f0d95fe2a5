"""Opens the data of earlier releases in `releases/cases`, whose README.md says how each case was made."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from harness.network import free_ports
from support.cluster import Cluster
from support.findings import WATCHED
from support.node import Node
from support.release import FIXTURES, unpack
from support.samples.nodes import SECRET_ACCESS_KEY, reserved_ports, use_backup


@dataclass
class StoredCase:
    folder: Path
    # In the order of the case's description. None is started.
    nodes: list[Node]
    # What the release reported, and the names and keys that it generated.
    recorded: dict

    def start_cluster(self, *nodes: Node) -> Cluster:
        """Starts these nodes together, without waiting for them. The cluster has all nodes of the case."""
        cluster = Cluster(self.folder)
        cluster.nodes += self.nodes
        for node in nodes:
            node.start(same_port=True, wait=False)
        return cluster


@contextmanager
def open_case(name: str, folder: Path) -> Iterator[StoredCase]:
    recorded = unpack(FIXTURES / "cases" / f"{name}.tar.xz", folder)
    with ExitStack() as stack:
        if recorded["uses_sample_ports"]:
            stack.enter_context(reserved_ports())
        nodes = []
        for row in recorded["nodes"]:
            node = Node(folder / row["name"], region=row["region"], peer_address=row["peer_address"], options=WATCHED)
            (node.port,) = free_ports(1)
            node.secret_access_key = SECRET_ACCESS_KEY
            use_backup(node)
            stack.callback(node.end)
            stack.callback(lambda node=node: node.is_running and node.kill())
            nodes.append(node)
        yield StoredCase(folder, nodes, recorded)
