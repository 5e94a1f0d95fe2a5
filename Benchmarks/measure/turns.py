"""Loads several servers in short alternating turns. While one runs, the others and their load generators are stopped.

The speed of a shared machine varies by 25% from second to second, and only many short turns expose each server to the
same variation. A stopped server does no work during another's turn, though the kernel may finish one of its writes. Its
timer-driven work runs in its own turns, and therefore more often per request.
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

# Well below the election timeout, so that followers keep their leader.
TURN_SECONDS = 0.2
# Warm-up turns are not counted: connections are opened, each secret's first read is slow, and a new audit trail fills
# its reserve.
WARM_TURNS = 8


@dataclass
class Contender:
    url: str
    pids: Sequence[int]
    requests: Sequence[bytes]


@dataclass
class Totals:
    """Totals over all turns after the warm-up."""

    count: int = 0
    seconds: float = 0
    processor_seconds: float = 0

    @property
    def rate(self) -> float:
        return self.count / self.seconds

    @property
    def microseconds(self) -> float:
        return self.processor_seconds / self.count * 1e6


def signal_all(pids: Sequence[int], number: signal.Signals) -> None:
    for pid in pids:
        os.kill(pid, number)


def sent_count(pid: int) -> int:
    """Counts wrk's requests: it sends each with one write call, and `syscw` counts those (Linux, proc.rst, 3.3)."""
    return int(dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text().splitlines())["syscw"])


@contextmanager
def stopped_load(contender: Contender, file: Path, again: bool, threads: int) -> Iterator[int]:
    """Yields the process ID of a wrk that is paused with SIGSTOP. On exit, checks that every response was a success."""
    command = wrk_command(contender.url, contender.requests, file, again=again, seconds=3_600, threads=threads)
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=wrk_environment()
    ) as load:
        try:
            # Wait until wrk has read its request file and started sending.
            while load.poll() is None and sent_count(load.pid) < 100:
                time.sleep(0.01)
            load.send_signal(signal.SIGSTOP)
            yield load.pid
        finally:
            load.send_signal(signal.SIGCONT)
            # Repeat the signal: wrk keeps sleeping unless its main thread receives it.
            while load.poll() is None:
                load.send_signal(signal.SIGINT)
                time.sleep(0.05)
            output = load.communicate()[0]
            file.unlink()
    if wrk_result(contender.url, output)["count"] > 0.99 * len(contender.requests) and not again:
        raise SystemExit(
            f"{contender.url} has used up its {len(contender.requests):,} requests: prepare more for this machine"
        )


def take_turns(
    contenders: Sequence[Contender], place: Path, *, again: bool, seconds: float, threads: int
) -> list[Totals]:
    """Runs each contender for a total of `seconds` after its warm-up turns."""
    works = [Totals() for _ in contenders]
    with ExitStack() as stack:
        loads = [
            stack.enter_context(stopped_load(each, place / f"requests-{number}", again, threads))
            for number, each in enumerate(contenders)
        ]
        for contender in contenders:
            stack.callback(signal_all, contender.pids, signal.SIGCONT)
            signal_all(contender.pids, signal.SIGSTOP)
        for turn in range(-WARM_TURNS, round(seconds / TURN_SECONDS)):
            for contender, load, work in zip(contenders, loads, works):
                count = sent_count(load)
                used = cpu_seconds(contender.pids)
                began = time.monotonic()
                signal_all([*contender.pids, load], signal.SIGCONT)
                time.sleep(TURN_SECONDS)
                signal_all([load, *contender.pids], signal.SIGSTOP)
                if turn >= 0:
                    work.seconds += time.monotonic() - began
                    work.count += sent_count(load) - count
                    work.processor_seconds += cpu_seconds(contender.pids) - used
    return works
