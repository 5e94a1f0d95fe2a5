"""The rows of --costs: the work that three nodes with default settings do for a request, and without any."""

from __future__ import annotations

import copy
import random
import statistics
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from support.wire import Connection

from .clusters import NODES
from .compare import OURS, add_beside, add_ratio, alternate, programs
from .fleet import TEAMS, Fleet
from .fleet_rows import WORKLOADS, Comparison, build_requests, split, start_fleets
from .fleet_turn import LoadRunner
from .load import LoadFailed, cpu_seconds, send_all, wait_until_quiet
from .perf_events import count_lmdb_calls, count_system_calls, require_perf_events
from .preload import CountedProgram
from .table import Table, say

# Goals and floors, as ratios to release 0.10.0.
COUNT_TARGETS = {"allocations": (0.4, 0.7), "LMDB look-ups": (0.4, 0.7)}
SLOW_SYNC_TARGET = (0.55, 0.7)
LIGHT_LOAD_TARGET = (0.2, 0.6)
IDLE_TARGET = (0.5, 0.8)

# For the rows whose load is too light for the number of secrets to matter.
FEW_SECRETS = 1_000
# Further secrets only fill the deduplication window, after which each write also deletes an old outcome.
USED_SECRETS_MAX = 5_000
# The time for the work that a load defers: its anchor, the copies of the trail, and a commit four seconds later.
SETTLE_SECONDS = 6
# The time for all work that filling a cluster defers.
WARM_UP_SECONDS = 10
SYNC_MILLISECONDS = 5
LONE_WRITES_PER_NODE = 10
# The pauses are random, since a fixed one can make every write meet a timer, such as the idle log's closing sync.
LONE_WRITE_PAUSE_SECONDS = (0.02, 0.2)
SESSIONS = 10_000
# Many sessions should cost the same as few. This allows for the noise of processor time.
SESSIONS_RATIO_MAX = 1.05

Counters = Mapping[str, Callable[[], float]]


class CountedFleet(Fleet):
    """A fleet that runs with node_counters.c, and has read each of `used_secrets`."""

    def __init__(self, name: str, place: Path, stack: ExitStack, program: Path, secrets: int) -> None:
        self.program = CountedProgram(program, place)
        self.counters = self.program.counters
        super().__init__(name, place / "nodes", stack, self.program.launcher, secrets)
        self.used_secrets = range(min(secrets, USED_SECRETS_MAX))
        self.read_all(self.used_secrets)
        if not (self.counters.syncs and self.counters.bytes_written):
            raise SystemExit(f"{name} syncs or writes by calls that node_counters.c does not intercept.")

    def open_counters(self, stack: ExitStack) -> Counters:
        system_calls = count_system_calls(self.pids, stack)
        lmdb_calls = partial(count_lmdb_calls, self.program.executable, stack=stack)
        return {
            "allocations": lambda: self.counters.allocations,
            "system calls": lambda: system_calls.read() - self.counters.own_system_calls,
            "syncs": lambda: self.counters.syncs,
            "LMDB look-ups": lmdb_calls(["mdb_get"]).read,
            "LMDB cursor moves": lmdb_calls(["mdb_cursor_get"]).read,
            # mdb_put and mdb_del call these too.
            "LMDB row changes": lmdb_calls(["mdb_cursor_put", "mdb_cursor_del"]).read,
            "bytes written to files": lambda: self.counters.bytes_written,
        }


def start_counted_fleets(place: Path, stack: ExitStack, secrets: int, beside: Path | None) -> list[CountedFleet]:
    return [
        CountedFleet(name, place / f"fleet-{number}", stack, program, secrets)
        for number, (name, program) in enumerate(programs(beside).items())
    ]


class Interval:
    """Measures how much counters grow from now on."""

    def __init__(self, counters: Counters) -> None:
        self._counters = counters
        self._before = {name: read() for name, read in counters.items()}
        self._began = time.monotonic()

    def end(self) -> tuple[dict[str, float], float]:
        """Returns the growth of each counter, and the seconds."""
        counts = {name: read() - self._before[name] for name, read in self._counters.items()}
        return counts, time.monotonic() - self._began


def idle_rates(counters: Counters) -> dict[str, float]:
    """Returns the counts per second. The median leaves out work that an earlier load has deferred."""
    samples = []
    for _ in range(5):
        interval = Interval(counters)
        time.sleep(1)
        samples.append(interval.end())
    return {name: statistics.median(counts[name] / seconds for counts, seconds in samples) for name in counters}


def measure_counts(table: Table, place: Path, *, secrets: int, rounds: int, seconds: int, beside: Path | None) -> None:
    require_perf_events()
    loader = LoadRunner(place, seconds)
    clients = WORKLOADS["reads"].clients
    with ExitStack() as stack:
        fleets = start_counted_fleets(place, stack, secrets, beside)
        counters = {fleet: fleet.open_counters(stack) for fleet in fleets}
        for fleet in fleets:
            warm_up_sessions(fleet, TEAMS)
        time.sleep(SETTLE_SECONDS)
        idle = {fleet: idle_rates(counters[fleet]) for fleet in fleets}

        def per_request(kind: str, fleet: CountedFleet) -> dict[str, float]:
            requests = split(build_requests(fleet, kind, fleet.used_secrets))
            interval = Interval(counters[fleet])
            results, _ = loader.send(fleet, requests, again=kind == "read", clients=clients)
            time.sleep(SETTLE_SECONDS)
            wait_until_quiet(fleet.pids)
            counts, elapsed = interval.end()
            if any(result["refused"] or result["broken"] for result in results):
                raise LoadFailed(f"requests to {fleet.name} failed: {results}")
            # The nodes also serve the last request of each connection, which wrk abandons.
            served = sum(result["count"] for result in results) + clients
            say(f"  {fleet.name}: {served:,} {kind}s")
            net = {name: max(0, count - idle[fleet][name] * elapsed) / served for name, count in counts.items()}
            # A write does work of every kind, so a zero means that the counter does not work.
            if kind == "write" and (missing := [name for name, count in net.items() if not count]):
                raise SystemExit(f"no {' and no '.join(missing)} were counted for {served} {kind}s of {fleet.name}.")
            return net

        for kind in ("read", "write"):
            turns = alternate(fleets, partial(per_request, kind), rounds)
            for name in counters[fleets[0]]:
                figures = [[turn[name] for turn in own] for own in turns]
                add_beside(table, f"a {kind}, on all nodes: {name}", figures, *COUNT_TARGETS.get(name, ()))


