"""Three nodes with more and more secrets: what reads, writes, memory, a restart and a snapshot cost."""
from __future__ import annotations

import random
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Dict, List

from support.node import resident_bytes

from .clusters import FOLLOWER, LEADER, Conclave
from .load import VALUE_BYTES, VERSIONS_PER_SECRET, create_secrets, load_all, secret_name, seconds_until_answer, signed_puts, wrk
from .table import Table, say

# Signed before a run; reads take them again and again.
READS = 20_000
WRITES_PER_SECOND = 12_000


def measure_growth(table: Table, place: Path, *, sizes: List[int], seconds: int, loops: int) -> None:
    costs: Dict[str, List[float]] = {}
    loaded = 0
    with ExitStack() as stack:
        conclave = Conclave(place / "nodes", stack)
        for size in sizes:
            say(f"3 nodes, {size:,} secrets")
            create_secrets(conclave.door(LEADER), range(loaded, size))
            loaded = size
            # Each secret bears so many versions, of all sizes together.
            found = costs_at(conclave, place, size, VERSIONS_PER_SECRET // len(sizes), seconds, loops)
            say("  " + "; ".join(f"{what}: {cost:,.2f}" for what, cost in found.items()))
            for what, cost in found.items():
                costs.setdefault(what, []).append(cost)
    counts = " / ".join(f"{size:,}" for size in sizes)
    for what, values in costs.items():
        digits = 0 if max(values) >= 100 else 2
        table.add(f"3 nodes, {counts} secrets of {VALUE_BYTES} B: {what}", " / ".join(f"{cost:,.{digits}f}" for cost in values))


def written_bytes(pid: int) -> int:
    """Passed to write(2) and its kin: `wchar` of proc_pid_io(5)."""
    return int(dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())["wchar"])


def costs_at(conclave: Conclave, place: Path, size: int, versions: int, seconds: int, threads: int) -> Dict[str, float]:
    door, url, pids = conclave.door(LEADER), conclave.url(LEADER), conclave.pids
    names = [secret_name(number) for number in random.sample(range(size), min(size, READS))]
    # The first reading of a day is also a write: the date of the last access.
    load_all(door, "GetSecretValue", [{"SecretId": name} for name in names])
    gets = [door.sign("GetSecretValue", {"SecretId": name}).render() for name in names]
    reads = wrk(url, gets, place, again=True, seconds=seconds, threads=threads, pids=pids)
    puts = signed_puts(door, names, min(seconds * WRITES_PER_SECOND, versions * len(names)))
    follower = conclave.node(FOLLOWER)
    before = written_bytes(follower.pid)
    writes = wrk(url, puts, place, again=False, seconds=seconds, threads=threads, pids=pids)
    written = written_bytes(follower.pid) - before
    memory = max(resident_bytes(pid) for pid in pids)

    began = time.monotonic()
    conclave.cluster.run_on_any_node(lambda data: conclave.cluster.program.save(data, place / "snapshot"))
    save = time.monotonic() - began
    (place / "snapshot").unlink()

    follower.kill()
    restart = seconds_until_answer(follower.start, conclave.door_of(follower), names[0])
    conclave.cluster.wait_until_healthy()
    return {
        "reads of any of them on the leader, a second": reads.requests_per_second,
        "processor time of a read on all nodes, us": reads.server_cores / reads.requests_per_second * 1e6,
        "writes to any of them on the leader, a second": writes.requests_per_second,
        "bytes that a follower writes for each": written / writes.count,
        "memory of the largest node apart from the page cache, MiB": memory / 2**20,
        "from the start of a killed follower to its first linearizable answer, s": restart,
        "`operator snapshot save`, s": save,
    }
