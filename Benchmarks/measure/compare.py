"""Measures variants in alternating turns, and reports their ratio."""

from __future__ import annotations

import statistics
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

from support.node import Node

from .load import cpu_seconds, wait_until_quiet, without_trail, wrk
from .table import Table

K = TypeVar("K")
T = TypeVar("T")


def alternate(variants: Sequence[K], measure: Callable[[K], T], rounds: int) -> list[list[T]]:
    """Returns the results of each variant. The order is reversed in every other round, so that no variant is favoured
    when the machine's speed drifts.
    """
    results: list[list[T]] = [[] for _ in variants]
    turns = list(zip(variants, results))
    for number in range(rounds):
        for variant, own in turns[::-1] if number % 2 else turns:
            own.append(measure(variant))
    return results


def ratio(ours: Sequence[float], theirs: Sequence[float], digits: int = 2) -> tuple[float, str]:
    """Returns the median of the rounds' ratios, and a text that also has their range. The turns of one round run under
    similar conditions.
    """
    ratios = [one / other for one, other in zip(ours, theirs)]
    median = statistics.median(ratios)
    spread = f" ({min(ratios):.{digits}f} to {max(ratios):.{digits}f})" if len(ratios) > 1 else ""
    return median, f"{median:.{digits}f}{spread}"


def add_ratio(
    table: Table, what: str, ours: Sequence[float], theirs: Sequence[float], limit: float | None = None
) -> None:
    """Adds both medians and the ratio. `limit` is the highest ratio that meets the goal."""
    median, text = ratio(ours, theirs)
    figures = (f"{statistics.median(it):,.{0 if min(it) >= 100 else 1}f}" for it in (ours, theirs))
    goal, is_met = ("", None) if limit is None else (f"<= {limit}", median <= limit)
    table.add(what, next(figures), next(figures), text, goal, is_met)


def request_cost(
    url: str, pids: Sequence[int], requests: Sequence[bytes], place: Path, *, again: bool, seconds: int, loops: int
) -> float:
    """Returns the processor microseconds per request, including the work that the nodes defer."""
    wait_until_quiet(pids)
    before = cpu_seconds(pids)
    load = wrk(url, requests, place, again=again, seconds=seconds, threads=loops, pids=pids)
    wait_until_quiet(pids)
    return (cpu_seconds(pids) - before) / load.count * 1e6


@contextmanager
def single_node(place: Path, loops: int, *options: str, binary: str | None = None) -> Iterator[Node]:
    """Runs one node without an audit trail."""
    settings = ["--event-loops", str(loops), *options, *without_trail(binary)]
    node = Node(place, options=settings, log_level="info", binary=binary)
    try:
        node.init()
        yield node.start()
    finally:
        node.end()
