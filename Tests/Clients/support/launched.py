"""Helpers for programs started by `conclave run`."""

from __future__ import annotations

import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.node import MARKER, START_SECONDS, STOP_SECONDS, executable
from support.waiting import wait_for

# The end of a shell script that keeps running until it gets a signal, and runs its traps immediately.
IDLE = "while :; do sleep 1000 & wait $!; done"


def _stat_fields(pid: int) -> list[str]:
    try:
        return Path(f"/proc/{pid}/stat").read_text(errors="replace").rpartition(")")[2].split()
    except (FileNotFoundError, ProcessLookupError):
        return ["", "0"]


def state(pid: int) -> str:
    """Returns the process state as in `ps` (T is stopped, Z is a zombie), or "" if there is no such process."""
    return _stat_fields(pid)[0]


def children(pid: int) -> list[int]:
    return [int(name) for name in os.listdir("/proc") if name.isdigit() and int(_stat_fields(int(name))[1]) == pid]


@dataclass
class LaunchedScript:
    process: subprocess.Popen
    directory: Path

    @property
    def lines(self) -> list[str]:
        """The complete lines that the program has printed."""
        return (self.directory / "output").read_text().split("\n")[:-1]

    @property
    def log(self) -> str:
        return (self.directory / "log").read_text()

    def wait_for(self, line: str, count: int = 1) -> None:
        wait_for(
            lambda: self.process.poll() is not None or self.lines.count(line) >= count,
            START_SECONDS,
            f"the program to print '{line}'",
        )
        assert self.lines.count(line) >= count, self.log

    def wait_for_log(self, words: str) -> None:
        wait_for(lambda: self.process.poll() is not None or words in self.log, START_SECONDS, f"'{words}' in the log")
        assert words in self.log

    def status(self) -> int:
        return self.process.wait(STOP_SECONDS)


@contextmanager
def run_script(
    node: Any, directory: Path, *options: object, script: str, through: Sequence[str] = ()
) -> Iterator[LaunchedScript]:
    """Runs a shell script under `conclave run`, in its own process group, which is killed on exit.

    `through` is a wrapper command that starts `conclave`.
    """
    with open(directory / "output", "wb") as output, open(directory / "log", "wb") as log:
        process = subprocess.Popen(
            [*through, executable(), "run", *map(str, options), "--", "sh", "-c", script],
            env=node.client_environment(),
            cwd=directory,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=log,
            preexec_fn=os.setpgrp,
        )
    started = LaunchedScript(process, directory)
    try:
        yield started
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait(STOP_SECONDS)
    has_value = MARKER in started.log
    assert not has_value, "a value is in the log"
