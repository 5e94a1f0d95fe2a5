"""One node with more and more secrets."""
from __future__ import annotations

import statistics
import time
from pathlib import Path
from typing import List, Optional

from support.node import Node

from .compare import single_node
from .load import VALUE_BYTES, create_secrets, seconds_until_answer, secret_name
from .table import Table, say

PAGE = 100

# What the project promises.
MEMORY_MIB = 150
START_SECONDS = 2
PAGE_MILLISECONDS = 20


def page_milliseconds(node: Node) -> tuple:
    """The first, the middle and the last page of the whole list, each the median of nine; and the number of secrets listed."""
    with node.connect(timeout=60) as connection:
        def page(start: Optional[str]) -> dict:
            members = {"MaxResults": PAGE, **({"NextToken": start} if start else {})}
            answer = connection.exchange(node.sign("ListSecrets", members).render())
            assert answer.status == 200, answer.body
            return answer.json

        starts: List[Optional[str]] = [None]
        listed = 0
        while True:
            answer = page(starts[-1])
            listed += len(answer["SecretList"])
            if "NextToken" not in answer:
                break
            starts.append(answer["NextToken"])
        times = []
        for start in (starts[0], starts[len(starts) // 2], starts[-1]):
            members = {"MaxResults": PAGE, **({"NextToken": start} if start else {})}
            request = node.sign("ListSecrets", members).render()
            taken = []
            for _ in range(9):
                began = time.perf_counter()
                assert connection.exchange(request).status == 200
                taken.append((time.perf_counter() - began) * 1e3)
            times.append(statistics.median(taken))
    return tuple(times), listed


def measure_sizes(table: Table, place: Path, loops: int, sizes: List[int]) -> None:
    loaded = 0
    with single_node(place / "sizes", loops) as node:
        for size in sizes:
            say(f"{size:,} secrets")
            seconds = create_secrets(node, range(loaded, size))
            rate = (size - loaded) / seconds
            loaded = size
            pages, listed = page_milliseconds(node)
            assert listed == size, f"{listed} of {size} secrets are listed"
            memory = node.memory() / 2**20
            node.kill()
            start = seconds_until_answer(lambda: node.start(wait=False, same_port=True), node, secret_name(0))
            again = node.memory() / 2**20
            what = f"{size:,} secrets of {VALUE_BYTES} B"
            table.add(f"{what}: loaded through the API by one Python process, secrets/s", f"{rate:,.0f}")
            table.add(
                f"{what}: memory apart from the page cache after loading / after a restart, MiB", f"{memory:.0f} / {again:.0f}",
                goal=f"< {MEMORY_MIB}", met=max(memory, again) < MEMORY_MIB,
            )
            table.add(f"{what}: from start (after kill -9) to the first signed answer, s", f"{start:.2f}", goal=f"< {START_SECONDS}", met=start < START_SECONDS)
            table.add(
                f"{what}: ListSecrets page of {PAGE}, first / middle / last, ms", " / ".join(f"{page:.1f}" for page in pages),
                goal=f"< {PAGE_MILLISECONDS}", met=max(pages) < PAGE_MILLISECONDS,
            )
