"""Three nodes with very many secrets, beside three with fewer: reads, writes, lists, a start, a snapshot and a join."""

from __future__ import annotations

import random
import statistics
import time
from collections.abc import Callable, Mapping
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from support.node import resident_bytes

from .clusters import FOLLOWER, LEADER
from .compare import OURS, add_ratio, alternate
from .fleet import TEAMS, Fleet, folder, path
from .fleet_rows import WORKLOADS, Comparison, comparison_table, peak_memory
from .fleet_turn import LoadRunner
from .load import LoadFailed, seconds_until_answer, wait_until_quiet
from .membership import TIMEOUT_SECONDS, disruption, running_clients
from .table import Table, say

# How many secrets are used: far more than fit in the processor's caches.
SAMPLE_SIZE = 60_000
# The processor time of a read among many secrets, as a ratio to one among a tenth.
READ_GOAL, READ_FLOOR = 1.1, 1.5
LISTS: Mapping[str, Mapping[str, Any]] = {
    "the first page of all secrets": {},
    "the first page of a folder": {"Filters": [{"Key": "name", "Values": [f"{folder(TEAMS // 2)}/"]}]},
    "the first page of a search that finds nothing": {"Filters": [{"Key": "description", "Values": ["absent"]}]},
}


def list_milliseconds(members: Mapping[str, Any], fleet: Fleet) -> float:
    door = fleet.conclave.door(FOLLOWER)
    request = door.sign("ListSecrets", {"MaxResults": 100, **members}).render()
    with door.connect(timeout=TIMEOUT_SECONDS) as connection:
        began = time.monotonic()
        if (answer := connection.exchange(request)).status != 200:
            raise LoadFailed(f"{fleet.name} refused a list: {answer}")
        return (time.monotonic() - began) * 1e3


def start_seconds(fleet: Fleet) -> float:
    follower = fleet.conclave.node(FOLLOWER)
    follower.kill()
    seconds = seconds_until_answer(follower.start, fleet.conclave.door_of(follower), path(0))
    fleet.pids[fleet.nodes.index(follower)] = follower.pid
    fleet.conclave.cluster.wait_until_healthy(TIMEOUT_SECONDS)
    return seconds


def snapshot_seconds(file: Path, fleet: Fleet) -> float:
    began = time.monotonic()
    fleet.conclave.cluster.program.save(fleet.conclave.node(LEADER).data, file)
    seconds = time.monotonic() - began
    file.unlink()
    return seconds


def join(fleet: Fleet) -> tuple[float, float, int, float]:
    """Returns the seconds until a fourth node votes, the milliseconds of the longest request meanwhile, the number of
    failed requests, and the MiB of the largest node afterwards.
    """
    cluster = fleet.conclave.cluster
    with running_clients(fleet.conclave) as clients:
        began = time.monotonic()
        cluster.begin_join().wait_until_serving(TIMEOUT_SECONDS)
        cluster.wait_until_healthy(TIMEOUT_SECONDS)
        ended = time.monotonic()
        longest, failed = disruption(clients, began, ended)
    return ended - began, longest, failed, max(map(resident_bytes, fleet.conclave.pids)) / 2**20


def measure_million(table: Table, place: Path, *, sizes: list[int], rounds: int, seconds: int) -> None:
    many, few = max(sizes), min(sizes)
    with ExitStack() as stack:
        fleets = [
            Fleet(name, place / f"fleet-{size}", stack, None, size) for name, size in ((OURS, many), ("fewer", few))
        ]

        def compare(what: str, measure: Callable[[Fleet], float], turns: int) -> None:
            say(what)
            for fleet in fleets:
                wait_until_quiet(fleet.pids)
            ours, theirs = alternate(fleets, measure, turns)
            add_ratio(table, what, ours, theirs)

        table.note(f"Conclave has {many:,} secrets, and the peer is Conclave with {few:,}.")
        samples = [random.sample(range(size), min(size, SAMPLE_SIZE)) for size in (many, few)]
        for fleet, sample in zip(fleets, samples):
            fleet.renew_sessions()
            fleet.read_all(sample)
        loader = LoadRunner(place, seconds)
        reads, writes = (Comparison(WORKLOADS[it], fleets, samples, loader, rounds) for it in ("reads", "writes"))
        table.sections.append(comparison_table([reads, writes]))
        add_ratio(table, "a read: processor time, µs", reads.costs(), reads.costs("fewer"), READ_GOAL, READ_FLOOR)
        add_ratio(table, "a write: processor time, µs", writes.costs(), writes.costs("fewer"))
        disk = [[statistics.median(turn.disk_bytes for turn in writes.turns[it.name])] for it in fleets]
        add_ratio(table, "a write: bytes on disk", disk[0], disk[1])
        memory = [[peak_memory([reads, writes], it.name) / 2**20] for it in fleets]
        add_ratio(table, "peak memory of a node under these loads, MiB", memory[0], memory[1])
        add_ratio(table, "the database, MiB", [fleets[0].database_bytes / 2**20], [fleets[1].database_bytes / 2**20])
        for what, members in LISTS.items():
            compare(f"{what}, ms", partial(list_milliseconds, members), rounds)
        compare("from the start of a killed follower to its first answer, s", start_seconds, 2)
        compare("`operator snapshot save`, s", partial(snapshot_seconds, place / "snapshot"), 1)
        say("a fourth node joins")
        joins = [join(fleet) for fleet in fleets]
    labels = ["a fourth node joins, s", "… the longest request meanwhile, ms", "… failed requests", "… memory, MiB"]
    for what, ours, theirs in zip(labels, *joins):
        table.add(what, f"{ours:,.4g}", f"{theirs:,.4g}", f"{ours / theirs:.2f}" if theirs else "")
