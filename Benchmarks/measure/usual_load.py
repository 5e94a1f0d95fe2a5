"""The load that the sizing table gives for 10,000 clients, and its writes alone."""

from __future__ import annotations

import os
import random
import statistics
import time
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from support.wire import Connection

from .clusters import NODES
from .compare import LATEST_RELEASE, add_beside, figure, p99
from .costs import (
    SETTLE_SECONDS,
    WARM_UP_SECONDS,
    CountedFleet,
    Counters,
    Interval,
    start_counted_fleets,
    warm_up_sessions,
)
from .fleet import TEAMS, ReplicatedStore
from .fleet_rows import start_peers
from .fleet_turn import disk_counters
from .load import LoadFailed, cpu_seconds
from .perf_events import count_system_calls, require_perf_events
from .table import Table, markdown, say

READS_PER_SECOND = 330
WRITES_PER_SECOND = 6.7
CONNECTIONS_PER_NODE = 8

PROCESSOR_TIME = "processor time beyond idle, µs"
DISK_BYTES = "bytes on disk"
SYNCS = "syncs"
FILE_BYTES = "bytes written to files"


@dataclass(frozen=True)
class Load:
    description: str
    # Requests per second, by the kinds of `Store.request`.
    rates: Mapping[str, float]
    # The goal and the floor of a cost, as ratios to `LATEST_RELEASE`.
    targets: Mapping[str, tuple[float, float]]


LOADS = [
    Load("seven writes a second", {"write": WRITES_PER_SECOND}, {DISK_BYTES: (0.3, 0.5), PROCESSOR_TIME: (0.7, 0.85)}),
    Load("the usual load", {"read": READS_PER_SECOND, "write": WRITES_PER_SECOND}, {}),
]


@dataclass(frozen=True, order=True)
class Arrival:
    # From the start of the turn.
    seconds: float
    kind: str
    secret: int


@dataclass(frozen=True)
class LightTurn:
    # In milliseconds, by the kind of request.
    latencies: Mapping[str, list[float]]
    # For each request, beyond idle, on all nodes.
    costs: Mapping[str, float]


def random_arrivals(load: Load, secrets: int, seconds: int) -> list[Arrival]:
    return sorted(
        Arrival(random.uniform(0, seconds), kind, random.randrange(secrets))
        for kind, rate in load.rates.items()
        for _ in range(round(rate * seconds))
    )


def open_counters(store: ReplicatedStore, place: Path, stack: ExitStack) -> Counters:
    """Programs in Go bypass the C library, so node_counters.c cannot count their bytes."""
    syncs = [count_system_calls(store.pids, stack, name) for name in ("fsync", "fdatasync")]
    counters: dict[str, Callable[[], float]] = {
        PROCESSOR_TIME: lambda: cpu_seconds(store.pids) * 1e6,
        DISK_BYTES: lambda: disk_counters(place)[0],
        SYNCS: lambda: sum(it.read() for it in syncs),
    }
    if isinstance(store, CountedFleet):
        counters[FILE_BYTES] = lambda: store.counters.bytes_written
    return counters


def idle_rates(counters: Sequence[Counters], seconds: int) -> list[dict[str, float]]:
    """Returns each store's counts per second, from one interval in which all are idle."""
    os.sync()
    intervals = [Interval(it) for it in counters]
    time.sleep(seconds)
    os.sync()
    ends = [it.end() for it in intervals]
    return [{name: count / elapsed for name, count in counts.items()} for counts, elapsed in ends]


