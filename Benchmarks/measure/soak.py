"""Checks that memory, descriptors and idle processor time do not grow with the work that a node has done."""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import time
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

from support.node import executable, plain_environment, resident_bytes
from support.snapshots import wait_until_shipped

from .backup import start_fleet
from .clusters import LEADER, NODES, Conclave
from .compare import add_ratio
from .fleet import Fleet
from .fleet_rows import MEMORY_MIB, OURS, WORKLOADS, build_requests, mixed_requests, split
from .fleet_turn import LoadRunner
from .load import LoadFailed, cpu_seconds, send_all
from .regions import REGION, Regions
from .table import Table, markdown, say

# Long enough for the background work that writes cause to finish.
SETTLE_SECONDS = 10
IDLE_SECONDS = 20
# The allowed growth of the idle processor time, with room for noise from the scheduler and the nodes' housekeeping.
IDLE_RATIO_MAX = 1.25
IDLE_WRITES = 100_000
TURN_SECONDS = 10
# The soak's load is limited to this rate, which leaves processor time for other work on the machine.
REQUESTS_PER_SECOND = 1_000
# Signatures expire after five minutes, and sessions after an hour.
RENEWAL_SECONDS = 200


def idle_percent(pids: Sequence[int], seconds: int) -> list[float]:
    """Returns each process's use of a core while it gets no requests."""
    time.sleep(min(seconds, SETTLE_SECONDS))
    before = [cpu_seconds([pid]) for pid in pids]
    time.sleep(seconds)
    return [100 * (cpu_seconds([pid]) - used) / seconds for pid, used in zip(pids, before)]


