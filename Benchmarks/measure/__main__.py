"""One run: `python -m measure`, started by ./Benchmarks/run."""
from __future__ import annotations

import argparse
import os
import signal
import sys
import tempfile
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import List, Tuple

from support.node import REPOSITORY, executable

from . import (
    access, audit, backup, copies, failover, fleet_rows, growth, idle, instructions, joining, kms, parameters, regions, rekeying, releases, single, sizes,
    standby, verification, versions,
)
from .clusters import Conclave
from .fleet import SECRETS
from .table import Table
from .watch import WATCHERS, measure_watch

# The rows that share one cluster without an audit trail.
EVENTS = ("handover", "kill", "versions", "growth", "idle", "join")


def arguments() -> argparse.Namespace:
    """`./Benchmarks/run --help` says what they mean."""
    names = [*(row.name for row in fleet_rows.ROWS), "million", "verify", "shipping", "restore", *EVENTS, "rekey", *SINGLE_ROWS]
    parser = argparse.ArgumentParser(prog="./Benchmarks/run")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--fleet", action="store_true")
    parser.add_argument("--beside", metavar="EXECUTABLE")
    parser.add_argument("--no-peers", action="store_true")
    parser.add_argument("--single", action="store_true")
    parser.add_argument("--cluster", action="store_true")
    parser.add_argument("--previous", action="store_true")
    parser.add_argument("--instructions", metavar="EXECUTABLE")
    parser.add_argument("--regions", action="store_true")
    parser.add_argument("--standby", action="store_true")
    parser.add_argument("--audit", action="store_true")
    parser.add_argument("--copies", action="store_true")
    parser.add_argument("--console", action="store_true")
    parser.add_argument("--watch", action="store_true")
    parser.add_argument("--only", metavar="ROW,ROW", type=lambda text: text.split(","))
    parser.add_argument("--rounds", type=int)
    parser.add_argument("--seconds", type=int)
    parser.add_argument("--sizes", metavar="N,N", type=lambda text: [int(size) for size in text.split(",")])
    parser.add_argument("--event-loops", type=int, default=max(1, (os.cpu_count() or 2) // 2))
    options = parser.parse_args()
    for other in (options.instructions, options.beside):
        if other is not None and not (os.path.isfile(other) and os.access(other, os.X_OK)):
            parser.error(f"'{other}' is no executable")
    if (options.fleet or options.beside) and not options.only:
        options.only = [row.name for row in fleet_rows.ROWS]
    for name in options.only or []:
        if name not in names:
            parser.error(f"there is no row '{name}': choose from {', '.join(names)}")
    return options


def machine() -> str:
    model = next((line.split(":")[1].strip() for line in Path("/proc/cpuinfo").read_text().splitlines() if line.startswith("model name")), "unknown")
    return f"{os.cpu_count()} cores, {model}"


def processor_ticks() -> Tuple[int, int]:
    """Of all processors: those that the host gave to others while we wanted them, and all."""
    ticks = [int(field) for field in Path("/proc/stat").read_text().split("\n")[0].split()[1:9]]
    return ticks[7], sum(ticks)


def measure_single(table: Table, place: Path, options: argparse.Namespace) -> None:
    loops = options.event_loops
    single.measure_reads(table, place, loops, options.quick)
    single.measure_writes(table, place, loops, options.quick)
    sizes.measure_sizes(table, place, loops, sizes_of(options))
    if not options.quick:
        single.measure_refusals(table, place, loops)
        for measure in SINGLE_ROWS.values():
            measure(table, place, options)


def measure_access(table: Table, place: Path, options: argparse.Namespace) -> None:
    access.measure_access(table, place, options.event_loops, options.rounds or 10, options.seconds or 2)


def measure_keys(table: Table, place: Path, options: argparse.Namespace) -> None:
    kms.measure_keys(table, place, options.event_loops, options.rounds or 10, options.seconds or 2)


def measure_parameters(table: Table, place: Path, options: argparse.Namespace) -> None:
    parameters.measure_parameters(table, place, options.event_loops, options.rounds or 6, options.seconds or 1)


SINGLE_ROWS = {"access": measure_access, "kms": measure_keys, "parameters": measure_parameters}


def measure_cluster(table: Table, place: Path, options: argparse.Namespace) -> None:
    """With `--only`, no other process than the row needs."""
    def wanted(name: str) -> bool:
        return not options.only or name in options.only

    secrets, rounds, seconds = (2_000, 1, 1) if options.quick else (SECRETS, 5, 2)
    rounds, seconds = options.rounds or rounds, options.seconds or seconds
    if rows := [replace(row, peers=()) if options.no_peers else row for row in fleet_rows.ROWS if wanted(row.name)]:
        other = Path(options.beside).resolve() if options.beside else None
        fleet_rows.measure_fleet(table, place / "fleet", rows, other, secrets=secrets, rounds=rounds, seconds=seconds)
    if "million" in (options.only or []):
        counts = options.sizes or [1_000, 1_000_000]
        fleet_rows.measure_many(table, place / "many", counts[0], counts[-1], rounds=rounds, seconds=seconds)
    if "verify" in (options.only or []):
        verification.measure_verification(table, place, options.sizes or [100_000, 1_000_000])
    if "shipping" in (options.only or []):
        backup.measure_shipping(table, place / "shipping", secrets=secrets, rounds=rounds, seconds=seconds)
    if "restore" in (options.only or []):
        backup.measure_restore(table, place / "restore", options.sizes or [100_000, 1_000_000], secrets=secrets, seconds=seconds)
    if wanted("rekey") and not options.quick:
        rekeying.measure_rekeying(table, place, sizes_of(options)[-1], options.event_loops)
    if not any(map(wanted, EVENTS)):
        return
    kills, handovers, alone_seconds = (3, 3, 2) if options.quick else (20, 20, 8)
    with ExitStack() as stack:
        conclave = Conclave(place / "conclave", stack)
        if wanted("handover"):
            failover.measure_handovers(table, conclave, options.rounds or handovers)
        if wanted("kill"):
            failover.measure_kills(table, conclave, options.rounds or kills)
        if wanted("versions") and not options.quick:
            versions.measure_versions(table, conclave, place, rounds=options.rounds or 10, threads=options.event_loops)
        if wanted("growth"):
            growth.measure_growth(
                table, conclave, place, sizes_of(options), seconds=options.seconds or alone_seconds, threads=options.event_loops)
        if wanted("idle") and not options.quick:
            idle.measure_idle(table, conclave, place, threads=options.event_loops)
        if wanted("join") and not options.quick:
            joining.measure_join(table, conclave)


def sizes_of(options: argparse.Namespace) -> List[int]:
    return options.sizes or ([1_000, 10_000] if options.quick else [1_000, 10_000, 100_000])


def main() -> None:
    options = arguments()
    # So that what was started ends with us.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    began, ticks_before = time.monotonic(), processor_ticks()
    table = Table()
    notes: List[str] = [machine()]
    # In the tree, not in a /tmp that may be memory: what is synced shall go to a disk.
    state = REPOSITORY / ".conclave"
    state.mkdir(mode=0o700, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="benchmark-", dir=state) as folder:
        place = Path(folder)
        if options.instructions:
            instructions.measure_instructions(table, place, [executable(), options.instructions], options.instructions)
            print(f"\n{table.markdown()}")
            return
        if options.copies:
            copies.measure_copy_time(table, place, options.rounds or 7, options.seconds or 3)
            if not options.quick:
                copies.measure_copies(table, place, 30_000)
            print(f"\n{table.markdown()}")
            return
        if options.watch:
            watchers = options.sizes[-1] if options.sizes else WATCHERS
            measure_watch(table, place, watchers, rounds=options.rounds or 10, seconds=options.seconds or (5 if options.quick else 30))
            print(f"\n{machine()}; three nodes; {time.monotonic() - began:.0f} s in all.\n\n{table.markdown()}")
            return
        if options.previous:
            releases.measure_releases(table, place, options.event_loops, options.rounds or 10, options.seconds or 3)
        elif options.audit:
            for nodes in (1, 3):
                audit.measure_costs(table, place, nodes, options.event_loops, options.rounds or 10, options.seconds or 3)
            audit.measure_search(table, place, options.event_loops, 200_000 if options.quick else 10_000_000)
        elif options.console:
            # No other measurement needs a browser.
            from .console import measure_console

            measure_console(table, place, sizes_of(options)[-1])
        elif options.regions:
            changes = 1_000 if options.quick else 10_000
            regions.measure_regions(table, place, rounds=options.rounds or 10, seconds=options.seconds or 15, changes=changes)
        elif options.standby:
            counts = options.sizes or ([1_000, 10_000] if options.quick else [10_000, 100_000])
            standby.measure_standby(table, place, sizes=counts, rounds=options.rounds or 10, seconds=options.seconds or 15)
        elif options.only:
            for name in SINGLE_ROWS.keys() & options.only:
                SINGLE_ROWS[name](table, place, options)
        elif not options.cluster:
            measure_single(table, place, options)
            notes.append(f"one node: {options.event_loops} event loop(s), as many nginx workers")
        if not (options.single or options.previous or options.regions or options.standby or options.audit or options.console):
            measure_cluster(table, place, options)
            notes.append("the audit trail is on for the fleet, and off for the other rows")
    stolen, ticks = (after - before for after, before in zip(processor_ticks(), ticks_before))
    if stolen * 100 > ticks:
        notes.append(f"the host took away {100 * stolen / ticks:.0f} % of the processors' time meanwhile")
    print(
        f"\n{'; '.join(notes)}; TLS 1.3, every request's signature verified in full; "
        f"reads replay signed requests; rounds interleaved, medians; {time.monotonic() - began:.0f} s in all.\n"
    )
    print(table.markdown())


if __name__ == "__main__":
    main()