def take_turn(
    store: ReplicatedStore, arrivals: Sequence[Arrival], counters: Counters, idle: Mapping[str, float]
) -> LightTurn:
    """Sends each request at its time, whether or not the earlier ones have been answered."""
    unsent = deque((it, store.request(it.kind, it.secret)) for it in arrivals)
    latencies: dict[str, list[float]] = {it.kind: [] for it in arrivals}

    def exchange(connection: Connection, request: bytes) -> None:
        if (answer := connection.exchange(request)).status != 200:
            raise LoadFailed(f"{store.name} refused a request: {answer}")

    def work(connection: Connection) -> None:
        while True:
            try:
                arrival, request = unsent.popleft()
            except IndexError:
                return
            # The wait for a free connection counts as latency, but the timer's inaccuracy does not.
            sent = began + arrival.seconds
            if (pause := sent - time.monotonic()) > 0:
                time.sleep(pause)
                sent = time.monotonic()
            exchange(connection, request)
            latencies[arrival.kind].append((time.monotonic() - sent) * 1e3)

    with ExitStack() as stack:
        connections = [stack.enter_context(store.connect(it % NODES)) for it in range(NODES * CONNECTIONS_PER_NODE)]
        for connection in connections:
            # A node soon closes a connection that has sent no request.
            exchange(connection, store.request("read", 0))
        time.sleep(1)
        os.sync()
        interval, began = Interval(counters), time.monotonic()
        with ThreadPoolExecutor(len(connections)) as pool:
            list(pool.map(work, connections))
        time.sleep(SETTLE_SECONDS)
        os.sync()
        counts, elapsed = interval.end()
    costs = {name: (count - idle[name] * elapsed) / len(arrivals) for name, count in counts.items()}
    say(f"  {store.name}: {costs[PROCESSOR_TIME]:,.0f} us and {costs[DISK_BYTES]:,.0f} bytes each")
    return LightTurn(latencies, costs)


def measure_usual_load(
    table: Table, place: Path, *, secrets: int, rounds: int, seconds: int, beside: Path | None, no_peers: bool
) -> None:
    """The stores take turns, since the disk's counter covers the whole machine."""
    require_perf_events()
    turns: dict[tuple[str, str], list[LightTurn]] = defaultdict(list)
    with ExitStack() as stack:
        fleets = start_counted_fleets(place, stack, secrets, beside)
        for fleet in fleets:
            fleet.read_all(range(secrets))
            warm_up_sessions(fleet, TEAMS)
        peers = start_peers(table, [] if no_peers else ["Vault", "etcd"], place, stack, secrets)
        stores: list[ReplicatedStore] = [*fleets, *peers]
        counters = [open_counters(store, place, stack) for store in stores]
        time.sleep(WARM_UP_SECONDS)
        for number in range(rounds):
            order = list(zip(stores, counters, idle_rates(counters, seconds)))[:: -1 if number % 2 else 1]
            for load in LOADS:
                say(load.description)
                arrivals = random_arrivals(load, secrets, seconds)
                for store, own, idle in order:
                    turns[load.description, store.name].append(take_turn(store, arrivals, own, idle))
    costs = (PROCESSOR_TIME, SYNCS, FILE_BYTES, DISK_BYTES)
    lines = []
    for load in LOADS:
        for store in stores:
            own_turns = turns[load.description, store.name]
            line = [load.description if store is stores[0] else "", store.name]
            for kind in ("read", "write"):
                times = pooled_latencies(own_turns, kind)
                line.append(f"{statistics.median(times):.1f} / {p99(times):.1f}" if times else "")
            line += [
                figure([it.costs[name] for it in own_turns]) if name in own_turns[0].costs else "" for name in costs
            ]
            lines.append(line)
        compared = [turns[load.description, fleet.name] for fleet in fleets]
        for name in costs:
            figures = [[turn.costs[name] for turn in it] for it in compared]
            goal, floor = load.targets.get(name, (None, None))
            add_beside(table, f"{load.description}, for each request: {name}", figures, goal, floor, LATEST_RELEASE)
        for kind in load.rates:
            figures = [[p99(pooled_latencies(it, kind))] for it in compared]
            add_beside(table, f"{load.description}: p99 of a {kind}, ms", figures)
    head = ["load; costs of one request on all nodes", "program", "read p50 / p99, ms", "write p50 / p99, ms", *costs]
    table.sections.append(markdown(head, lines))


def pooled_latencies(turns: Sequence[LightTurn], kind: str) -> list[float]:
    """One turn has too few writes for a percentile."""
    return [latency for turn in turns for latency in turn.latencies.get(kind, [])]
