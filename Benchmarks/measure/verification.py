"""Measures the time and memory needed to verify, repair and compact a large state."""

from __future__ import annotations

import json
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from harness.state_file import PAGE_BYTES
from support.cluster import Cluster
from support.node import Node
from support.operator import conclave

from .load import create_secrets, without_trail
from .table import Table, say

MEMORY_MIB = 200
SHA256SUM_RATIO_MAX = 3
SECONDS_MAX = 600


def measure_until(is_done: Callable[[], object], nodes: list[Node]) -> tuple[float, float]:
    """Waits for `is_done`. Returns the elapsed seconds, and the peak MiB of any node, excluding the page cache."""
    began = time.monotonic()
    memory = 0
    while not is_done():
        assert time.monotonic() - began < SECONDS_MAX and all(node.is_running for node in nodes), nodes[-1].log_tail()
        memory = max(memory, *(node.memory() for node in nodes))
        time.sleep(0.005)
    return time.monotonic() - began, memory / 2**20


def timed_start(node: Node, *others: Node) -> tuple[float, float]:
    node.start(same_port=True, wait=False)
    return measure_until((node.data / "address").exists, [*others, node])


def measure_verification(table: Table, place: Path, *, sizes: list[int]) -> None:
    for size in sizes:
        what = f"{size:,} secrets"
        cluster = Cluster(place / f"verification-{size}", options=without_trail())
        say(f"verification of {what}")
        try:
            source = cluster.start(1).nodes[0]
            create_secrets(source, range(size))
            measure_start(table, source, what)
            measure_repair(table, cluster, what)
        finally:
            cluster.end()
        shutil.rmtree(cluster.directory)


def measure_start(table: Table, node: Node, what: str) -> None:
    file = node.data / "state" / "data.mdb"
    assert node.stop() == 0
    began = time.monotonic()
    subprocess.run(["sha256sum", file], check=True, capture_output=True)
    hashing = time.monotonic() - began
    seconds, memory = timed_start(node)
    table.add(
        f"{what}, {file.stat().st_size >> 20} MiB: start with verification, s; peer sha256sum",
        f"{seconds:.2f}",
        f"{hashing:.2f}",
        f"{seconds / hashing:.2f}",
        f"≤ {SHA256SUM_RATIO_MAX}",
        seconds <= SHA256SUM_RATIO_MAX * hashing,
    )
    table.add("… memory, MiB", f"{memory:.0f}", goal=f"< {MEMORY_MIB}", met=memory < MEMORY_MIB)
    began = time.monotonic()
    report = json.loads(conclave("operator", "compact", "--data-dir", node.data, "--format", "json").stdout)
    table.add(f"… compaction to {report['bytes_after'] >> 20} MiB, s", f"{time.monotonic() - began:.1f}")


def measure_repair(table: Table, cluster: Cluster, what: str) -> None:
    source = cluster.nodes[0]
    node = cluster.join()
    cluster.wait_until_healthy(SECONDS_MAX)
    assert node.stop() == 0
    with (node.data / "state" / "data.mdb").open("r+b") as file:
        file.write(bytes(PAGE_BYTES))
    seconds, memory = timed_start(node, source)
    table.add(f"{what}: start with a repair, s", f"{seconds:.1f}")
    table.add("… memory of either node, MiB", f"{memory:.0f}", goal=f"< {MEMORY_MIB}", met=memory < MEMORY_MIB)
