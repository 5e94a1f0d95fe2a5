"""The nodes in a sample's folders `regions` and `recoveries`, and the addresses that their states contain."""

from __future__ import annotations

import shutil
import socket
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from pathlib import Path

from harness.clock import LIBRARY
from support.admin import admin_output
from support.clock import true_timers
from support.node import Node
from support.regions import AWAY, HOME
from support.waiting import wait_for

# These ports are stored in samples, so they never change. Neither `free_ports` nor the system hands them out.
PEER_PORTS = {"standby": 9981, "primary": 9982, "restored": 9983}
PROVIDER_PORT = 9984
RECEIVER_PORT = 9985
SECRET_ACCESS_KEY = "SampleOfARelease".ljust(40, "0")
PORT_TIMEOUT_SECONDS = 150
# A copy of a restored or recovered node's folder `state`, from which `SampleLogTests.swift` replays its log.
INITIAL_STATE = "initial-state"
# The folder with a node's backup, beside its data directory. Only some nodes in `recoveries` have one.
BACKUP = "backup"
# The folder of a node that a recovery gave up, beside those of a scenario's regions.
FORMER_MEMBER = "former-member"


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


def use_backup(node: Node) -> None:
    if (node.directory / BACKUP).exists():
        node.options += ["--snapshot-directory", str(node.directory / BACKUP)]


@contextmanager
def region_nodes(folder: Path, regions: Sequence[str], names: Sequence[str] = ()) -> Iterator[list[Node]]:
    """Yields a node for each region, not yet started. Their folders have the regions' names, or `names`."""
    with reserved_ports(), ExitStack() as stack:
        nodes = []
        for name, region, port in zip(names or regions, regions, PEER_PORTS.values()):
            node = Node(folder / name, region=region, peer_address=f"127.0.0.1:{port}", log_level="info")
            node.secret_access_key = SECRET_ACCESS_KEY
            use_backup(node)
            stack.callback(node.end)
            # A node under libfaketime does not stop gracefully.
            stack.callback(lambda node=node: node.is_running and node.kill())
            nodes.append(node)
        yield nodes


@contextmanager
def sample_nodes(folder: Path) -> Iterator[dict[str, Node]]:
    """Yields the nodes, not yet started, by their roles after the switch-over. `restored` is a copy of `primary`."""
    with region_nodes(folder, (HOME, AWAY, AWAY), list(PEER_PORTS)) as ordered:
        nodes = dict(zip(PEER_PORTS, ordered))
        nodes["primary"].options += ["--snapshot-directory", str(folder / "backup")]
        yield nodes


def restore(node: Node, original: Node, source: Path, *options: str) -> None:
    """Replaces the data of a stopped node with a snapshot or backup of `original`, which may be the same node."""
    key = shutil.copy(original.data / "seal.key", node.directory)
    shutil.rmtree(node.data, ignore_errors=True)
    node.data.mkdir(mode=0o700)
    shutil.move(key, node.data)
    admin_output(node, "operator", "snapshot", "restore", source, "--peer-listen", node.peer_address, *options)


def save_initial_state(node: Node) -> None:
    shutil.copytree(node.data / "state", node.directory / INITIAL_STATE)


def start_at(node: Node, moment: float) -> Node:
    """Starts the node with its clock set back to a Unix time. Needs libfaketime."""
    seconds = int(moment - time.time())
    environment = {
        "LD_PRELOAD": f"{true_timers(node.directory)}:{LIBRARY}",
        "FAKETIME": f"{seconds:+d}",
        "DONT_FAKE_MONOTONIC": "1",
    }
    # `start_with_fake_clock` explains `env`.
    return node.start(environment=environment, skew=timedelta(seconds=seconds), through=["env"])
