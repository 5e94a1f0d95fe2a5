"""The same load on our cluster and on etcd's, in turns: reads on the leader and on a follower, and writes of more and more clients."""
from __future__ import annotations

import statistics
from dataclasses import dataclass, field
from pathlib import Path
from typing import Dict, List, Optional, Sequence

from .clusters import FOLLOWER, LEADER, Conclave, Etcd, Side
from .load import CONNECTIONS, VALUE_BYTES, Load, cpu_seconds, median, thread_seconds, wrk
from .table import Table, say

WRITERS = (1, 16, 64, 256)
STALE = "reads-stale"

# What the project promises, as shares of etcd's rates.
READS_TIMES = 4
WRITES_TIMES = 1.5
# Of a follower's processor time, with the most writers.
APPLY_SHARE = 0.25

# Requests are made before each round; if fewer are needed than made, only time was lost, and if more, the round is shorter.
WRITES_AT_FIRST = {1: 2_000, 16: 8_000, 64: 10_000, 256: 12_000}
SPARE = 1.5


@dataclass
class Row:
    name: str
    what: str
    role: str
    clients: int
    goal: Optional[float] = None
    loads: Dict[str, List[Load]] = field(default_factory=dict)
    apply_shares: List[float] = field(default_factory=list)

    @property
    def writes(self) -> bool:
        return self.name.startswith("writes")

    def run(self, side: Side, place: Path, seconds: int, threads: int) -> None:
        so_far = self.loads.setdefault(side.name, [])
        if self.writes:
            expected = SPARE * so_far[-1].requests_per_second if so_far else WRITES_AT_FIRST[self.clients]
            requests = side.writes(self.role, int(expected * seconds))
        else:
            requests = [side.read(self.role, is_stale=self.name == STALE)]
        follower = side.node(FOLLOWER).pid if isinstance(side, Conclave) and self.clients == max(WRITERS) else None
        before = follower and (thread_seconds(follower, "apply"), cpu_seconds([follower]))
        load = wrk(
            side.url(self.role), requests, place, again=not self.writes, seconds=seconds, threads=min(threads, self.clients),
            connections=self.clients, pids=side.pids,
        )
        so_far.append(load)
        if follower and before:
            self.apply_shares.append((thread_seconds(follower, "apply") - before[0]) / (cpu_seconds([follower]) - before[1]))
        say(
            f"  {self.name}, {side.name}: {load.requests_per_second:,.0f}/s, p50 {load.p50_milliseconds:.2f} ms, p99 {load.p99_milliseconds:.2f} ms, "
            f"{load.server_cores:.2f} cores in nodes, {load.load_cores:.2f} in clients"
        )

    def add_to(self, table: Table) -> None:
        ours, theirs = self.loads[Conclave.name], self.loads[Etcd.name]
        rate, peer = (median(loads, lambda load: load.requests_per_second) for loads in (ours, theirs))
        goal = {} if self.goal is None else dict(goal=f">= {self.goal}", met=rate / peer >= self.goal)
        table.add(f"{self.what}: requests/s; peer etcd", f"{rate:,.0f}", f"{peer:,.0f}", f"{rate / peer:.2f}", **goal)
        late, peer_late = (median(loads, lambda load: load.p99_milliseconds) for loads in (ours, theirs))
        goal = dict(goal="p99 <= peer", met=late <= peer_late) if self.writes else {}
        table.add(f"{self.what}: p50 / p99, ms; peer etcd", latencies(ours), latencies(theirs), **goal)
        if self.apply_shares:
            share = statistics.median(self.apply_shares)
            table.add(f"{self.what}: share of the apply thread in a follower's time", f"{share:.2f}", goal=f"< {APPLY_SHARE}", met=share < APPLY_SHARE)


def latencies(loads: Sequence[Load]) -> str:
    return f"{median(loads, lambda load: load.p50_milliseconds):.2f} / {median(loads, lambda load: load.p99_milliseconds):.2f}"


def rows() -> List[Row]:
    reads = f"{VALUE_BYTES} B, {CONNECTIONS} clients"
    return [
        Row("reads-leader", f"3 nodes: linearizable reads on the leader, {reads}", LEADER, CONNECTIONS, READS_TIMES),
        Row("reads-follower", f"3 nodes: linearizable reads on a follower, {reads}", FOLLOWER, CONNECTIONS, READS_TIMES),
        Row(STALE, f"3 nodes: stale reads on a follower (etcd: serializable), {reads}", FOLLOWER, CONNECTIONS),
        *(
            Row(f"writes-{clients}", f"3 nodes: durable writes, {VALUE_BYTES} B, {clients} client{'s' if clients > 1 else ''}", LEADER, clients, WRITES_TIMES)
            for clients in WRITERS
        ),
    ]


def measure_beside(table: Table, sides: Sequence[Side], place: Path, chosen: Sequence[Row], *, rounds: int, seconds: int, threads: int) -> None:
    for row in chosen:
        say(row.what)
        for _ in range(rounds):
            for side in sides:
                row.run(side, place, seconds, threads)
        row.add_to(table)
