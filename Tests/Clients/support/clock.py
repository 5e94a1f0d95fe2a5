"""Runs a node with a clock that a test can move."""

from __future__ import annotations

import shlex
import subprocess
from datetime import datetime, timedelta, timezone
from email.utils import parsedate_to_datetime
from pathlib import Path

from harness.clock import LIBRARY, Clock
from harness.system import write_whole
from support.node import START_SECONDS, Node, executable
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


def jump_all_clocks(nodes: list[Node], days: int) -> None:
    """Moves the clocks together, as a time server does, and signs later requests with the new time."""
    for node in nodes:
        write_whole(node.directory / "clock", f"{days * DAY:+d}\n")
        node.skew = timedelta(days=days)
    wait_until_served(nodes)


def restart_on_day(nodes: list[Node], days: float) -> None:
    """Stops all nodes, and starts them with clocks that `jump_all_clocks` can move."""
    for node in nodes:
        node.kill()
    for node in nodes:
        clock = Clock(node.directory / "clock")
        clock.jump(int(days * DAY))
        environment = clock.environment() | {"LD_PRELOAD": f"{true_timers(node.directory)}:{LIBRARY}"}
        node.start(same_port=True, environment=environment, skew=timedelta(days=days), through=["env"], wait=False)
    wait_until_served(nodes)


def wait_until_served(nodes: list[Node]) -> None:
    """Waits until each node answers a linearizable read on a new connection."""

    def serves(node: Node) -> bool:
        try:
            with node.connect() as connection:
                return connection.exchange(node.sign("ListSecrets", {}).render()).status == 200
        except OSError:
            return False

    wait_for(lambda: all(map(serves, nodes)), START_SECONDS, "every node to serve", every=0.1)


def true_timers(directory: Path) -> Path:
    """Builds a library that keeps libfaketime from shifting timers, after which a sleeping task would never wake."""
    library = directory / "true-timers.so"
    source = """#include <sys/syscall.h>
        #include <unistd.h>
        int timerfd_settime(int fd, int flags, const void *value, void *old) {
            return syscall(SYS_timerfd_settime, fd, flags, value, old);
        }"""
    if not library.exists():
        subprocess.run(["gcc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=source, text=True, check=True)
    return library


def shifted_executable(directory: Path, days: float) -> str:
    """Returns a program that runs `conclave` with its clock `days` ahead."""
    script = directory / f"conclave-day-{days}"
    variables = f"LD_PRELOAD={true_timers(directory)}:{LIBRARY} FAKETIME={int(days * DAY):+d} DONT_FAKE_MONOTONIC=1"
    script.write_text(f'#!/bin/sh\nexec env {variables} env {shlex.quote(executable())} "$@"\n')
    script.chmod(0o700)
    return str(script)
