"""The bytes that a write puts on the disks: in all, and by file and table."""

from __future__ import annotations

import os
import random
import time
from collections import Counter
from contextlib import ExitStack
from pathlib import Path

from .compare import add_beside, alternate
from .costs import SETTLE_SECONDS, WARM_UP_SECONDS, CountedFleet, start_counted_fleets
from .fleet_rows import WORKLOADS, build_requests, split
from .fleet_turn import LoadRunner, disk_counters
from .load import LoadFailed, send_all, wait_until_quiet
from .table import Table, markdown, say

WRITES = 20_000
WARM_UP_WRITES = 50_000
# A turn ends when its writes are answered, so this is only a timeout.
TURN_SECONDS = 12
LISTED_BYTES_MIN = 50


def measure_disk(table: Table, place: Path, *, secrets: int, rounds: int, beside: Path | None) -> None:
    """The disk's counter covers the whole machine, and includes the file system's journal and its rounding to pages."""
    loader = LoadRunner(place, TURN_SECONDS)
    with ExitStack() as stack:
        fleets = start_counted_fleets(place, stack, secrets, beside)
        for fleet in fleets:
            # Fill the log's first files. A node zeroes those once, and reuses them from then on.
            first_writes = build_requests(fleet, "write", random.choices(range(secrets), k=WARM_UP_WRITES))
            send_all(fleet.doors[0].connect, first_writes, connections=32, depth=8)
        time.sleep(WARM_UP_SECONDS)
        answered = Counter[CountedFleet]()
        for fleet in fleets:
            fleet.counters.counts_destinations = 1

        def bytes_per_write(fleet: CountedFleet) -> float:
            requests = split(build_requests(fleet, "write", random.choices(range(secrets), k=WRITES)))
            os.sync()
            before, _ = disk_counters(place)
            results, _ = loader.send(fleet, requests, again=False, clients=WORKLOADS["writes"].clients)
            if any(result["refused"] or result["broken"] for result in results):
                raise LoadFailed(f"writes to {fleet.name} failed: {results}")
            time.sleep(SETTLE_SECONDS)
            wait_until_quiet(fleet.pids)
            os.sync()
            count: int = sum(result["count"] for result in results)
            answered[fleet] += count
            written = float(disk_counters(place)[0] - before) / count
            say(f"  {fleet.name}: {count:,} writes, {written:,.0f} bytes each")
            return written

        results = alternate(fleets, bytes_per_write, rounds)
        shares = [
            Counter({it.name.decode(): round(it.bytes / answered[fleet]) for it in fleet.counters.destinations})
            for fleet in fleets
        ]
    names = [name for name, _ in sum(shares, Counter[str]()).most_common()]
    listed = [name for name in names if max(share[name] for share in shares) >= LISTED_BYTES_MIN]
    lines = [[name, *(f"{share[name]:,}" for share in shares)] for name in listed]
    lines.append(["all files", *(f"{share.total():,}" for share in shares)])
    table.sections.append(markdown(["bytes that three nodes write for a write", *(it.name for it in fleets)], lines))
    add_beside(table, "a write, on all nodes: bytes on disk", results)
