"""Runs one turn of load against a store, with one load generator per node, and measures the cost per request."""

from __future__ import annotations

import math
import os
import statistics
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any

from support.node import resident_bytes

from .fleet import Store
from .load import LoadFailed, cpu_seconds, wait_until_quiet, wrk_environment, wrk_result
from .preload import build_library

SAMPLE_SECONDS = 0.05


@dataclass(frozen=True)
class Turn:
    rate: float
    # Latencies of the slowest node.
    p50_milliseconds: float
    p99_milliseconds: float
    # Costs per request, summed over all nodes. The disk and network figures cover the whole machine.
    microseconds: float
    disk_bytes: float
    disk_flushes: float
    network_bytes: float
    # The peak of any node during the load, excluding the page cache.
    memory_bytes: float
    # Error responses and broken connections. The rate and the costs count only the requests that succeeded.
    failed: float


def typical(turns: Sequence[Turn]) -> Turn:
    """Returns a turn that holds the median of each figure."""
    return Turn(*map(statistics.median, zip(*map(astuple, turns))))


class LoadRunner:
    def __init__(self, place: Path, seconds: int, settle_seconds: float = 0) -> None:
        """`settle_seconds` is how long after a turn the store may start work that belongs to it."""
        self.seconds = seconds
        self._settle_seconds = settle_seconds
        self._place = place
        self._environment = {**wrk_environment(), "LD_PRELOAD": str(build_library("without_tickets", place))}

    def send(
        self, store: Store, requests: Sequence[Sequence[bytes]], *, again: bool, clients: int, pause_ms: int = 0
    ) -> tuple[list[Any], int]:
        """Returns the result of each node's load generator, and the peak memory of any node.

        `requests` holds one list per node. `pause_ms` precedes each request, and works only with wrk.
        """
        with ExitStack() as stack:
            commands = []
            for node, own in enumerate(requests):
                file = self._place / f"requests-{node}"
                stack.callback(file.unlink)
                command = store.load_command(
                    node, own, file, again=again, seconds=self.seconds, connections=clients // len(requests)
                )
                commands.append([*command, str(pause_ms)] if pause_ms else command)
            loads = [
                subprocess.Popen(it, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self._environment)
                for it in commands
            ]
            for load in loads:
                stack.callback(load.kill)
            # The kernel keeps no peak of anonymous memory, so it is sampled.
            memory = 0
            while any(load.poll() is None for load in loads):
                time.sleep(SAMPLE_SECONDS)
                memory = max(memory, *map(resident_bytes, store.pids))
            return [wrk_result(store.name, load.communicate()[0], allows_errors=True) for load in loads], memory

    def turn(self, store: Store, requests: Sequence[Sequence[bytes]], *, again: bool, clients: int) -> Turn:
        """Sends the requests. The cost includes the background work that they cause afterwards."""
        before = self._counters(store)
        results, memory = self.send(store, requests, again=again, clients=clients)
        time.sleep(self._settle_seconds)
        store.commit()
        wait_until_quiet(store.pids)
        used = [after - former for after, former in zip(self._counters(store), before)]
        count, refused, broken = (sum(result[name] for result in results) for name in ("count", "refused", "broken"))
        if refused == count:
            raise LoadFailed(f"{store.name} refused all {count} requests")
        # A load generator reports no rate if the requests run out during its warm-up.
        rate = sum(result["rate"] or result["count"] / result["busy_microseconds"] * 1e6 for result in results)
        rate *= 1 - refused / count
        p50, p99 = (max(result[name] for result in results) / 1e3 for name in ("p50", "p99"))
        microseconds, disk_bytes, disk_flushes, network_bytes = (amount / (count - refused) for amount in used)
        return Turn(rate, p50, p99, microseconds, disk_bytes, disk_flushes, network_bytes, memory, refused + broken)

    def _counters(self, store: Store) -> list[float]:
        return [cpu_seconds(store.pids) * 1e6, *disk_counters(self._place), loopback_bytes()]


def disk_counters(place: Path) -> tuple[float, float]:
    """Returns the bytes written to the disk that holds `place`, and its cache flushes: fields 7 and 16 (Linux,
    iostats.rst).

    Unknown values are NaN. The per-process counter is unusable: it counts a whole large page of the page cache, however
    little of it changed.
    """
    number = place.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    disk = device.parent if (device / "partition").exists() else device
    try:
        fields = (disk / "stat").read_text().split()
        return int(fields[6]) * 512, int(fields[15]) or math.nan
    except (OSError, IndexError):
        return math.nan, math.nan


def loopback_bytes() -> int:
    """Returns the loopback traffic, which covers both client-to-node and node-to-node messages."""
    return next(
        int(line.split(":")[1].split()[0])
        for line in Path("/proc/net/dev").read_text().splitlines()
        if line.split()[0].startswith("lo:")
    )
