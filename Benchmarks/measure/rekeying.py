"""Measures how long a key rotation takes on three nodes, and how much it slows down reads."""

from __future__ import annotations

import json
import statistics
import time
from contextlib import ExitStack
from pathlib import Path

from support.operator import conclave as command

from .clusters import LEADER, Conclave
from .load import create_secrets, load_all, secret_name, wrk
from .table import Table, say

READ_SECRETS = 1_000
SLICE_SECONDS = 3
BASELINE_SLICES = 5
SECONDS_MAX = 280


def measure_rekeying(table: Table, place: Path, *, sizes: list[int], loops: int) -> None:
    count = max(sizes)
    with ExitStack() as stack:
        conclave = Conclave(place / "rekeying", stack)
        say(f"3 nodes get new keys, with {count:,} secrets")
        door = conclave.door(LEADER)
        url = conclave.url(LEADER)
        data = conclave.node(LEADER).data
        create_secrets(door, range(count))
        bodies = [{"SecretId": secret_name(number)} for number in range(0, count, max(1, count // READ_SECRETS))]
        # Warm up, since the day's first read of a secret is also a write.
        load_all(door, "GetSecretValue", bodies)
        gets = [door.sign("GetSecretValue", body).render() for body in bodies]

        def read_rate() -> float:
            return wrk(
                url, gets, place, again=True, seconds=SLICE_SECONDS, threads=loops, pids=conclave.pids
            ).requests_per_second

        def rotated_at() -> int:
            return int(
                json.loads(command("cluster", "status", "--data-dir", data, "--format", "json").stdout)["keys"].get(
                    "rotated_at", 0
                )
            )

        read_rate()
        baseline = [read_rate() for _ in range(BASELINE_SLICES)]
        began = time.time()
        conclave.cluster.program.rotate_keys(data)
        during = [read_rate()]
        while not rotated_at():
            assert time.time() - began < SECONDS_MAX, "the rotation does not end"
            during.append(read_rate())
        # The status reports whole seconds, so round up.
        took = rotated_at() + 1 - began
        baseline += [read_rate() for _ in range(BASELINE_SLICES)]
    share = statistics.mean(during) / statistics.mean(baseline)
    table.add(
        f"3 nodes, {count:,} data keys: from `rotate-keys` until the old keys are gone, s",
        f"{took:.0f}",
        goal="< 60",
        met=took < 60,
    )
    table.add("… reads meanwhile, of their rate before and after", f"{share:.2f}", goal="≥ 0.9", met=share >= 0.9)