def measure_idle(table: Table, place: Path, *, seconds: int) -> None:
    with ExitStack() as stack:
        conclave = Conclave(place / "nodes", stack)
        fresh = idle_percent([conclave.node(LEADER).pid], seconds)
        say(f"{IDLE_WRITES:,} writes")
        for _ in range(10):
            send_all(conclave.door(LEADER).connect, conclave.writes(LEADER, IDLE_WRITES // 10), connections=32, depth=8)
        used = idle_percent([conclave.node(LEADER).pid], seconds)
    what = f"3 nodes: the idle leader after {IDLE_WRITES:,} writes, % of a core; peer after its start"
    add_ratio(table, what, used, fresh, IDLE_RATIO_MAX)


class Soak:
    """Runs the fleet's mixed load in turns, with one verification of the cluster during each."""

    def __init__(self, fleet: Fleet, secrets: int, loader: LoadRunner) -> None:
        self.requests = self.failed_requests = self.verifications = self.failed_verifications = self.peak_memory = 0
        self._fleet = fleet
        self._secrets = range(secrets)
        self._loader = loader
        self._reads: list[bytes] = []
        self._renewal_time = 0.0

    def take_turn(self) -> None:
        fleet, mixed = self._fleet, WORKLOADS["mixed"]
        if time.monotonic() >= self._renewal_time:
            self._renewal_time = time.monotonic() + RENEWAL_SECONDS
            fleet.renew_sessions()
            self._reads = build_requests(fleet, "read", self._secrets)
        count = REQUESTS_PER_SECOND * self._loader.seconds
        requests = split(mixed_requests(fleet, self._reads, self._secrets, count, mixed.write_share))
        command = [executable(), "cluster", "verify", "--data-dir", str(fleet.nodes[self.verifications % NODES].data)]
        with subprocess.Popen(
            command, env=plain_environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as verification:
            self._send(requests, mixed.clients)
            output = verification.communicate()[0]
        self.verifications += 1
        if verification.returncode != 0:
            self.failed_verifications += 1
            say(f"  the verification failed: {output}")

    def _send(self, requests: list[Sequence[bytes]], clients: int) -> None:
        pause_ms = 1000 * clients // REQUESTS_PER_SECOND
        try:
            results, memory = self._loader.send(self._fleet, requests, again=False, clients=clients, pause_ms=pause_ms)
        except LoadFailed as failure:
            # A node answered nothing for a whole turn, so each of its clients has lost a request.
            say(f"  {failure}")
            self.failed_requests += clients // NODES
            return
        self.requests += sum(result["count"] for result in results)
        self.failed_requests += sum(result["refused"] + result["broken"] for result in results)
        self.peak_memory = max(self.peak_memory, memory)


def early_and_late(samples: Sequence[float]) -> tuple[float, float]:
    """Returns the medians of the second and the last fifth. The first fifth is the warm-up."""
    fifth = max(1, len(samples) // 5)
    return statistics.median(samples[fifth : 2 * fifth]), statistics.median(samples[-fifth:])


def measure_soak(table: Table, place: Path, *, secrets: int, seconds: int) -> None:
    """Uses only figures of the nodes' own processes, so other work may run on the machine."""
    idle_seconds = min(IDLE_SECONDS, seconds)
    with ExitStack() as stack:
        fleet = start_fleet(OURS, place, stack, secrets)
        say("a standby region follows")
        regions = Regions(place, stack, home=fleet.conclave)
        regions.share_accounts()
        regions.operate(regions.home_data, "standby", "add", REGION, "--prefix", "team-")
        fleet.read_all(range(secrets))
        regions.wait_until_caught_up()
        pids = {str(node): node.pid for node in fleet.nodes} | {"standby": regions.away.pid}
        idle_before = idle_percent([*pids.values()], idle_seconds)

        soak = Soak(fleet, secrets, LoadRunner(place, max(1, min(TURN_SECONDS, seconds // 5))))
        memory: dict[str, list[float]] = {name: [] for name in pids}
        descriptors: dict[str, list[float]] = {name: [] for name in pids}
        began = time.monotonic()
        while time.monotonic() < began + seconds or soak.verifications < 2:
            soak.take_turn()
            # Let the nodes close the turn's connections.
            time.sleep(0.2)
            for name, pid in pids.items():
                memory[name].append(resident_bytes(pid) / 2**20)
                descriptors[name].append(len(os.listdir(f"/proc/{pid}/fd")))
            say(
                f"  {time.monotonic() - began:.0f} s: {soak.requests:,} requests, {soak.failed_requests} failed; "
                f"MiB {[round(it[-1]) for it in memory.values()]}, descriptors {[it[-1] for it in descriptors.values()]}"
            )
        wait_until_shipped(fleet.nodes[0])
        regions.wait_until_caught_up()
        (progress,) = json.loads(regions.operate(regions.home_data, "standby", "list", "--format", "json"))["progress"]
        idle_after = idle_percent([*pids.values()], idle_seconds)
    lines = [
        [
            name,
            "{:.0f} / {:.0f}".format(*early_and_late(memory[name])),
            "{:.0f} / {:.0f}".format(*early_and_late(descriptors[name])),
            f"{before:.1f} / {after:.1f}",
        ]
        for name, before, after in zip(pids, idle_before, idle_after)
    ]
    head = ["anonymous memory early / late, MiB", "descriptors early / late", "idle before / after, % of a core"]
    table.sections.append(markdown([f"soak of {seconds:,} s", *head], lines))
    for what, failed in (
        (f"failed requests, of {soak.requests:,}", soak.failed_requests),
        (f"failed verifications, of {soak.verifications:,}", soak.failed_verifications),
        (f"secrets that the standby lacks, of {secrets:,}", secrets - progress["replicated"]),
    ):
        table.add(f"soak: {what}", f"{failed:,}", goal="0", met=failed == 0)
    peak = soak.peak_memory / 2**20
    what = "soak: peak memory of a node, apart from the page cache, MiB"
    table.add(what, f"{peak:.0f}", goal=f"< {MEMORY_MIB}", met=peak < MEMORY_MIB)
