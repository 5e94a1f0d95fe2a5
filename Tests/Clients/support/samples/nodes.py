"""The nodes in a sample's folder `regions`, and the addresses that their states contain."""

from __future__ import annotations

import shutil
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from support.admin import admin_output
from support.node import Node
from support.regions import AWAY, HOME
from support.waiting import wait_for

# These ports are stored in samples, so they never change. Neither `free_ports` nor the system hands them out.
PEER_PORTS = {"standby": 9981, "primary": 9982, "restored": 9983}
PROVIDER_PORT = 9984
RECEIVER_PORT = 9985
SECRET_ACCESS_KEY = "SampleOfARelease".ljust(40, "0")
PORT_TIMEOUT_SECONDS = 150


def try_bind(holder: socket.socket, address: str | tuple[str, int]) -> bool:
    try:
        holder.bind(address)
    except OSError:
        return False
    return True


@contextmanager
def reserved_ports() -> Iterator[None]:
    """Binds every port that a sample's nodes connect to, and fails if another program listens on one.

    The sockets do not listen, so the test's own servers still can. An abstract socket locks out concurrent test runs.
    """
    with ExitStack() as stack:
        lock = stack.enter_context(socket.socket(socket.AF_UNIX))
        wait_for(lambda: try_bind(lock, "\0conclave-test-ports-sample"), PORT_TIMEOUT_SECONDS, "the sample's ports")
        for port in (*PEER_PORTS.values(), PROVIDER_PORT, RECEIVER_PORT):
            holder = stack.enter_context(socket.socket())
            holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            assert try_bind(holder, ("127.0.0.1", port)), f"the sample needs port {port}, which another program uses"
        yield


@contextmanager
def sample_nodes(folder: Path) -> Iterator[dict[str, Node]]:
    """Yields the nodes, not yet started, by their roles after the switch-over. `restored` is a copy of `primary`."""
    with reserved_ports(), ExitStack() as stack:
        nodes = {}
        for role, port in PEER_PORTS.items():
            region = HOME if role == "standby" else AWAY
            node = nodes[role] = Node(folder / role, region=region, peer_address=f"127.0.0.1:{port}", log_level="info")
            node.secret_access_key = SECRET_ACCESS_KEY
            stack.callback(node.end)
            # A node under libfaketime does not stop gracefully.
            stack.callback(lambda node=node: node.is_running and node.kill())
        nodes["primary"].options += ["--snapshot-directory", str(folder / "backup")]
        yield nodes


def restore(node: Node, original: Node, source: Path, *options: str) -> None:
    """Replaces the data of a stopped node with a snapshot or backup of `original`."""
    shutil.rmtree(node.data, ignore_errors=True)
    node.data.mkdir(mode=0o700)
    shutil.copy(original.data / "seal.key", node.data)
    admin_output(node, "operator", "snapshot", "restore", source, "--peer-listen", node.peer_address, *options)
