"""Waiting for conditions, never for a time."""
from __future__ import annotations

from typing import Callable, TypeVar

from harness.system import wait_for

T = TypeVar("T")


def wait_for_access(read: Callable[[], object], look: Callable[[], T]) -> T:
    """What `look` gives, once it is true, while `read` goes on: accesses are recorded in batches behind the reads, and a node that is killed
    takes those of its last second with it."""
    def look_again() -> T:
        read()
        return look()

    return wait_for(look_again, 15, "the access to be recorded")
