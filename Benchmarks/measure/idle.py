"""Checks that an idle leader costs the same after many writes as right after its start."""

from __future__ import annotations

import re
import time
import urllib.request
from dataclasses import dataclass
from pathlib import Path

from harness.node import Node

from .clusters import LEADER, Conclave
from .load import cpu_seconds, wrk
from .table import Table, say

WRITES = 100_000
TURN_SECONDS = 10
# Requests are prepared before each turn, with this much headroom over the expected rate.
HEADROOM = 1.5
INITIAL_WRITES_PER_SECOND = 6_000

# Long enough for the background work caused by the writes to finish.
SETTLE_SECONDS = 10
IDLE_SECONDS = 20
# The allowed cost ratio, with room for noise from the scheduler's clock and the nodes' housekeeping.
TIMES = 1.25


@dataclass
class Cost:
    """The cost of one second without requests."""

    core_percent: float
    # Event loop tasks per second; None if the release lacks that metric.
    tasks: float | None


def measure_idle(table: Table, conclave: Conclave, place: Path, *, threads: int) -> None:
    say("3 nodes, started again, and nobody asks for anything")
    for node in conclave.cluster.nodes.values():
        node.stop()
    for node in conclave.cluster.nodes.values():
        node.start()
    conclave.cluster.wait_until_healthy()
    fresh = idle_cost(conclave.node(LEADER))
    written = write(conclave, place, threads)
    used = idle_cost(conclave.node(LEADER))

    what = f"3 nodes: the idle leader after its start / after {written:,} writes"
    table.add(
        f"{what}, % of a core",
        f"{fresh.core_percent:.2f} / {used.core_percent:.2f}",
        goal=f"<= {TIMES} times",
        met=used.core_percent <= TIMES * fresh.core_percent,
    )
    if fresh.tasks is not None and used.tasks is not None:
        table.add(
            f"{what}, tasks a second",
            f"{fresh.tasks:.0f} / {used.tasks:.0f}",
            goal=f"<= {TIMES} times",
            met=used.tasks <= TIMES * fresh.tasks,
        )


def write(conclave: Conclave, place: Path, threads: int) -> int:
    """Writes until at least WRITES log entries have been applied. Returns their number."""
    first = applied_index(conclave)
    written = 0
    rate = float(INITIAL_WRITES_PER_SECOND)
    while written < WRITES:
        requests = conclave.writes(LEADER, int(HEADROOM * rate * TURN_SECONDS))
        load = wrk(
            conclave.url(LEADER),
            requests,
            place,
            again=False,
            seconds=TURN_SECONDS,
            threads=threads,
            pids=conclave.pids,
        )
        rate = load.requests_per_second
        written = applied_index(conclave) - first
        say(f"  {written:,} writes, {rate:,.0f}/s")
    return written


def applied_index(conclave: Conclave) -> int:
    """Returns the highest log index that any node has applied."""
    status = conclave.cluster.status()
    assert status is not None, "a healthy cluster tells its status"
    return max(member.applied or 0 for member in status.members)


def idle_cost(node: Node) -> Cost:
    time.sleep(SETTLE_SECONDS)
    began = time.monotonic()
    tasks = task_count(node)
    seconds = cpu_seconds([node.pid])
    time.sleep(IDLE_SECONDS)
    took = time.monotonic() - began
    # Read the CPU time first, so that it excludes rendering the metrics page again.
    core_percent = 100 * (cpu_seconds([node.pid]) - seconds) / took
    last = task_count(node)
    return Cost(core_percent, None if tasks is None or last is None else (last - tasks) / took)


def task_count(node: Node) -> int | None:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        f"http://{node.addresses.ops}/metrics", timeout=10
    ) as answer:
        found = re.search(r"^conclave_event_loop_tasks_total (\d+)$", answer.read().decode(), re.MULTILINE)
    return int(found.group(1)) if found else None
