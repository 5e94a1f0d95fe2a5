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
from typing import NamedTuple

from support.node import executable, plain_environment, resident_bytes
from support.snapshots import wait_until_shipped

from .backup import start_fleet
from .clusters import LEADER, NODES, Conclave
from .compare import OURS, add_ratio
from .fleet import Fleet
from .fleet_rows import MEMORY_MIB, SIGNATURE_RENEWAL_SECONDS, WORKLOADS, build_requests, mixed_requests, split
from .fleet_turn import LoadRunner
from .load import LoadFailed, cpu_seconds, send_all
from .regions import REGION, Regions
from .table import Table, say

# Long enough for the background work that writes cause to finish.
SETTLE_SECONDS = 10
# Long enough to include the nodes' periodic jobs.
IDLE_SECONDS = 60
# The allowed growth of the idle processor time, with room for noise from the scheduler and the nodes' housekeeping.
IDLE_RATIO_MAX = 1.25
IDLE_WRITES = 100_000
TURN_SECONDS = 10
# The soak's load is limited to this rate, which leaves processor time for the background work.
REQUESTS_PER_SECOND = 1_000
# Applications renew their sessions shortly before the hour is over. A node caches up to 4,096 of them, in 18 MiB.
SESSION_SECONDS = 3_000
# The allowed growth between the early and the late samples. The Raft log's cache is still filling in that time.
MEMORY_GROWTH_MIB_MAX = 5
DESCRIPTOR_GROWTH_MAX = 2
TURNS_MIN = 25
WAIT_SECONDS_MAX = 5
VERIFICATION_SECONDS_MAX = 120


def idle_percent(pids: Sequence[int], seconds: int) -> list[float]:
    """Returns each process's use of a core while it gets no requests."""
    time.sleep(min(seconds, SETTLE_SECONDS))
    before = [cpu_seconds([pid]) for pid in pids]
    time.sleep(seconds)
    return [100 * (cpu_seconds([pid]) - used) / seconds for pid, used in zip(pids, before)]


def idle_percent_with_control(pids: Sequence[int], seconds: int, folder: Path) -> tuple[list[float], float]:
    """Also returns the use of the control, a new cluster that idles in the same seconds and shows the machine's drift."""
    with ExitStack() as stack:
        control = Conclave(folder, stack, has_trail=True).pids
        percents = idle_percent([*pids, *control], seconds)
    return percents[: len(pids)], sum(percents[len(pids) :])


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
        self.longest_wait = 0.0
        self._fleet = fleet
        self._secrets = range(secrets)
        self._loader = loader
        self._reads: list[bytes] = []
        self._session_time = self._signing_time = 0.0

    def take_turn(self) -> None:
        fleet, mixed = self._fleet, WORKLOADS["mixed"]
        if time.monotonic() >= self._session_time:
            self._session_time = time.monotonic() + SESSION_SECONDS
            fleet.renew_sessions()
        if time.monotonic() >= self._signing_time:
            self._signing_time = time.monotonic() + SIGNATURE_RENEWAL_SECONDS
            self._reads = build_requests(fleet, "read", self._secrets)
        count = REQUESTS_PER_SECOND * self._loader.seconds
        requests = split(mixed_requests(fleet, self._reads, self._secrets, count, mixed.write_share))
        command = [executable(), "cluster", "verify", "--data-dir", str(fleet.nodes[self.verifications % NODES].data)]
        with subprocess.Popen(
            command, env=plain_environment(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as verification:
            self._send(requests, mixed.clients)
            try:
                output = verification.communicate(timeout=VERIFICATION_SECONDS_MAX)[0]
            except subprocess.TimeoutExpired:
                verification.kill()
                output = f"no result after {VERIFICATION_SECONDS_MAX} s"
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
        for result in results:
            # wrk has no latency for requests that are unanswered when the turn ends, so count the time since the last one was sent.
            seconds_since_last_request = self._loader.seconds - result["busy_microseconds"] / 1e6
            self.longest_wait = max(self.longest_wait, result["max"] / 1e6, seconds_since_last_request)


class Verdict(NamedTuple):
    what: str
    value: float
    limit: float


def growth_verdict(what: str, samples: Sequence[float], growth_max: float) -> Verdict:
    """Compares the median of the last fifth with that of the second. The first fifth is the warm-up."""
    fifth = max(1, len(samples) // 5)
    early = statistics.median(samples[fifth : 2 * fifth])
    return Verdict(f"{what}, from {early:.0f}", statistics.median(samples[-fifth:]), early + growth_max)


def measure_soak(table: Table, place: Path, *, secrets: int, seconds: int) -> None:
    """Fails if a figure misses its limit. Other work on the machine raises the nodes' idle processor time."""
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
        idle_before, control_before = idle_percent_with_control(
            [*pids.values()], idle_seconds, place / "control-before"
        )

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
        idle_after, control_after = idle_percent_with_control([*pids.values()], idle_seconds, place / "control-after")
    verdicts = [
        Verdict(f"failed requests, of {soak.requests:,}", soak.failed_requests, 0),
        Verdict("longest wait of a request, s", soak.longest_wait, WAIT_SECONDS_MAX),
        Verdict(f"failed verifications, of {soak.verifications:,}", soak.failed_verifications, 0),
        Verdict(f"secrets that the standby lacks, of {secrets:,}", secrets - progress["replicated"], 0),
    ]
    peak = max(soak.peak_memory / 2**20, *memory["standby"])
    verdicts.append(Verdict("peak memory of a node, apart from the page cache, MiB", peak, MEMORY_MIB))
    if seconds >= 2 * TURNS_MIN * TURN_SECONDS:
        verdicts.append(Verdict("mean duration of a turn, s", seconds / soak.verifications, seconds / TURNS_MIN))
    for name, before, after in zip(pids, idle_before, idle_after):
        if soak.verifications < TURNS_MIN:
            table.note(f"The soak had fewer than {TURNS_MIN} turns, which is too short to judge growth.")
            break
        verdicts += [
            growth_verdict(f"{name}: memory, MiB", memory[name], MEMORY_GROWTH_MIB_MAX),
            growth_verdict(f"{name}: descriptors", descriptors[name], DESCRIPTOR_GROWTH_MAX),
            Verdict(f"{name}: idle time, % of a core, from {before:.1f}", after, before * IDLE_RATIO_MAX),
        ]
    for what, value, limit in verdicts:
        table.add(f"soak: {what}", f"{round(value, 2):g}", goal=f"<= {round(limit, 2):g}", met=value <= limit)
    table.add(
        f"soak: control (three new nodes): idle time, % of a core, from {control_before:.1f}", f"{control_after:.2f}"
    )
    if any(value > limit for _, value, limit in verdicts):
        raise SystemExit("the soak has failed: see the rows that say 'missed'")
