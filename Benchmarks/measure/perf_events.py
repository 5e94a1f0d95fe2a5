"""Counts system calls and calls of LMDB's functions with perf_event_open(2). Needs root, but no hardware counters."""

from __future__ import annotations

import ctypes
import os
import platform
import re
import struct
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path

SYS_PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241}
# `struct perf_event_attr`: type, size, config, flags, config1 and config2.
ATTRIBUTES = struct.Struct("=IIQ24xQ8xQQ")
INHERIT = 1 << 1
EVENT_SOURCES = Path("/sys/bus/event_source/devices")
# How much of a function's machine code identifies it.
SIGNATURE_BYTES = 256


class EventCounter:
    """The sum of several perf events, which are closed with `stack`."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._descriptors: list[int] = []

    def add(
        self, source: str, configs: tuple[int, int, int], *, thread: int = -1, cpu: int = -1, flags: int = 0
    ) -> None:
        kind = int((EVENT_SOURCES / source / "type").read_text())
        attributes = ATTRIBUTES.pack(kind, ATTRIBUTES.size, configs[0], flags, *configs[1:])
        descriptor = ctypes.CDLL(None, use_errno=True).syscall(
            SYS_PERF_EVENT_OPEN[platform.machine()], attributes, *map(ctypes.c_long, (thread, cpu, -1, 0))
        )
        if descriptor < 0:
            raise OSError(ctypes.get_errno(), f"cannot open a {source} event: {os.strerror(ctypes.get_errno())}")
        self._stack.callback(os.close, descriptor)
        self._descriptors.append(descriptor)

    def read(self) -> int:
        return sum(struct.unpack("Q", os.read(descriptor, 8))[0] for descriptor in self._descriptors)


def require_perf_events() -> None:
    if os.geteuid() != 0 or not (EVENT_SOURCES / "uprobe").exists():
        raise SystemExit("counting system calls and LMDB calls needs root, and a kernel with uprobes.")


def count_system_calls(pids: Sequence[int], stack: ExitStack, name: str | None = None) -> EventCounter:
    """Counts the system call `name`, or all of them. Includes threads that start later."""
    event = f"syscalls/sys_enter_{name}" if name else "raw_syscalls/sys_enter"
    # tracefs may not be mounted. A mount in a private namespace leaves the machine unchanged.
    script = f"mount -t tracefs none /mnt && cat /mnt/events/{event}/id"
    tracepoint = int(subprocess.check_output(["unshare", "--mount", "sh", "-c", script]))
    counter = EventCounter(stack)
    for pid in pids:
        for thread in os.listdir(f"/proc/{pid}/task"):
            with suppress(ProcessLookupError):
                counter.add("tracepoint", (tracepoint, 0, 0), thread=int(thread), flags=INHERIT)
    return counter


def count_lmdb_calls(executable: Path, functions: Sequence[str], stack: ExitStack) -> EventCounter:
    """Counts in all processes that run this file."""
    counter = EventCounter(stack)
    path = ctypes.create_string_buffer(bytes(executable))
    code = executable.read_bytes()
    for function in functions:
        offsets = [match.start() for match in lmdb_signature(function).finditer(code)]
        if len(offsets) != 1:
            raise SystemExit(
                f"{function} occurs {len(offsets)} times in {executable}: link it with this machine's liblmdb.a."
            )
        for cpu in os.sched_getaffinity(0):
            counter.add("uprobe", (0, ctypes.addressof(path), offsets[0]), cpu=cpu)
    return counter


def lmdb_signature(function: str) -> re.Pattern[bytes]:
    """Returns a pattern for the function's first bytes in liblmdb.a, with wildcards where the linker relocates.

    A release links LMDB statically and has no symbols, so neither LD_PRELOAD nor a name can find the function.
    """
    archive = subprocess.check_output(["cc", "-print-file-name=liblmdb.a"], text=True).strip()
    listing = subprocess.check_output(["objdump", "--reloc", f"--disassemble={function}", archive], text=True)
    pattern: dict[int, bytes] = {}
    for address, words in re.findall(r"^ +([0-9a-f]+):\t([0-9a-f ]+)", listing, re.MULTILINE):
        # objdump prints bytes for amd64, and little-endian words for arm64.
        code = b"".join(bytes.fromhex(word)[::-1] for word in words.split())
        pattern.update(enumerate((re.escape(bytes([byte])) for byte in code), int(address, 16)))
    if not pattern:
        raise SystemExit(f"{archive} has no function {function}.")
    relocated = {int(address, 16) + it for address in re.findall(r"([0-9a-f]+): R_", listing) for it in range(4)}
    parts = [b"." if address in relocated else byte for address, byte in pattern.items()]
    return re.compile(b"".join(parts[:SIGNATURE_BYTES]), re.DOTALL)
