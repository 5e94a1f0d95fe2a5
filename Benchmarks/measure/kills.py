"""Measures the time from the loss of the leader to the next successful write, in the same way for every store.

SIGKILL closes the leader's connections. SIGSTOP leaves them open and silent, as a loss of power or network does.

After the signal, new writes start at short intervals on the surviving nodes, whether or not earlier ones were answered.
The result therefore depends on no client's timeout or back-off, and not on whether a store holds, refuses or drops a
write while it has no leader.
"""

from __future__ import annotations

import os
import random
import signal
import socket
import statistics
import threading
import time
from concurrent.futures import Future, ThreadPoolExecutor, wait
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from support.waiting import wait_for
from support.wire import Closed

from .clusters import NODES
from .compare import OURS, alternate, ratio
from .fleet import ReplicatedStore
from .fleet_rows import start_fleets, start_peers
from .table import Table, markdown, say

SECRETS = 2_000
# The interval between writes, and so the resolution, is this share of the time since the kill, but at least 1 ms.
INTERVAL_SHARE = 0.05
INTERVAL_MIN_SECONDS = 0.001
# Opened before the kill, for each node: enough for the first 150 ms, even if no write is answered.
CONNECTIONS = 32
# After the first success, the pending writes get this long before they count as failed.
GRACE_SECONDS = 0.5
TIMEOUT_SECONDS = 60
# Vault's failover and restart take many seconds.
VAULT_ROUNDS_MAX = 5


@dataclass(frozen=True)
class Failover:
    milliseconds: float
    writes: int
    failed: int


class Writer:
    """Writes to one node from many threads, each over a connection that is idle or new."""

    def __init__(self, store: ReplicatedStore, node: int) -> None:
        self._store = store
        self._node = node
        self._connections = [store.connect(node, timeout=TIMEOUT_SECONDS) for _ in range(CONNECTIONS)]
        self._idle = list(self._connections)

    def write(self) -> float | None:
        """Returns the time of the answer, or None if the write failed."""
        request = self._store.request("write", random.randrange(SECRETS))
        try:
            try:
                connection = self._idle.pop(0)
            except IndexError:
                connection = self._store.connect(self._node, timeout=TIMEOUT_SECONDS)
                self._connections.append(connection)
            succeeded = connection.exchange(request).status == 200
        except (Closed, OSError):
            return None
        self._idle.append(connection)
        return time.monotonic() if succeeded else None

    def interrupt(self) -> None:
        """Makes the pending writes fail."""
        for connection in self._connections:
            with suppress(OSError):
                # Bypass TLS, whose state another thread may be using.
                socket.socket.shutdown(connection.socket, socket.SHUT_RDWR)

    def close(self) -> None:
        for connection in self._connections:
            connection.close()


def kill_and_wait(pid: int) -> None:
    """Waits until the child has released its ports and files. Its owner still has to reap it."""
    os.kill(pid, signal.SIGKILL)
    os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)


def kill_leader(store: ReplicatedStore, is_silent: bool) -> Failover | None:
    """Kills or stops the leader, measures the failover, and restarts it. Does nothing if the cluster is unstable."""
    leader = store.leader()
    writers = [Writer(store, node) for node in range(NODES) if node != leader]
    recovered = threading.Event()

    def write(writer: Writer) -> float | None:
        if answered := writer.write():
            recovered.set()
        return answered

    with ExitStack() as stack:
        for writer in writers:
            stack.callback(writer.close)
        pool = stack.enter_context(ThreadPoolExecutor(1_000))
        for writer in writers:
            stack.callback(writer.interrupt)
        # Warm up the threads, the connections, and the links that forward writes to the leader.
        if not all(list(pool.map(Writer.write, writers * CONNECTIONS))) or store.leader() != leader:
            return None
        writes: list[Future[float | None]] = []
        stack.callback(kill_and_wait, store.pids[leader])
        killed = time.monotonic()
        os.kill(store.pids[leader], signal.SIGSTOP if is_silent else signal.SIGKILL)
        if is_silent:
            # Threads keep running until one of them handles SIGSTOP, and could still answer a write.
            os.waitid(os.P_PID, store.pids[leader], os.WSTOPPED)
            killed = time.monotonic()
        while not recovered.wait(max(INTERVAL_MIN_SECONDS, INTERVAL_SHARE * (time.monotonic() - killed))):
            if time.monotonic() > killed + TIMEOUT_SECONDS:
                raise SystemExit(f"{store.name} accepts no write {TIMEOUT_SECONDS} s after its leader was lost")
            writes.append(pool.submit(write, writers[len(writes) % len(writers)]))
        answers = [answered for it in wait(writes, GRACE_SECONDS).done if (answered := it.result())]
    failover = Failover((min(answers) - killed) * 1e3, len(writes), len(writes) - len(answers))
    say(f"  {store.name}: {failover.milliseconds:,.1f} ms; {failover.failed} of {failover.writes} writes failed")
    store.restart(leader)
    return failover


def measure_kills(
    table: Table, place: Path, *, rounds: int, beside: Path | None, no_peers: bool, is_silent: bool = False
) -> None:
    fault = f"kill {'-STOP' if is_silent else '-9'} of the leader"
    with ExitStack() as stack:
        stores: list[ReplicatedStore] = [
            *start_fleets(place, stack, SECRETS, beside),
            *start_peers(table, [] if no_peers else ["Vault", "etcd"], place, stack, SECRETS),
        ]
        results: dict[str, list[Failover]] = {store.name: [] for store in stores}

        def take_turn(store: ReplicatedStore) -> None:
            if store.name != "Vault" or len(results[store.name]) < VAULT_ROUNDS_MAX:
                failover = wait_for(
                    lambda: kill_leader(store, is_silent), TIMEOUT_SECONDS, f"{store.name} to be stable", every=1
                )
                results[store.name].append(failover)

        say(f"{fault}, {rounds} times")
        alternate(stores, take_turn, rounds)
    times = {name: [it.milliseconds for it in failovers] for name, failovers in results.items()}
    lines = [
        [
            name,
            str(len(failovers)),
            f"{statistics.median(times[name]):,.0f}",
            f"{max(times[name]):,.0f}",
            f"{sum(it.failed for it in failovers):,} of {sum(it.writes for it in failovers):,}",
            "" if name == OURS else ratio(times[OURS], times[name], digits=3)[1],
        ]
        for name, failovers in results.items()
    ]
    head = [f"from {fault} to the next write", "kills", "median, ms", "worst, ms"]
    table.sections.append(markdown([*head, "writes that failed meanwhile", "Conclave's time, times"], lines))
