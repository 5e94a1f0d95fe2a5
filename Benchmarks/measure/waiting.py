"""What clients cost while they wait: the memory of idle connections, and the processor time of idle watchers."""

from __future__ import annotations

import selectors
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from support.node import resident_bytes
from support.wire import Connection, tls_context

from .clusters import NODES
from .compare import add_beside, alternate
from .fleet import Fleet, path
from .fleet_rows import IDLE_CONNECTIONS, open_idle_connections, start_fleets
from .load import cpu_seconds, raise_file_limit
from .table import Table, say
from .watch import read_success

RELEASE = "0.11.0"
# Goals and floors, as ratios to that release.
MEMORY_TARGET = (0.4, 0.7)
PROCESSOR_TARGET = (0.25, 0.6)
CORE_PERCENT_GOAL, CORE_PERCENT_FLOOR = 2, 10
MEMORY_MIB_GOAL, MEMORY_MIB_FLOOR = 300, 1024

# Long enough for any release to give back its buffers, and then to trim its heap.
SETTLE_SECONDS = 30
# As Conclave's own clients wait. In the five minutes of a connection, two of their 30 waits end with a call.
WAIT_SECONDS, EXTENDED_WAIT_SECONDS = 10, 300
WAITS_PER_CALL = 15


def measure_idle_connections(table: Table, place: Path, *, beside: Path | None) -> None:
    """Each executable has new nodes, whose heaps have no free memory that could hide the connections."""
    raise_file_limit()
    with ExitStack() as stack:
        fleets = start_fleets(place, stack, 1, beside)
        for fleet in fleets:
            fleet.restart_all()
            fleet.read_all([0])
        before = [sum(map(resident_bytes, fleet.pids)) for fleet in fleets]
        fresh = [[open_idle_connections(fleet, stack) / 1024] for fleet in fleets]
        time.sleep(SETTLE_SECONDS)
        growth = [sum(map(resident_bytes, fleet.pids)) - former for fleet, former in zip(fleets, before)]
    settled = [[it / IDLE_CONNECTIONS / 1024] for it in growth]
    add_beside(table, "memory of an idle connection, KiB", fresh, *MEMORY_TARGET, release=RELEASE)
    add_beside(table, f"… after {SETTLE_SECONDS} s", settled)


class IdleWatchers:
    """Watchers on one node, each with its own connection and secret. Each calls again when its call ends."""

    def __init__(self, fleet: Fleet, node: int, stack: ExitStack) -> None:
        self.heard: list[str] = []
        self.uses_heartbeats = False
        self._fleet = fleet
        self._node = node
        self._stack = stack
        self._context = tls_context(fleet.ca_file)
        self._context.set_ecdh_curve("prime256v1")
        self._selector = stack.enter_context(selectors.DefaultSelector())

    def add(self, secret: int) -> None:
        """The first waits are staggered, so that the calls are spread evenly from the start."""
        host, _, port = self._fleet.hosts[self._node].partition(":")
        connection = self._stack.enter_context(Connection((host, int(port)), self._context))
        self._selector.register(connection.socket, selectors.EVENT_READ, (connection, secret))
        # This call also consumes the TLS session ticket, which would make the socket look readable.
        connection.send(self._fleet.watch_request(secret))
        cursor = read_success(connection)["Cursor"]
        connection.send(self._fleet.watch_request(secret, Cursor=cursor, WaitSeconds=1 + secret % WAIT_SECONDS))

    def _call_again(self, connection: Connection, secret: int) -> None:
        answer = connection.read_any_answer()
        if answer.status < 200:
            return
        assert answer.status == 200, answer
        self.heard += [change["Name"] for change in answer.json["Changes"]]
        request = self._fleet.watch_request(
            secret, Cursor=answer.json["Cursor"], WaitSeconds=WAIT_SECONDS, ExtendedWaitSeconds=EXTENDED_WAIT_SECONDS
        )
        # The measurement is shorter than a call with heartbeats. Some watchers therefore go without, so that calls and
        # heartbeats have the same proportion as in the long run.
        if self.uses_heartbeats and secret // WAIT_SECONDS % WAITS_PER_CALL:
            request = request.replace(b"\r\n", b"\r\nConnection: conclave-heartbeat\r\n", 1)
        connection.send(request)

    def serve(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        while True:
            for key, _ in self._selector.select(max(0, end - time.monotonic())):
                self._call_again(*key.data)
            if time.monotonic() >= end:
                return

    def core_percent(self, seconds: float) -> float:
        """Returns the node's use of a core while the watchers wait."""
        pids = [self._fleet.pids[self._node]]
        began, used = time.monotonic(), cpu_seconds(pids)
        self.serve(seconds)
        return 100 * (cpu_seconds(pids) - used) / (time.monotonic() - began)


def watch_idly(count: int, seconds: int, fleet: Fleet) -> tuple[float, float, float]:
    """Returns a follower's per cent of a core with heartbeats and without, and its MiB."""
    node = (fleet.leader() + 1) % NODES
    with ExitStack() as stack:
        watchers = IdleWatchers(fleet, node, stack)
        say(f"{fleet.name}: {count:,} watchers connect")
        for secret in range(count):
            watchers.add(secret)
            watchers.serve(0)
        watchers.serve(1)
        say("  they poll")
        polling = watchers.core_percent(seconds)
        watchers.uses_heartbeats = True
        watchers.serve(WAIT_SECONDS)
        say("  they ask for heartbeats")
        usual = watchers.core_percent(seconds)
        memory = resident_bytes(fleet.pids[node]) / 2**20
        with fleet.connect(node) as writer:
            writer.send(fleet.request("write", count - 1))
            read_success(writer)
        watchers.serve(1)
        assert watchers.heard == [path(count - 1)], f"the watchers heard of {watchers.heard}"
    return usual, polling, memory


def measure_idle_watchers(
    table: Table, place: Path, *, sizes: list[int], rounds: int, seconds: int, beside: Path | None
) -> None:
    count = max(sizes)
    with ExitStack() as stack:
        fleets = start_fleets(place, stack, count, beside)
        # Raise the limit only now, so that the nodes do not inherit it.
        raise_file_limit()
        results = alternate(fleets, partial(watch_idly, count, seconds), rounds)
    usual, polling, memory = ([[turn[index] for turn in own] for own in results] for index in range(3))
    what = f"a follower with {count:,} idle watchers"
    add_beside(table, f"{what}, % of a core", usual, *PROCESSOR_TARGET, release=RELEASE)
    add_beside(table, "… if they ask for no heartbeats", polling)
    add_beside(table, "… MiB", memory)
    for unit, worst, goal, floor in (
        ("% of a core", max(usual[0]), CORE_PERCENT_GOAL, CORE_PERCENT_FLOOR),
        ("MiB", max(memory[0]), MEMORY_MIB_GOAL, MEMORY_MIB_FLOOR),
    ):
        table.add(f"… the worst round, {unit}", f"{worst:.3g}", goal=f"<= {goal} (floor {floor})", met=worst <= goal)
