"""Measures variants in alternating turns, and reports their ratio."""

from __future__ import annotations

import os
import statistics
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar
from unittest import mock

from support.node import Node, executable

from .load import cpu_seconds, wait_until_quiet, without_trail, wrk
from .table import Table

OURS = "Conclave"
OTHER = "the other executable"
# The release that the newest floors and goals are ratios to.
LATEST_RELEASE = "0.12.0"

K = TypeVar("K")
T = TypeVar("T")


def programs(beside: Path | None) -> dict[str, Path]:
    """Returns the executable under test, and then that of --beside, by their names in the tables."""
    return {OURS: Path(executable()), **({OTHER: beside} if beside else {})}


@contextmanager
def using(program: Path) -> Iterator[None]:
    """Makes the tests' helpers run `program` for nodes and commands."""
    with mock.patch.dict(os.environ, CONCLAVE_BINARY=str(program)):
        yield


def p99(samples: Sequence[float]) -> float:
    return statistics.quantiles(samples, n=100, method="inclusive")[98]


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
    table: Table,
    what: str,
    ours: Sequence[float],
    theirs: Sequence[float],
    limit: float | None = None,
    floor: float | None = None,
    digits: int = 2,
) -> None:
    """Adds both medians and the ratio. `limit` is the highest ratio that meets the goal, and `floor` the highest
    that is acceptable.
    """
    median, text = ratio(ours, theirs, digits)
    goal, is_met = ("", None) if limit is None else (f"<= {limit}", median <= limit)
    if floor is not None:
        goal = f"floor {floor} {'met' if median <= floor else '**missed**'}; {goal}".removesuffix("; ")
    table.add(what, figure(ours), figure(theirs), text, goal, is_met)


def add_beside(
    table: Table,
    what: str,
    results: Sequence[Sequence[float]],
    goal: float | None = None,
    floor: float | None = None,
    release: str = "0.10.0",
) -> None:
    """`results` has the rounds of the executable under test, and then those of --beside, if it is given. The goal and
    the floor apply beside `release`.
    """
    if len(results) == 1 or not all(results[1]):
        table.add(what, figure(results[0]), figure(results[1]) if results[1:] else "")
        return
    condition = "" if floor is None else f" (the goal applies beside {release})"
    add_ratio(table, f"{what}; peer {OTHER}{condition}", results[0], results[1], goal, floor)


def figure(rounds: Sequence[float]) -> str:
    """Formats the median with at least three significant digits."""
    median = statistics.median(rounds)
    return f"{median:,.0f}" if median >= 100 else f"{median:.3g}"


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
def single_node(
    place: Path, loops: int, *options: str, binary: str | None = None, has_trail: bool = False
) -> Iterator[Node]:
    """Runs one node, by default without an audit trail."""
    settings = ["--event-loops", str(loops), *options, *([] if has_trail else without_trail())]
    node = Node(place, options=settings, log_level="info", binary=binary)
    try:
        node.init()
        yield node.start()
    finally:
        node.end()
