"""Builds the libraries for LD_PRELOAD, and runs an executable with node_counters.c."""

from __future__ import annotations

import ctypes
import mmap
import shlex
import shutil
import subprocess
from pathlib import Path

from support.node import REPOSITORY


def build_library(name: str, place: Path) -> Path:
    library, source = place / f"{name}.so", REPOSITORY / "Benchmarks" / f"{name}.c"
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"], check=True)
    return library


class Destination(ctypes.Structure):
    """`struct destination` of node_counters.c."""

    _fields_ = [("name", ctypes.c_char * 56), ("bytes", ctypes.c_uint64)]


class SharedCounters(ctypes.Structure):
    """`struct counters` of node_counters.c. `own_system_calls` are those that the library adds."""

    _fields_ = [
        *((name, ctypes.c_uint64) for name in ("allocations", "syncs", "bytes_written", "own_system_calls")),
        *((name, ctypes.c_uint64) for name in ("sync_nanoseconds_min", "counts_destinations", "is_locked")),
        ("destinations", Destination * 128),
    ]


class CountedProgram:
    """Every process that `launcher` starts adds to `counters`."""

    def __init__(self, executable: Path, place: Path) -> None:
        place.mkdir()
        # A private copy, since a uprobe counts in all processes that run the file.
        self.executable = Path(shutil.copy(executable, place / "conclave"))
        with open(place / "counters", "w+b") as file:
            file.truncate(ctypes.sizeof(SharedCounters))
            self.counters = SharedCounters.from_buffer(mmap.mmap(file.fileno(), 0))
        variables = [f"LD_PRELOAD={build_library('node_counters', place)}", f"NODE_COUNTERS_FILE={file.name}"]
        self.launcher = place / "launcher"
        self.launcher.write_text(f'#!/bin/sh\nexec env {shlex.join([*variables, str(self.executable)])} "$@"\n')
        self.launcher.chmod(0o700)
