"""Measures a standby rule over a link with latency: its backfill, a comparison, the lag, and the cost of a write."""

from __future__ import annotations

import json
import statistics
import time
import uuid
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack
from pathlib import Path

from support.node import resident_bytes

from .clusters import LEADER
from .compare import add_ratio
from .load import cpu_seconds
from .regions import REGION, Regions, background_writes, probe, write_costs
from .table import Table, say

ROUND_TRIP_SECONDS = 0.08
MEMORY_MIB = 200
# The time per secret of the largest backfill or comparison, relative to that of the smallest.
LINEARITY_MAX = 1.5
WRITES_PER_SECOND = 100
LAG_ROUND_TRIPS = 5
COST_RATIO_MAX = 1.15
BUSY_SECRETS_MAX = 2_000
POLL_SECONDS = 0.25
WRITE_PAUSE_SECONDS = 0.02
WRITE_SECONDS_MAX = 0.25
BACKFILL_DEADLINE_SECONDS = 1_800


def measure_standby(table: Table, place: Path, *, sizes: list[int], rounds: int, seconds: int) -> None:
    backfills, comparisons = [], []
    for size in sorted(sizes):
        with ExitStack() as stack:
            regions = start_regions(place / f"backfill-{size}", stack)
            backfills.append(measure_backfill(table, regions, size) / size)
            comparisons.append(measure_comparison(table, regions, size) / size)
    add_linearity(table, "a new rule", sizes, backfills)
    add_linearity(table, "a comparison", sizes, comparisons)
    with ExitStack() as stack:
        regions = start_regions(place / "writes", stack)
        regions.operate(regions.home_data, "standby", "add", REGION, "--prefix", "rule/")
        count = min(BUSY_SECRETS_MAX, *sizes)
        measure_lag(table, regions, count, seconds)
        measure_cost(table, regions, count, rounds)


def add_linearity(table: Table, what: str, sizes: list[int], seconds_per_secret: list[float]) -> None:
    if len(sizes) > 1:
        ratio = seconds_per_secret[-1] / seconds_per_secret[0]
        table.add(
            f"standby: time per secret of {what} over {max(sizes):,} secrets, us; peer {min(sizes):,} secrets",
            f"{seconds_per_secret[-1] * 1e6:.0f}",
            f"{seconds_per_secret[0] * 1e6:.0f}",
            f"{ratio:.2f}",
            goal=f"< {LINEARITY_MAX}",
            met=ratio < LINEARITY_MAX,
        )


def start_regions(place: Path, stack: ExitStack) -> Regions:
    """Starts two regions that share their accounts."""
    place.mkdir()
    regions = Regions(place, stack, ROUND_TRIP_SECONDS)
    regions.share_accounts()
    return regions


def measure_backfill(table: Table, regions: Regions, size: int) -> float:
    """Returns the seconds from `standby add` until the standby has every secret."""
    say(f"a new rule over {size:,} secrets")
    regions.create("rule", size, replicated=False)
    pids = [*regions.home.pids, regions.away.pid]
    memory = 0
    began = time.monotonic()
    regions.operate(regions.home_data, "standby", "add", REGION, "--prefix", "rule/")
    while True:
        memory = max(memory, *map(resident_bytes, pids))
        # `standby list` reads every replica's row, so it is asked only when nothing is pending.
        if regions.is_caught_up():
            elapsed = time.monotonic() - began
            listed = json.loads(regions.operate(regions.home_data, "standby", "list", "--format", "json"))
            (progress,) = listed["progress"]
            assert not progress["failed"], progress
            if progress["replicated"] == size:
                break
        assert time.monotonic() < began + BACKFILL_DEADLINE_SECONDS, "the backfill does not finish"
        time.sleep(POLL_SECONDS)
    table.add(f"standby: a new rule over {size:,} secrets, s", f"{elapsed:.1f}")
    table.add(
        f"standby: peak memory of the largest node during a new rule over {size:,} secrets, MiB",
        f"{memory / 2**20:.0f}",
        goal=f"< {MEMORY_MIB}",
        met=memory < MEMORY_MIB * 2**20,
    )
    return elapsed


def measure_comparison(table: Table, regions: Regions, size: int) -> float:
    """Returns the processor seconds of `region compare`. Writes during a second one show whether it blocks."""
    say(f"a comparison of {size:,} secrets")
    pids = [*regions.home.pids, regions.away.pid]
    door = regions.home.door(LEADER)
    before = cpu_seconds(pids)
    regions.operate(regions.home_data, "compare", REGION)
    processor_seconds = cpu_seconds(pids) - before
    memory, slowest_write = 0, 0.0
    with ThreadPoolExecutor(1) as pool, door.connect() as connection:
        began = time.monotonic()
        comparison = pool.submit(regions.operate, regions.home_data, "compare", REGION)
        while not wait([comparison], WRITE_PAUSE_SECONDS).done:
            sent = time.monotonic()
            body = {"SecretId": "rule/000000", "ClientRequestToken": str(uuid.uuid4()), "Description": str(sent)}
            request = door.sign("UpdateSecret", body).render()
            answer = connection.exchange(request).json
            assert "ARN" in answer, answer
            slowest_write = max(slowest_write, time.monotonic() - sent)
            memory = max(memory, *map(resident_bytes, pids))
        elapsed = time.monotonic() - began
        comparison.result()
    what = f"a comparison of {size:,} secrets"
    table.add(f"standby: {what}; elapsed / processor time, s", f"{elapsed:.1f} / {processor_seconds:.2f}")
    table.add(
        f"standby: peak memory of the largest node during {what}, MiB",
        f"{memory / 2**20:.0f}",
        goal=f"< {MEMORY_MIB}",
        met=memory < MEMORY_MIB * 2**20,
    )
    table.add(
        f"standby: slowest write during {what}, ms",
        f"{slowest_write * 1e3:.0f}",
        goal=f"< {WRITE_SECONDS_MAX * 1e3:.0f}",
        met=slowest_write < WRITE_SECONDS_MAX,
    )
    return processor_seconds


def measure_lag(table: Table, regions: Regions, count: int, seconds: int) -> None:
    say(f"a standby under {WRITES_PER_SECOND} writes a second")
    busy = regions.create("rule/busy", count, replicated=False)
    regions.wait_until_caught_up()
    with background_writes(regions, busy, WRITES_PER_SECOND) as written:
        lags = sorted(probe(regions, "rule/lag", seconds, by_rule=True))
        rate = written() / seconds
    p99 = lags[len(lags) * 99 // 100]
    goal = LAG_ROUND_TRIPS * ROUND_TRIP_SECONDS
    table.add(
        f"standby: from a write's answer until the standby has it, at {rate:.0f} writes a second; median / p99, ms",
        f"{statistics.median(lags) * 1e3:.0f} / {p99 * 1e3:.0f}",
        goal=f"p99 < {goal * 1e3:.0f}",
        met=p99 < goal,
    )


def measure_cost(table: Table, regions: Regions, count: int, rounds: int) -> None:
    by_rule = regions.create("rule/cost", count, replicated=False)
    requested = regions.create("requested", count)
    what = "standby: processor time of a write under a rule on the primary's nodes, µs; peer with a requested replica"
    add_ratio(table, what, *write_costs(regions, rounds, by_rule, requested), COST_RATIO_MAX)
