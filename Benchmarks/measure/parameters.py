"""Compares the CPU cost of parameter reads and writes with that of the equivalent calls for secrets."""

from __future__ import annotations

import statistics
import uuid
from pathlib import Path

from support.node import Node
from support.parameters import RawSSM

from .load import (
    CONNECTIONS,
    VERSIONS_PER_SECRET,
    cpu_seconds,
    load_all,
    token,
    value,
    wait_until_quiet,
    without_trail,
    wrk,
)
from .table import Table

FLOOR = 1.3
GOAL = 1.0
# Reads cycle through this many names.
READ_COUNT = 1_000
# Writes per round, unless the round's time runs out first.
WRITE_COUNT = 6_000
SECRET = "secret"
KINDS = ("String", "SecureString")


def create(node: Node, side: str, names: list[str]) -> None:
    text = value()
    if side == SECRET:
        load_all(
            node,
            "CreateSecret",
            [{"Name": name, "ClientRequestToken": token(0), "SecretString": text} for name in names],
            connections=4,
        )
    else:
        load_all(
            RawSSM(node), "PutParameter", [{"Name": name, "Type": side, "Value": text} for name in names], connections=4
        )


def read(node: Node, side: str, name: str) -> bytes:
    if side == SECRET:
        return bytes(node.sign("GetSecretValue", {"SecretId": name}).render())
    return bytes(RawSSM(node).sign("GetParameter", {"Name": name, "WithDecryption": True}).render())


def write(node: Node, side: str, name: str, text: str) -> bytes:
    if side == SECRET:
        return bytes(
            node.sign(
                "PutSecretValue", {"SecretId": name, "ClientRequestToken": str(uuid.uuid4()), "SecretString": text}
            ).render()
        )
    return bytes(
        RawSSM(node).sign("PutParameter", {"Name": name, "Type": side, "Value": text, "Overwrite": True}).render()
    )


def measure_parameters(table: Table, place: Path, loops: int, rounds: int, seconds: int) -> None:
    node = Node(place / "parameters", options=["--event-loops", str(loops), *without_trail()], log_level="info")

    def cost(requests: list[bytes], again: bool) -> float:
        """Returns the CPU microseconds per call, including the node's deferred work."""
        wait_until_quiet([node.pid])
        before = cpu_seconds([node.pid])
        load = wrk(node.endpoint, requests, place, again=again, seconds=seconds, threads=loops, pids=[node.pid])
        wait_until_quiet([node.pid])
        return (cpu_seconds([node.pid]) - before) / load.count * 1e6

    try:
        node.init()
        node.start()
        sides = [SECRET, *KINDS]
        text = value()
        read_names = {side: [f"/read/{side}/{number:06d}" for number in range(READ_COUNT)] for side in sides}
        for side in sides:
            create(node, side, read_names[side])
            # Warm up, since the day's first read of a secret also writes its access date.
            cost([read(node, side, name) for name in read_names[side]], again=True)
        reads: dict[str, list[float]] = {side: [] for side in sides}
        writes: dict[str, list[float]] = {side: [] for side in sides}
        for number in range(rounds):
            for side in sides[number % len(sides) :] + sides[: number % len(sides)]:
                reads[side].append(cost([read(node, side, name) for name in read_names[side]], again=True))
                names = [f"/write/{side}/{number:03d}/{one:06d}" for one in range(WRITE_COUNT // VERSIONS_PER_SECRET)]
                create(node, side, names)
                writes[side].append(
                    cost([write(node, side, names[one % len(names)], text) for one in range(WRITE_COUNT)], again=False)
                )
        for operation, peer, costs in [
            ("GetParameter", "GetSecretValue", reads),
            ("PutParameter", "PutSecretValue", writes),
        ]:
            for kind in KINDS:
                ratio = statistics.median(ours / other for ours, other in zip(costs[kind], costs[SECRET]))
                table.add(
                    f"{operation} of a {kind}, {CONNECTIONS} connections: processor time, us; peer {peer}",
                    f"{statistics.median(costs[kind]):.1f}",
                    f"{statistics.median(costs[SECRET]):.1f}",
                    f"{ratio:.2f}",
                    f"<= {GOAL} (floor {FLOOR})",
                    ratio <= GOAL,
                )
    finally:
        node.end()
