"""Measures the console with many secrets: substring search, its effect on other callers, and page loads in Chromium."""

from __future__ import annotations

import multiprocessing
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from browser import Console, chromium

from support.node import Node, with_options

from .compare import single_node
from .load import load_all, token, value
from .table import Table, say

ROUNDS = 7
FOLDERS = 100
READS = 200
FIRST_PAGE_KILOBYTES = 200
SEARCH_SHARE_OF_SCAN = 0.2
READ_SLOWDOWN = 1.25
# Twenty names contain PART, in a different letter case, spread across the whole index.
PART = "stripe"
MATCHES = 20

TRANSFERRED_BYTES_SCRIPT = "() => performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)"
# Measures the time from the last keystroke or click to the frame that shows the new list.
RENDER_TIMER_SCRIPT = """() => { window.taken = new Promise(done => {
    let began;
    for (const kind of ["input", "click"]) addEventListener(kind, () => began = performance.now(), true);
    new MutationObserver(() => requestAnimationFrame(() => done(performance.now() - began)))
        .observe(document.querySelector(".results"), { childList: true });
}) }"""


def name_of(number: int, size: int) -> str:
    kind = (
        "Stripe-api-key"
        if number % (size // MATCHES) == 0 and number // (size // MATCHES) < MATCHES
        else "database-login"
    )
    return f"team-{number * FOLDERS // size:02d}/prod/service-{number:06d}/{kind}"


def measure_console(table: Table, place: Path, *, sizes: list[int]) -> None:
    size = max(sizes)
    # A single event loop, so that the search and the concurrent reads share it.
    with single_node(place / "console", 1) as node:
        say(f"{size:,} secrets in {FOLDERS} folders")
        text = value()
        secrets = [
            {"Name": name_of(number, size), "ClientRequestToken": token(number), "SecretString": text}
            for number in range(size)
        ]
        load_all(node, "CreateSecret", secrets)
        measure_search(table, node, size)
        measure_concurrent_reads(table, node, size)
        with chromium() as browser:
            measure_pages(table, Console(browser, node).load().sign_in(), size)


def search_request(node: Node, **members: Any) -> bytes:
    signer = with_options(node.signer, service="conclave")
    return bytes(node.sign(None, members, by=signer, signed=[("X-Amz-Target", "Conclave.SearchSecrets")]).render())


def milliseconds(work: Callable[[], None]) -> float:
    began = time.perf_counter()
    work()
    return 1000 * (time.perf_counter() - began)


def measure_search(table: Table, node: Node, size: int) -> None:
    def scan() -> None:
        """Decrypts every record but returns none, since the filter matches nothing."""
        more: dict[str, str] = {}
        while True:
            page = connection.exchange(
                node.sign("ListSecrets", {"Filters": [{"Key": "all", "Values": ["nowhere"]}], **more}).render()
            ).json
            assert page["SecretList"] == []
            if "NextToken" not in page:
                return
            more = {"NextToken": page["NextToken"]}

    def search() -> None:
        assert len(connection.exchange(search_request(node, Text=PART)).json["SecretList"]) == MATCHES

    def folders(**more: Any) -> None:
        assert len(connection.exchange(search_request(node, Folders=True, MaxResults=50, **more)).json["Folders"]) == 50

    with node.connect() as connection:
        rounds = [
            [milliseconds(work) for work in (scan, search, folders, lambda: folders(Counts=True))]
            for _ in range(ROUNDS)
        ]
    scanned, searched, listed, counted = map(statistics.median, zip(*rounds))
    share = searched / scanned
    row = f"{size:,} secrets: a search for part of a name with {MATCHES} matches, beside a full scan by ListSecrets, ms"
    table.add(
        row,
        f"{searched:.1f}",
        f"{scanned:.0f}",
        f"{share:.3f}",
        f"< {SEARCH_SHARE_OF_SCAN} (floor: 1)",
        share < SEARCH_SHARE_OF_SCAN,
    )
    table.add("a page of 50 folders / their counts, ms", f"{listed:.1f} / {counted:.1f}")


def measure_concurrent_reads(table: Table, node: Node, size: int) -> None:
    alone: list[float] = []
    concurrent: list[float] = []
    for _ in range(ROUNDS):
        alone += read_milliseconds(node, name_of(0, size))
        with continuous_searches(node):
            concurrent += read_milliseconds(node, name_of(0, size))
    ratio = statistics.median(concurrent) / statistics.median(alone)
    ours, peer = (
        f"{statistics.median(taken):.2f} / {statistics.quantiles(taken, n=100)[98]:.2f}"
        for taken in (concurrent, alone)
    )
    row = "a read while another client searches without pause, beside a read alone, median / p99, ms"
    table.add(row, ours, peer, f"{ratio:.2f}", f"< {READ_SLOWDOWN}", ratio < READ_SLOWDOWN)


@contextmanager
def continuous_searches(node: Node) -> Iterator[None]:
    def search() -> None:
        request = search_request(node, Text=PART)
        with node.connect() as connection:
            while connection.exchange(request).status == 200:
                begun.set()

    context = multiprocessing.get_context("fork")
    begun = context.Event()
    searcher = context.Process(target=search)
    searcher.start()
    try:
        assert begun.wait(30), "the first search has failed"
        yield
        assert searcher.is_alive(), "a search has failed"
    finally:
        searcher.kill()
        searcher.join()


def read_milliseconds(node: Node, name: str) -> list[float]:
    def read() -> None:
        assert connection.exchange(request).status == 200

    request = node.sign("GetSecretValue", {"SecretId": name}).render()
    taken = []
    with node.connect() as connection:
        for _ in range(READS):
            # Without a pause most reads would fall between two searches.
            time.sleep(0.003)
            taken.append(milliseconds(read))
    return taken


def measure_pages(table: Table, console: Console, size: int) -> None:
    console.page.wait_for_load_state("networkidle")
    console.active_area.wait_for()
    kilobytes = console.page.evaluate(TRANSFERRED_BYTES_SCRIPT) / 1000
    row = "the first page: sign-in and home with their calls, KB"
    table.add(row, f"{kilobytes:.0f}", goal=f"< {FIRST_PAGE_KILOBYTES}", met=kilobytes < FIRST_PAGE_KILOBYTES)
    console.go("secrets")
    taken = []
    for offset in range(1, ROUNDS + 1):
        console.page.evaluate(RENDER_TIMER_SCRIPT)
        console.enter("Search", f"ICE-{size - offset:06d}")
        taken.append(console.page.evaluate("() => window.taken"))
        console.assert_rows([name_of(size - offset, size)])
    table.add(
        "from the last key to the list, with a pause of 150 ms for more keys, ms", f"{statistics.median(taken):.0f}"
    )
