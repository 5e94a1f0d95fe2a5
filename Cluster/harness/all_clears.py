"""Judges `/health`: a node that has answered 200 for ten seconds without a new fault must serve an application."""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

TRUSTED_AFTER_SECONDS = 10
POLL_SECONDS = 1


@dataclass(frozen=True)
class FalseAllClear:
    node: str
    healthy_seconds: float
    error: str

    def __str__(self) -> str:
        return f"{self.node} had answered 200 for {self.healthy_seconds:.0f} s, and a read failed: {self.error}"


class HealthJudge:
    """Watches each node in a thread of its own, so that one that hangs does not delay the others."""

    def __init__(self, trusted_after: float = TRUSTED_AFTER_SECONDS, poll_seconds: float = POLL_SECONDS) -> None:
        self.violations: list[FalseAllClear] = []
        self.judged_count = 0
        self._trusted_after = trusted_after
        self._poll_seconds = poll_seconds
        self._lock = threading.Lock()
        self._last_fault = float("-inf")
        self._faults_under_way = 0
        self._reads_under_way = 0
        self._stopped = threading.Event()

    def watch(self, node: str, is_healthy: Callable[[], bool], read: Callable[[], object]) -> None:
        """`read` makes one call through the node, with only a read grant, and raises unless it is served."""
        threading.Thread(target=self._watch, args=(node, is_healthy, read), name=f"judge {node}", daemon=True).start()

    @contextmanager
    def fault(self) -> Iterator[None]:
        """Encloses the injection of a fault, not its duration. The ten seconds begin again afterwards."""
        with self._lock:
            self._faults_under_way += 1
        try:
            yield
        finally:
            with self._lock:
                self._faults_under_way -= 1
                self._last_fault = time.monotonic()

    def await_verdicts(self) -> None:
        """Returns when the last fault is old enough for reads, and these have ended."""
        self._stopped.wait(self._last_fault + self._trusted_after + 2 * self._poll_seconds - time.monotonic())
        while self._reads_under_way and not self._stopped.wait(self._poll_seconds / 10):
            pass

    def stop(self) -> None:
        """Call this before the nodes are stopped."""
        self._stopped.set()

    def _watch(self, node: str, is_healthy: Callable[[], bool], read: Callable[[], object]) -> None:
        healthy_since: float | None = None
        while not self._stopped.wait(self._poll_seconds):
            if not is_healthy():
                healthy_since = None
            elif healthy_since is None:
                healthy_since = time.monotonic()
            elif not self._judge(node, healthy_since, read):
                healthy_since = None

    def _judge(self, node: str, healthy_since: float, read: Callable[[], object]) -> bool:
        """Reads if the node is to be trusted, and returns False if that fails."""
        began = time.monotonic()
        with self._lock:
            if self._faults_under_way or began - max(healthy_since, self._last_fault) < self._trusted_after:
                return True
            self._reads_under_way += 1
        failure = ""
        try:
            read()
        except Exception as error:
            failure = f"{type(error).__name__}: {error}"
        with self._lock:
            if not (self._faults_under_way or self._last_fault > began or self._stopped.is_set()):
                self.judged_count += 1
                if failure:
                    self.violations.append(FalseAllClear(node, began - healthy_since, failure))
            self._reads_under_way -= 1
        return not failure
