"""One turn of a store under load, with one wrk for each node, and what a request has cost in it."""
from __future__ import annotations

import math
import os
import statistics
import subprocess
from collections.abc import Sequence
from dataclasses import astuple, dataclass
from pathlib import Path

from support.node import REPOSITORY, resident_bytes

from .fleet import Store
from .load import cpu_seconds, wait_until_quiet, wrk_command, wrk_environment, wrk_result


@dataclass(frozen=True)
class Turn:
    rate: float
    # Of the slowest node.
    p50_milliseconds: float
    p99_milliseconds: float
    # For one request, over all nodes. The last three count the whole machine.
    microseconds: float
    disk_bytes: float
    disk_flushes: float
    network_bytes: float
    # Of the largest node at the end of the load, apart from the page cache.
    memory_bytes: float


def typical(turns: Sequence[Turn]) -> Turn:
    """The median of each figure."""
    return Turn(*map(statistics.median, zip(*map(astuple, turns))))


class Loader:
    def __init__(self, place: Path, seconds: int) -> None:
        self.seconds = seconds
        self._place = place
        library = place / "without_tickets.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, REPOSITORY / "Benchmarks" / "without_tickets.c", "-ldl"], check=True)
        self._environment = {**wrk_environment(), "LD_PRELOAD": str(library)}

    def turn(self, store: Store, requests: Sequence[Sequence[bytes]], *, again: bool, clients: int) -> Turn:
        """`requests`: for each node. What the store does afterwards because of them counts too."""
        files = [self._place / f"requests-{number}" for number in range(len(store.hosts))]
        commands = [
            wrk_command(f"https://{host}", own, file, again=again, seconds=self.seconds, threads=1, connections=clients // len(store.hosts))
            for host, own, file in zip(store.hosts, requests, files)]
        before = self._counters(store)
        loads = [subprocess.Popen(it, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=self._environment) for it in commands]
        outputs = [load.communicate()[0] for load in loads]
        memory = max(map(resident_bytes, store.pids))
        for file in files:
            file.unlink()
        wait_until_quiet(store.pids)
        used = [after - former for after, former in zip(self._counters(store), before)]
        results = [wrk_result(store.name, output) for output in outputs]
        count = sum(result["count"] for result in results)
        # A list that is used up within wrk's warm-up has no rate of its own.
        rate = sum(result["rate"] or result["count"] / result["busy_microseconds"] * 1e6 for result in results)
        p50, p99 = (max(result[name] for result in results) / 1e3 for name in ("p50", "p99"))
        microseconds, disk_bytes, disk_flushes, network_bytes = (amount / count for amount in used)
        return Turn(rate, p50, p99, microseconds, disk_bytes, disk_flushes, network_bytes, memory)

    def _counters(self, store: Store) -> list[float]:
        return [cpu_seconds(store.pids) * 1e6, *disk_counters(self._place), loopback_bytes()]


def disk_counters(place: Path) -> tuple[float, float]:
    """Bytes written to the disk under `place`, and how often it has flushed its cache for a sync: fields 7 and 16 (Linux, iostats.rst).
    Not a number where that is unknown. A process's own counter is of no use: it counts a large page of the cache whole, however little changes."""
    number = place.stat().st_dev
    device = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    disk = device.parent if (device / "partition").exists() else device
    try:
        fields = (disk / "stat").read_text().split()
        return int(fields[6]) * 512, int(fields[15]) or math.nan
    except (OSError, IndexError):
        return math.nan, math.nan


def loopback_bytes() -> int:
    """Between clients and nodes, and among the nodes."""
    return next(int(line.split(":")[1].split()[0]) for line in Path("/proc/net/dev").read_text().splitlines() if line.split()[0].startswith("lo:"))
