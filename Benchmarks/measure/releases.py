"""Compares with the previous release under the same load: CPU cost per request on one node, and read throughput on
three.

CPU time varies by 10% from hour to hour on a shared machine, so the goal for the cost is set in instructions.
"""

from __future__ import annotations

import shutil
import statistics
import subprocess
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from pathlib import Path

from support.node import REPOSITORY, Node

from .clusters import FOLLOWER, LEADER, Conclave
from .instructions import measure_instructions
from .load import CONNECTIONS, secrets_for_puts, signed_puts, value, without_trail, wrk
from .table import Table, say

# Higher than the write rate that a node with one event loop can sustain.
WRITES_PER_SECOND = 12_000


def measure_releases(table: Table, place: Path, loops: int, rounds: int, seconds: int) -> None:
    old = subprocess.run(
        [REPOSITORY / "Cluster" / "previous", "--build"], capture_output=True, text=True, check=True
    ).stdout.strip()
    options = ["--event-loops", str(loops)]
    nodes = [
        Node(place / "new", options=options + without_trail(), log_level="info"),
        Node(place / "old", options=options + without_trail(old), log_level="info", binary=old),
    ]
    try:
        for node in nodes:
            node.init()
            node.start()
            node.client().create_secret(Name="read", SecretString=value())
            node.stop()
        for name, cost in (("GetSecretValue", read_cost), ("PutSecretValue", write_cost)):
            costs: list[tuple[float, float]] = []
            for number in range(rounds):
                say(f"{name}, round {number + 1} of {rounds}")
                # Alternate which release goes first.
                turns = nodes if number % 2 == 0 else nodes[::-1]
                taken = {node.binary: in_new_process(node, cost, place, loops, seconds) for node in turns}
                costs.append((taken[nodes[0].binary], taken[old]))
            report(table, name, costs)
    finally:
        for node in nodes:
            node.end()
    measure_cluster_reads(table, place / "clusters", Path(old), loops, rounds, seconds)
    measure_instructions(table, place, [nodes[0].binary, old], "the release before this one")


def measure_cluster_reads(table: Table, place: Path, old: Path, threads: int, rounds: int, seconds: int) -> None:
    def rate(side: Conclave, role: str) -> float:
        request = side.read(role)
        return wrk(
            side.url(role), [request], place, again=True, seconds=seconds, threads=threads, pids=side.pids
        ).requests_per_second

    rates: dict[str, list[tuple[float, float]]] = {LEADER: [], FOLLOWER: []}
    for number in range(rounds):
        say(f"reads of three nodes, round {number + 1} of {rounds}")
        place.mkdir()
        with ExitStack() as stack:
            sides = [Conclave(place / "new", stack), Conclave(place / "old", stack, old)]
            for role, pairs in rates.items():
                taken = {side: rate(side, role) for side in (sides if number % 2 == 0 else sides[::-1])}
                pairs.append((taken[sides[0]], taken[sides[1]]))
        shutil.rmtree(place)
    for role, pairs in rates.items():
        ours, theirs = (statistics.median(side) for side in zip(*pairs))
        ratio = statistics.median(new / former for new, former in pairs)
        what = (
            f"3 nodes: linearizable reads on {role}, {CONNECTIONS} clients: "
            "requests/s; peer the release before this one"
        )
        table.add(what, f"{ours:,.0f}", f"{theirs:,.0f}", f"{ratio:.3f}", ">= 1", ratio >= 1)


def in_new_process(
    node: Node, cost: Callable[[Node, Path, int, int], float], place: Path, loops: int, seconds: int
) -> float:
    """Measures in a new process, since memory layout changes a process's speed by 10% for its whole lifetime."""
    node.start()
    taken = cost(node, place, loops, seconds)
    node.stop()
    return taken


def report(table: Table, name: str, costs: Sequence[tuple[float, float]]) -> None:
    ours, theirs = (statistics.median(side) * 1e6 for side in zip(*costs))
    ratio = statistics.median(new / old for new, old in costs)
    table.add(
        f"{name}, {CONNECTIONS} connections: processor time a request, us; peer the release before this one",
        f"{ours:.1f}",
        f"{theirs:.1f}",
        f"{ratio:.3f}",
    )


def read_cost(node: Node, place: Path, loops: int, seconds: int) -> float:
    """Returns the server's CPU seconds per request."""
    request = node.sign("GetSecretValue", {"SecretId": "read"}).render()
    load = wrk(node.endpoint, [request], place, again=True, seconds=seconds, threads=loops, pids=[node.pid])
    return load.server_cores / load.requests_per_second


def write_cost(node: Node, place: Path, loops: int, seconds: int) -> float:
    count = WRITES_PER_SECOND * seconds
    requests = signed_puts(node, secrets_for_puts(node, count, value()[:8]), count)
    load = wrk(node.endpoint, requests, place, again=False, seconds=seconds, threads=loops, pids=[node.pid])
    return load.server_cores / load.requests_per_second
