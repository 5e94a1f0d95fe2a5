"""Compares the cost of a read and a write on one node with that of the first release."""

from __future__ import annotations

import subprocess
import uuid
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from support.node import REPOSITORY, Node, executable

from .compare import add_ratio, alternate, request_cost, single_node
from .instructions import OPERATIONS, measure_instructions
from .load import secrets_for_puts, signed_puts, value
from .table import Table, say

# Higher than the write rate that a node with one event loop can sustain.
WRITES_PER_SECOND = 12_000


def create_nodes(place: Path, stack: ExitStack, programs: list[str], loops: int) -> list[Node]:
    """Returns a stopped node with one secret for each executable."""
    nodes = [stack.enter_context(single_node(place / uuid.uuid4().hex[:8], loops, binary=it)) for it in programs]
    for node in nodes:
        node.client().create_secret(Name="read", SecretString=value())
        node.stop()
    return nodes


def build_requests(node: Node, operation: str, count: int) -> list[bytes]:
    if operation == "GetSecretValue":
        return [node.sign(operation, {"SecretId": "read"}).render()] * count
    return signed_puts(node, secrets_for_puts(node, count, uuid.uuid4().hex[:8]), count)


def measure_first_release(table: Table, place: Path, *, rounds: int, seconds: int, loops: int) -> None:
    """Processor time varies by 10% from hour to hour on a shared machine, so the goal is set in instructions."""
    old = subprocess.check_output([REPOSITORY / "Cluster" / "previous", "--build"], text=True).strip()

    def cost(operation: str, node: Node) -> float:
        # Use a new process, since memory layout changes a process's speed by 10% for its whole lifetime.
        node.start()
        is_read = operation == "GetSecretValue"
        requests = build_requests(node, operation, 1 if is_read else WRITES_PER_SECOND * seconds)
        taken = request_cost(node.endpoint, [node.pid], requests, place, again=is_read, seconds=seconds, loops=loops)
        node.stop()
        return taken

    with ExitStack() as stack:
        nodes = create_nodes(place, stack, [executable(), old], loops)
        for operation in OPERATIONS:
            say(f"{operation}, {rounds} rounds")
            ours, theirs = alternate(nodes, partial(cost, operation), rounds)
            add_ratio(table, f"{operation}: processor time, µs; peer the first release", ours, theirs)
    measure_instructions(table, place, instructions=Path(old), rounds=3, is_first_release=True)
