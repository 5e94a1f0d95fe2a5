"""Measures continuous backup to a directory: what it adds to the fleet's writes, and how fast it is restored."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

from support.node import executable, plain_environment
from support.snapshots import drill, schedule, wait_until_shipped
from support.waiting import wait_for

from .compare import OURS, add_beside, add_ratio, alternate, programs, using
from .fleet import Fleet
from .fleet_rows import Comparison, build_requests
from .fleet_turn import LoadRunner
from .load import children_seconds, cpu_seconds, send_all, wait_until_quiet, wrk_command, wrk_environment, wrk_result
from .rows import Workload
from .table import Table, say

SHIPPING_RATIO_MAX = 1.15
# The leader ships a segment every three seconds, and a turn's cost includes its last one.
SETTLE_SECONDS = 3.5
MEMORY_MIB = 300
SPEEDUP_GOAL = 10
# The time per change at the largest size, as a ratio to that at the smallest, which still counts as linear.
LINEARITY_RATIO_MAX = 1.5
# Writes are signed in advance, for this rate per second.
WRITE_RATE = 10_000


def start_fleet(name: str, place: Path, stack: ExitStack, secrets: int, *schedule_options: str) -> Fleet:
    """Returns a fleet that has saved its first snapshot to `place`/backups, and finished its first drill."""
    (place / "backups").mkdir(parents=True)
    fleet = Fleet(name, place / "nodes", stack, None, secrets, ["--snapshot-directory", str(place / "backups")])
    schedule(fleet.nodes[0], "--every", "1d", *schedule_options)
    wait_for(lambda: schedule(fleet.nodes[0]).get("proved_at"), 600, "the first drill", every=1)
    time.sleep(SETTLE_SECONDS)
    wait_until_quiet(fleet.pids)
    return fleet


def measure_shipping(table: Table, place: Path, *, secrets: int, rounds: int, seconds: int) -> None:
    with ExitStack() as stack:
        fleets = [
            start_fleet(OURS, place / "with", stack, secrets),
            start_fleet("without", place / "without", stack, secrets, "--no-continuous"),
        ]
        row = Workload("shipping", "the fleet writes, with shipping", write_share=1)
        loader = LoadRunner(place, seconds, SETTLE_SECONDS)
        comparison = Comparison(row, fleets, [range(secrets)] * 2, loader, rounds)
        wait_until_shipped(fleets[0].nodes[0])
    if len(list((place / "with/backups").glob("*.snapshot"))) > 1:
        raise SystemExit("shipping did not keep up with the writes, so the cluster saved another snapshot")
    what = f"{row.description}: processor time, µs; peer without"
    add_ratio(table, what, comparison.costs(), comparison.costs("without"), SHIPPING_RATIO_MAX)


def measure_restore(table: Table, place: Path, *, sizes: list[int], secrets: int, seconds: int) -> None:
    """Restores the first snapshot with more and more changes, while the cluster is idle."""
    with ExitStack() as stack:
        fleet = start_fleet(OURS, place, stack, secrets)
        (snapshot,) = (place / "backups").glob("*.snapshot")
        base_seconds, base_index, _, _ = restore(fleet, snapshot, place / "restored")
        table.add(f"restore of {secrets:,} secrets without changes, s", f"{base_seconds:.2f}")
        written = 0
        write_seconds = 0.0
        costs = []
        for size in sorted(sizes):
            say(f"the fleet writes {size:,} changes")
            while written < size:
                # wrk needs a few requests for each connection.
                count = min(max(size - written, 200), seconds * WRITE_RATE)
                result = write(fleet, [(written + it) % secrets for it in range(count)], place, seconds)
                written += result["count"]
                write_seconds += result["busy_microseconds"] / 1e6
            wait_until_shipped(fleet.nodes[0])
            wait_until_quiet(fleet.pids)
            elapsed, index, anonymous, resident = restore(fleet, snapshot, place / "restored")
            assert index - base_index >= written, "the restore has left out changes"
            speedup = write_seconds / elapsed
            figures = (f"{elapsed:.2f}", f"{write_seconds:.2f}", f"{speedup:.1f} times as fast", f"goal {SPEEDUP_GOAL}")
            table.add(f"restore with {written:,} changes, s; peer writing them", *figures, speedup >= SPEEDUP_GOAL)
            table.add("… anonymous memory, MiB", f"{anonymous:.0f}", goal=f"< {MEMORY_MIB}", met=anonymous < MEMORY_MIB)
            table.add("… resident memory with mapped pages, MiB", f"{resident:.0f}")
            costs.append((elapsed - base_seconds) / written * 1e6)
    if len(costs) > 1:
        ratio = costs[-1] / costs[0]
        figures = (f"{costs[-1]:.1f}", f"{costs[0]:.1f}", f"{ratio:.2f}", f"<= {LINEARITY_RATIO_MAX}")
        what = "time to replay one change at the largest size, us; peer at the smallest"
        table.add(what, *figures, 0 < ratio <= LINEARITY_RATIO_MAX)


def measure_drill(table: Table, place: Path, *, sizes: list[int], rounds: int, beside: Path | None) -> None:
    """Each executable drills and restores its own backup, in which half of the secrets change after the snapshot."""
    secrets = max(sizes)

    def processor_seconds(backup: tuple[Fleet, Path]) -> tuple[float, float]:
        fleet, snapshot = backup
        with using(fleet.conclave.cluster.program.path):
            wait_until_quiet(fleet.pids)
            before = children_seconds() + cpu_seconds(fleet.pids)
            done = drill(fleet.nodes[0])
            assert done.returncode == 0, done.stderr
            drilled = children_seconds() + cpu_seconds(fleet.pids) - before
            before = children_seconds()
            restore(fleet, snapshot, place / "restored")
            return drilled, children_seconds() - before

    with ExitStack() as stack:
        backups = []
        for number, (name, program) in enumerate(programs(beside).items()):
            with using(program):
                fleet = start_fleet(name, place / f"fleet-{number}", stack, secrets)
                (snapshot,) = (place / f"fleet-{number}/backups").glob("*.snapshot")
                writes = build_requests(fleet, "write", range(0, secrets, 2))
                send_all(fleet.doors[0].connect, writes, connections=32, depth=8)
                wait_until_shipped(fleet.nodes[0])
            backups.append((fleet, snapshot))
        results = alternate(backups, processor_seconds, rounds)
    for index, what in enumerate(["the daily drill", "a restore"]):
        figures = [[turn[index] for turn in own] for own in results]
        add_beside(table, f"{what} of {secrets:,} secrets: processor time, s", figures)


def write(fleet: Fleet, secrets: list[int], place: Path, seconds: int) -> dict[str, int]:
    """Writes to the secrets through the leader, until all are written or the time is up. Returns wrk's result."""
    url = f"https://{fleet.hosts[fleet.leader()]}"
    requests = build_requests(fleet, "write", secrets)
    command = wrk_command(url, requests, place / "requests", again=False, seconds=seconds, threads=1)
    done = subprocess.run(command, capture_output=True, text=True, env=wrk_environment())
    result: dict[str, int] = wrk_result(url, done.stdout + done.stderr)
    return result


def restore(fleet: Fleet, snapshot: Path, target: Path) -> tuple[float, int, float, float]:
    """Returns the seconds, the log index reached, and the peak anonymous and resident memory in MiB."""
    options = ["--at=latest", f"--seal-key-file={fleet.nodes[0].data}/seal.key", f"--data-dir={target}"]
    command = [executable(), "operator", "snapshot", "restore", snapshot, *options, "--format=json"]
    peaks = {"RssAnon": 0.0, "VmHWM": 0.0}
    began = time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=plain_environment()) as process:
        # The kernel keeps no peak of anonymous memory, so it is sampled.
        while process.poll() is None:
            status = Path(f"/proc/{process.pid}/status").read_text()
            for name, kibibytes in re.findall(r"(RssAnon|VmHWM):\s+(\d+)", status):
                peaks[name] = max(peaks[name], int(kibibytes) / 1024)
            time.sleep(0.005)
        elapsed = time.monotonic() - began
        output = process.communicate()[0]
    if process.returncode != 0:
        raise SystemExit("the restore has failed")
    shutil.rmtree(target)
    return elapsed, json.loads(output)["index"], peaks["RssAnon"], peaks["VmHWM"]
