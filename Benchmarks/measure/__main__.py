"""Runs the chosen rows and prints their tables. Started by ./Benchmarks/run."""

from __future__ import annotations

import itertools
import os
import pkgutil
import signal
import sys
import tempfile
import time
from pathlib import Path

from harness.process import NodeProcess
from harness.program import REPOSITORY, unpacked

from .options import parse
from .rows import Workload
from .table import Table


def machine() -> str:
    lines = Path("/proc/cpuinfo").read_text().splitlines()
    model = next((line.split(":")[1].strip() for line in lines if line.startswith("model name")), "unknown")
    return f"{os.cpu_count()} cores, {model}"


def processor_ticks() -> tuple[int, int]:
    """Returns the ticks that the hypervisor stole, and all ticks."""
    ticks = [int(field) for field in Path("/proc/stat").read_text().split("\n")[0].split()[1:9]]
    return ticks[7], sum(ticks)


def run_rows(table: Table) -> None:
    chosen = parse()
    NodeProcess.test_settings.clear()
    # /tmp may be in memory, and syncs must reach a disk.
    state = REPOSITORY / ".conclave"
    state.mkdir(mode=0o700, exist_ok=True)
    for _, group in itertools.groupby(chosen, key=lambda pair: isinstance(pair[0], Workload) or pair[0].name):
        rows, (arguments, *_) = zip(*group)
        if isinstance(rows[0], Workload):
            arguments["workloads"] = rows
        with tempfile.TemporaryDirectory(prefix="benchmark-", dir=state) as folder:
            for name in ("beside", "instructions"):
                if arguments.get(name):
                    arguments[name] = unpacked(Path(arguments[name]), Path(folder))
            pkgutil.resolve_name(f"measure.{rows[0].function}")(table, Path(folder), **arguments)


def main() -> None:
    # Exit by an exception, so that the started processes are stopped.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    began, ticks_before = time.monotonic(), processor_ticks()
    table = Table()
    try:
        run_rows(table)
    finally:
        # A row that fails does not discard the results of earlier rows.
        if table.rows or table.sections:
            stolen, ticks = (after - before for after, before in zip(processor_ticks(), ticks_before))
            if stolen * 100 > ticks:
                table.note(f"The hypervisor took {100 * stolen / ticks:.0f} % of the processors' time.")
            print(f"\n{machine()}; {time.monotonic() - began:.0f} s in all.\n\n{table.markdown()}")


if __name__ == "__main__":
    main()
