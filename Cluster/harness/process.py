"""The process of a node, shared by tests, chaos runs and benchmarks."""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, ClassVar, TypeVar

from .system import HarnessError, NodeEnded, NotInTime, plain_environment, wait_for

T = TypeVar("T")

START_SECONDS = 60
# After SIGTERM, a node answers the requests in flight and hands over its leadership.
STOP_SECONDS = 60
LOG_TAIL_BYTES = 64 * 1024


def thread_states(pid: int) -> set[str]:
    """The letters of proc(5), such as R for running, S for sleeping and T for stopped."""
    states = set()
    for thread in Path(f"/proc/{pid}/task").glob("*/stat"):
        # A thread can end at any time.
        with contextlib.suppress(OSError):
            states.add(thread.read_text().rpartition(") ")[2][:1])
    return states


def pause_process(pid: int) -> None:
    """Returns once the process runs none of its code. A thread may still finish a system call that it is in."""
    os.kill(pid, signal.SIGSTOP)
    # On a busy machine, the other threads run on until the one that got the signal is scheduled.
    wait_for(lambda: not thread_states(pid) & {"R", "S"}, STOP_SECONDS, f"process {pid} to pause", every=0.002)


def pause_group(group: int) -> None:
    """Pauses every process of a process group."""
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(ProcessLookupError):
            if os.getpgid(int(entry.name)) == group:
                pause_process(int(entry.name))


class NodeProcess:
    """Starts, signals and ends `conclave serve`. Subclasses choose its arguments."""

    # On two cores a node has one event loop by default, which would hide races between loops. Benchmarks clear this.
    # Short holds keep a rotation from waiting a minute after a restart.
    test_settings: ClassVar[dict[str, str]] = {"CONCLAVE_EVENT_LOOPS": "2", "CONCLAVE_HOLD_RENEW_SECONDS": "3"}

    def __init__(self, data: Path, log: Path, peer_address: str) -> None:
        self.data = data
        self.log = log
        self.peer_address = peer_address
        self.process: subprocess.Popen[bytes] | None = None
        self.is_paused = False

    def __str__(self) -> str:
        return self.log.parent.name

    def spawn(self, command: Sequence[str], environment: dict[str, str], **popen_options: Any) -> None:
        """Starts the process without waiting for it to serve."""
        if self.is_running:
            raise HarnessError(f"{self} runs already")
        (self.data / "address").unlink(missing_ok=True)
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                command,
                env=plain_environment(**self.test_settings | environment),
                cwd=self.log.parent,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                **popen_options,
            )

    def wait_for_start(self, is_ready: Callable[[], T], seconds: float = START_SECONDS) -> T:
        """Returns the first true value of `is_ready`. Fails with the end of the log if the node exits or takes too
        long.
        """

        def check() -> T:
            if not self.is_running:
                raise NodeEnded(f"{self} ended as it started ({self.exit_status}):\n{self.log_tail()}")
            return is_ready()

        try:
            return wait_for(check, seconds, f"{self} to serve")
        except NotInTime as error:
            raise NotInTime(f"{error}; the end of its log:\n{self.log_tail()}") from None

    @property
    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    @property
    def pid(self) -> int:
        if self.process is None:
            raise HarnessError(f"{self} has not been started")
        return self.process.pid

    @property
    def exit_status(self) -> int | None:
        return None if self.process is None else self.process.poll()

    def terminate(self) -> None:
        """Sends SIGTERM without waiting."""
        self.resume()
        if self.process is not None:
            self.process.terminate()

    def stop(self) -> int:
        """Sends SIGTERM and returns the exit status. A node that does not end in time is killed, which is status -9."""
        if self.process is None:
            return 0
        self.terminate()
        try:
            return self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.kill()
            return -signal.SIGKILL

    def kill(self) -> None:
        self.is_paused = False
        if self.process is not None:
            self.process.kill()
            self.process.wait(STOP_SECONDS)

    def pause(self) -> None:
        """Returns once the node runs none of its code."""
        if self.is_running:
            self.is_paused = True
            pause_process(self.pid)

    def thread_states(self) -> set[str]:
        return thread_states(self.pid)

    def resume(self) -> None:
        if self.is_paused and self.is_running:
            os.kill(self.pid, signal.SIGCONT)
        self.is_paused = False

    def log_tail(self, lines: int = 20) -> str:
        if not self.log.exists():
            return ""
        with open(self.log, "rb") as log:
            log.seek(max(0, self.log.stat().st_size - LOG_TAIL_BYTES))
            return "\n".join(log.read().decode(errors="replace").splitlines()[-lines:])
