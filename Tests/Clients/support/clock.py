"""Runs a node with a clock that a test can move."""

from __future__ import annotations

from datetime import datetime, timedelta, timezone
from email.utils import parsedate_to_datetime

from harness.clock import Clock
from harness.system import write_whole
from support.node import START_SECONDS, Node
from support.waiting import wait_for

DAY = 86_400


def start_with_fake_clock(node: Node, *, days: int = 0, wait: bool = True) -> None:
    """Starts the node with a fake clock that `jump_clock` can move."""
    clock = Clock(node.directory / "clock")
    clock.jump(days * DAY)
    # Start through `env`: libfaketime relocates the environment of the first program that loads it, and Swift's runtime
    # looks for the arguments next to the environment.
    node.start(same_port=True, environment=clock.environment(), through=["env"], wait=wait)


def jump_clock(node: Node, days: int) -> None:
    """Offsets the node's clock by `days` from real time, and waits until the node reports the new time."""
    write_whole(node.directory / "clock", f"{days * DAY:+d}\n")

    def has_jumped() -> bool:
        shown = parsedate_to_datetime(node.call("GetRandomPassword", {}).headers["date"])
        return abs(shown - datetime.now(timezone.utc) - timedelta(days=days)) < timedelta(hours=1)

    wait_for(has_jumped, START_SECONDS, "the node's clock to jump", every=0.1)
