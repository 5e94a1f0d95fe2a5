"""Estimates the resources that three nodes need for a given number of clients, from measured per-request costs."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass

from .clusters import NODES
from .fleet_turn import Turn
from .table import markdown

CLIENT_COUNTS = (100, 10_000, 1_000_000)
# Each client has its own secret. Once per period it connects, reads some secrets, and disconnects.
PERIOD_SECONDS = 300
READS = 10
VERSIONS = 5
WRITE_SHARE = 0.02
# The maximum CPU utilization of the two remaining nodes when one is down.
UTILIZATION = 0.5
DAY_SECONDS = 86_400
# A node's peak memory in the row `million`, divided by that in the fleet's rows.
MEMORY_RATIO_AT_A_MILLION = 1.5


@dataclass(frozen=True)
class Footprint:
    # Summed over all nodes.
    idle_cores: float
    # The remaining fields are per node.
    memory_bytes: float
    bytes_per_connection: float
    bytes_per_secret: float
    bytes_per_record: float


def sizing(turns: Mapping[str, Turn], footprint: Footprint) -> str:
    """Returns the sizing section of the report. `turns` is keyed by benchmark row name."""
    columns = [requirements(clients, turns, footprint) for clients in CLIENT_COUNTS]
    lines = [[what, *(column[what] for column in columns)] for what in columns[0]]
    return (
        f"Measured: three idle nodes take {footprint.idle_cores:.2f} cores. A node has up to "
        f"{size(footprint.memory_bytes)} of memory under load, "
        f"and {size(footprint.bytes_per_connection)} more for each open connection. On "
        "disk, a secret with one version takes "
        f"{size(footprint.bytes_per_secret)}, and an audit record {footprint.bytes_per_record:.0f} bytes.\n\n"
        + markdown(
            ["calculated, for each of three nodes", *(f"{clients:,} clients" for clients in CLIENT_COUNTS)], lines
        )
    )


def requirements(clients: int, turns: Mapping[str, Turn], footprint: Footprint) -> dict[str, str]:
    connections = clients / PERIOD_SECONDS
    reads = connections * READS
    writes = reads * WRITE_SHARE

    def per_second(of: Callable[[Turn], float]) -> float:
        """Returns the total for all nodes. Requests share syncs and messages only at rates that a few clients cannot
        reach.
        """
        total = connections * max(0, of(turns["connections"]) - of(turns["reads"]))
        for rate, few, many in (
            (reads, turns["few-reads"], turns["reads"]),
            (writes, turns["few-writes"], turns["writes"]),
        ):
            total += max(min(rate, few.rate) * of(few), rate * of(many))
        return total

    cores = footprint.idle_cores + per_second(lambda turn: turn.microseconds) / 1e6
    memory_bytes = footprint.memory_bytes * (MEMORY_RATIO_AT_A_MILLION if clients >= 1_000_000 else 1)
    return {
        "reads / writes a second, on all nodes together": f"{format_number(reads)} / {format_number(writes)}",
        "busy cores": format_number(cores / NODES),
        "cores to plan for": str(math.ceil(cores / (NODES - 1) / UTILIZATION)),
        "memory apart from the page cache": size(memory_bytes),
        "the same if clients keep their connections": size(
            memory_bytes + clients / NODES * footprint.bytes_per_connection
        ),
        "database, best all in the page cache": size(clients * VERSIONS * footprint.bytes_per_secret),
        "a day of the audit trail, with copies": size((reads + writes) * DAY_SECONDS * footprint.bytes_per_record),
        "written to disk, a second": size(per_second(lambda turn: turn.disk_bytes) / NODES),
        "syncs a second": format_number(per_second(lambda turn: turn.disk_flushes) / NODES),
        "network, a second": size(per_second(lambda turn: turn.network_bytes) / NODES),
    }


def format_number(number: float) -> str:
    """Formats a number with two significant digits."""
    rounded = float(f"{number:.2g}")
    return f"{rounded:,.0f}" if rounded >= 10 else f"{rounded:g}"


def size(count: float) -> str:
    unit, factor = next(
        ((unit, factor) for unit, factor in (("GiB", 2**30), ("MiB", 2**20)) if count >= factor), ("KiB", 2**10)
    )
    return f"{format_number(count / factor)} {unit}"
