"""Compares the cost of a write on three nodes for secrets with many versions and with few."""

from __future__ import annotations

import statistics
import uuid
from pathlib import Path

from .clusters import LEADER, Conclave
from .load import CONNECTIONS, load_all, signed_puts, token, value, wrk
from .table import Table, say

MANY = 80
# A secret can hold only about 100 versions, so each secret gets only this many measured writes.
WRITES_PER_SECRET = 15
# Writes per variant and round: about one second of work.
WRITES = 4_000
RATIO_MAX = 1.05


def measure_versions(table: Table, conclave: Conclave, place: Path, *, rounds: int, threads: int) -> None:
    door = conclave.door(LEADER)
    url = conclave.url(LEADER)
    pids = conclave.pids

    def cost(names: list[str]) -> float:
        """Returns the CPU seconds per write, summed over all nodes."""
        load = wrk(url, signed_puts(door, names, WRITES), place, again=False, seconds=2, threads=threads, pids=pids)
        return load.server_cores / load.requests_per_second

    count = -(-rounds * WRITES // WRITES_PER_SECRET)
    sides = {few: [f"versions/{few}/{number:06d}" for number in range(count)] for few in (1, MANY)}
    for names in sides.values():
        load_all(
            door,
            "CreateSecret",
            [{"Name": name, "ClientRequestToken": token(number)} for number, name in enumerate(names)],
        )
    say(f"{count} secrets get {MANY} versions each")
    text = value()
    for _ in range(MANY):
        load_all(
            door,
            "PutSecretValue",
            [{"SecretId": name, "ClientRequestToken": str(uuid.uuid4()), "SecretString": text} for name in sides[MANY]],
        )
    costs = []
    for number in range(rounds):
        # Alternate which variant goes first.
        order = (1, MANY) if number % 2 else (MANY, 1)
        taken = {versions: cost(sides[versions]) for versions in order}
        costs.append((taken[MANY], taken[1]))
    many, few = (statistics.median(side) * 1e6 for side in zip(*costs))
    ratio = statistics.median(one / other for one, other in costs)
    table.add(
        f"3 nodes: processor time of a write to a secret of {MANY} versions and more, us, "
        f"{CONNECTIONS} clients; peer secrets of few versions",
        f"{many:.0f}",
        f"{few:.0f}",
        f"{ratio:.3f}",
        f"<= {RATIO_MAX}",
        ratio <= RATIO_MAX,
    )
