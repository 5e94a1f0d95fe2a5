"""Servers that take short turns under load. While one has the machine, the others and their loads are stopped.

The speed of a shared machine changes by a quarter from second to second, and only many short turns give each server the same share of that. A
stopped server does no work in another's turn, though the kernel may finish a write of its. What it does by the clock, it does in its own turns,
and so more often for each request.
"""
from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from .load import cpu_seconds, wrk_command, wrk_environment, wrk_result

# Well below the time after which followers miss their leader.
TURN_SECONDS = 0.2
# Not counted: connections are made, the first read of each secret is a long one, and a new trail fills its reserve.
WARM_TURNS = 8


@dataclass
class Contender:
    url: str
    pids: Sequence[int]
    requests: Sequence[bytes]


@dataclass
class Work:
    """Of all counted turns."""

    count: int = 0
    seconds: float = 0
    processor_seconds: float = 0

    @property
    def rate(self) -> float:
        return self.count / self.seconds

    @property
    def microseconds(self) -> float:
        return self.processor_seconds / self.count * 1e6


def tell(pids: Sequence[int], number: signal.Signals) -> None:
    for pid in pids:
        os.kill(pid, number)


def sent_count(pid: int) -> int:
    """wrk sends a request with one call of write, and `syscw` counts those (Linux, proc.rst, 3.3)."""
    return int(dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())["syscw"])


@contextmanager
def stopped_load(contender: Contender, file: Path, again: bool, threads: int) -> Iterator[int]:
    """The process id of a wrk that is stopped. At the end every answer must have been a good one."""
    command = wrk_command(contender.url, contender.requests, file, again=again, seconds=3_600, threads=threads)
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=wrk_environment()) as load:
        try:
            # It reads its file first.
            while load.poll() is None and sent_count(load.pid) < 100:
                time.sleep(0.01)
            load.send_signal(signal.SIGSTOP)
            yield load.pid
        finally:
            load.send_signal(signal.SIGCONT)
            # wrk goes on sleeping unless its main thread gets the signal.
            while load.poll() is None:
                load.send_signal(signal.SIGINT)
                time.sleep(0.05)
            output = load.communicate()[0]
            file.unlink()
    if wrk_result(contender.url, output)["count"] > 0.99 * len(contender.requests) and not again:
        raise SystemExit(f"{contender.url} has used up its {len(contender.requests):,} requests: prepare more for this machine")


def take_turns(contenders: Sequence[Contender], place: Path, *, again: bool, seconds: float, threads: int) -> list[Work]:
    """Each has so many seconds in all, after its warm turns."""
    works = [Work() for _ in contenders]
    with ExitStack() as stack:
        loads = [stack.enter_context(stopped_load(each, place / f"requests-{number}", again, threads)) for number, each in enumerate(contenders)]
        for contender in contenders:
            stack.callback(tell, contender.pids, signal.SIGCONT)
            tell(contender.pids, signal.SIGSTOP)
        for turn in range(-WARM_TURNS, round(seconds / TURN_SECONDS)):
            for contender, load, work in zip(contenders, loads, works):
                count, used, began = sent_count(load), cpu_seconds(contender.pids), time.monotonic()
                tell([*contender.pids, load], signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                tell([load, *contender.pids], signal.SIGSTOP)
                if turn >= 0:
                    work.seconds += time.monotonic() - began
                    work.count += sent_count(load) - count
                    work.processor_seconds += cpu_seconds(contender.pids) - used
    return works
