"""Helpers for programs started by `conclave run`."""

from __future__ import annotations

import json
import os
import signal
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from support.node import MARKER, START_SECONDS, STOP_SECONDS, Node, executable, new_name
from support.waiting import wait_for

# The end of a shell script that keeps running until it gets a signal, and runs its traps immediately.
IDLE = "while :; do sleep 1000 & wait $!; done"
# A shell command for a server in a process of its own, which takes a moment to stop.
SERVER = """sh -c 'trap "echo stopping; sleep 0.1 && echo stopped; exit" TERM; trap "echo reloading" HUP
    sleep 1000 & echo serving; while :; do wait; done'"""


def run(node: Node, *words: Any, how: dict | None = None, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [executable(), "run", *words],
        env={**node.client_environment(), **environment},
        capture_output=True,
        timeout=60,
        **(how or {"input": b""}),
    )


def program_variables(node: Node, *options: Any, **environment: str) -> tuple[dict, str]:
    """Returns the environment variables that the program gets, except the digests for nested runs, and Conclave's warnings."""
    done = run(node, *options, "--", "env", "-0", **environment)
    assert done.returncode == 0 and MARKER.encode() not in done.stderr, done.stderr
    entries = [entry.split("=", 1) for entry in done.stdout.decode().split("\0")[:-1]]
    assert len(dict(entries)) == len(entries), "a variable is there twice"
    return {name: text for name, text in entries if name != "CONCLAVE_RUN_SECRETS"}, done.stderr.decode()


def startup_error(node: Node, *options: Any, how: dict | None = None, **environment: str) -> str:
    done = run(node, *options, "--", "echo", "started", how=how, **environment)
    assert (done.returncode, done.stdout, done.stderr.count(b"\n")) == (
        125,
        b"",
        1,
    ) and MARKER.encode() not in done.stderr, done.stderr
    return str(done.stderr.decode())


def store(sm: Any, value: Any, name: str = "") -> str:
    content = (
        {"SecretBinary": value}
        if isinstance(value, bytes)
        else {"SecretString": value if isinstance(value, str) else json.dumps(value)}
    )
    return str(sm.create_secret(Name=name or new_name(), **content)["Name"])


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
