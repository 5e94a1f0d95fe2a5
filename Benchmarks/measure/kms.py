"""Compares the CPU cost of reads and writes under a customer managed KMS key and under the default key."""

from __future__ import annotations

import statistics
from pathlib import Path

from support.keys import make_key
from support.node import Node

from .load import CONNECTIONS, VERSIONS_PER_SECRET, load_all, signed_puts, token, value, without_trail, wrk
from .table import Table

RATIO_MAX = 1.05
# Writes prepared per second of a round. The round ends early if they run out.
PUTS_PER_SECOND = 6_000


def round_costs(node: Node, key: str, prefix: str, place: Path, loops: int, seconds: int) -> dict[str, float]:
    """Returns the CPU microseconds per call, by operation."""

    def cost(requests: list[bytes], again: bool) -> float:
        load = wrk(node.endpoint, requests, place, again=again, seconds=seconds, threads=loops, pids=[node.pid])
        return load.server_cores / load.requests_per_second * 1e6

    names = [f"{prefix}/{number:06d}" for number in range(PUTS_PER_SECOND * seconds // VERSIONS_PER_SECRET)]
    load_all(node, "CreateSecret", [{"Name": name, "ClientRequestToken": token(0), "KmsKeyId": key} for name in names])
    read = node.sign("GetSecretValue", {"SecretId": prefix.split("/")[0]}).render()
    return {
        "GetSecretValue": cost([read], again=True),
        "PutSecretValue": cost(signed_puts(node, names, PUTS_PER_SECOND * seconds), again=False),
    }


def measure_keys(table: Table, place: Path, loops: int, rounds: int, seconds: int) -> None:
    node = Node(place / "kms", options=["--event-loops", str(loops), *without_trail()], log_level="info")
    try:
        node.init()
        node.start()
        keys = {"own": make_key(node), "aws": ""}
        for side, key in keys.items():
            node.client().create_secret(Name=side, SecretString=value(), KmsKeyId=key)
            node.client().get_secret_value(SecretId=side)
        costs: dict[str, list[dict[str, float]]] = {side: [] for side in keys}
        for number in range(rounds):
            for side in sorted(keys, reverse=number % 2 == 1):
                costs[side].append(round_costs(node, keys[side], f"{side}/{number:03d}", place, loops, seconds))
        for operation in costs["own"][0]:
            own, default = ([one[operation] for one in costs[side]] for side in keys)
            ratio = statistics.median(ours / other for ours, other in zip(own, default))
            table.add(
                f"{operation} under a KMS key of one's own, {CONNECTIONS} connections: "
                "processor time, us; peer the default key",
                f"{statistics.median(own):.1f}",
                f"{statistics.median(default):.1f}",
                f"{ratio:.3f}",
                f"<= {RATIO_MAX:.2f}",
                ratio <= RATIO_MAX,
            )
    finally:
        node.end()