def warm_up_sessions(fleet: Fleet, sessions: int) -> None:
    """Uses each session once on each node."""
    reads = build_requests(fleet, "read", range(sessions))
    for door in fleet.doors:
        send_all(door.connect, reads, connections=8, depth=8)
    wait_until_quiet(fleet.pids)


def send_one(fleet: Fleet, connection: Connection, kind: str) -> float:
    """Returns the latency in milliseconds."""
    request = fleet.request(kind, random.randrange(FEW_SECRETS))
    began = time.monotonic()
    answer = connection.exchange(request)
    if answer.status != 200:
        raise LoadFailed(f"{fleet.name} refused a {kind}: {answer}")
    return (time.monotonic() - began) * 1e3


def measure_slow_sync(table: Table, place: Path, *, rounds: int, beside: Path | None) -> None:
    def latency(fleet: CountedFleet) -> float:
        times = []
        for node in range(NODES):
            with fleet.connect(node) as connection:
                for _ in range(LONE_WRITES_PER_NODE):
                    time.sleep(random.uniform(*LONE_WRITE_PAUSE_SECONDS))
                    times.append(send_one(fleet, connection, "write"))
        if min(times) < SYNC_MILLISECONDS:
            raise SystemExit(f"{fleet.name} answered a write in {min(times):.1f} ms, so without a slowed sync.")
        return statistics.median(times)

    with ExitStack() as stack:
        fleets = start_counted_fleets(place, stack, FEW_SECRETS, beside)
        for fleet in fleets:
            warm_up_sessions(fleet, TEAMS)
            fleet.counters.sync_nanoseconds_min = SYNC_MILLISECONDS * 1_000_000
        results = alternate(fleets, latency, rounds)
    add_beside(table, f"a lone write with syncs of {SYNC_MILLISECONDS} ms: latency, ms", results, *SLOW_SYNC_TARGET)


def measure_light_load(table: Table, place: Path, *, seconds: int, beside: Path | None) -> None:
    """The load starts before the counting, so that as much deferred work enters the interval as leaves it."""
    with ExitStack() as stack:
        fleets = start_counted_fleets(place, stack, FEW_SECRETS, beside)
        connections = {it: [stack.enter_context(it.connect(node)) for node in range(NODES)] for it in fleets}
        began = time.monotonic()
        for second in range(WARM_UP_SECONDS + seconds):
            for fleet in fleets:
                if second == WARM_UP_SECONDS:
                    fleet.counters.bytes_written = fleet.counters.syncs = 0
                send_one(fleet, connections[fleet][second % NODES], "read")
            time.sleep(max(0, began + second + 1 - time.monotonic()))
        what = "one read a second, on all nodes"
        written = [[it.counters.bytes_written / seconds] for it in fleets]
        add_beside(table, f"{what}: bytes written to files", written, *LIGHT_LOAD_TARGET)
        add_beside(table, f"{what}: syncs", [[it.counters.syncs / seconds] for it in fleets])


def measure_idle_time(table: Table, place: Path, *, rounds: int, seconds: int, beside: Path | None) -> None:
    def milliseconds_per_second(fleet: Fleet) -> float:
        before = cpu_seconds(fleet.pids)
        time.sleep(seconds)
        return (cpu_seconds(fleet.pids) - before) * 1e3 / seconds / NODES

    with ExitStack() as stack:
        fleets = start_fleets(place, stack, FEW_SECRETS, beside)
        time.sleep(WARM_UP_SECONDS)
        results = alternate(fleets, milliseconds_per_second, rounds)
    add_beside(table, "an idle node: processor time, ms a second", results, *IDLE_TARGET)


def measure_sessions(table: Table, place: Path, *, rounds: int, seconds: int, beside: Path | None) -> None:
    """Few and many sessions read the same secrets from the same nodes."""
    with ExitStack() as stack:
        pairs = [(copy.copy(fleet), fleet) for fleet in start_fleets(place, stack, SESSIONS, beside)]
        for many, few in pairs:
            many.name = f"{few.name} with {SESSIONS:,} sessions"
            many.read_all(range(SESSIONS))
            many.renew_sessions(per_team=SESSIONS // TEAMS)
            warm_up_sessions(many, SESSIONS)
            warm_up_sessions(few, TEAMS)
        stores = [fleet for pair in pairs for fleet in pair]
        loader = LoadRunner(place, seconds)
        comparison = Comparison(WORKLOADS["reads"], stores, [range(SESSIONS)] * len(stores), loader, rounds)
    if failed := sum(turn.failed for turns in comparison.turns.values() for turn in turns):
        table.note(f"{failed:,} reads failed in the comparison of sessions.")
    for many, few in pairs:
        what = f"{many.name}: processor time of a read, µs; peer with {TEAMS}"
        limit = SESSIONS_RATIO_MAX if few.name == OURS else None
        add_ratio(table, what, comparison.costs(many.name), comparison.costs(few.name), limit)
