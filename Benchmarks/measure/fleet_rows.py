"""The main benchmark: runs the fleet workloads alternately against Conclave and the products it is compared with."""

from __future__ import annotations

import random
import socket
import statistics
import threading
import time
from collections.abc import Callable, Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from harness.proxy import LinkProxies
from support.node import resident_bytes
from support.programs import install_packages
from support.wire import Connection, tls_context

from .clusters import NODES
from .compare import LATEST_RELEASE, OTHER, OURS, add_beside, add_ratio, alternate, programs, ratio
from .etcd import Etcd, find_etcd
from .fleet import TEAMS, Fleet, Store
from .fleet_peers import Nginx, Peer, Vault
from .fleet_turn import LoadRunner, Turn, typical
from .go import build_go_program
from .load import LoadFailed, cpu_seconds, raise_file_limit
from .rows import ROWS, Workload
from .sizing import Footprint, sizing
from .table import Table, markdown, say

WORKLOADS = {row.name: row for row in ROWS if isinstance(row, Workload)}
IDLE_CONNECTIONS = 3_000
CHANGES_PER_SECOND = 5
DELAY_SECONDS = 0.001
MEMORY_MIB = 200
# The goal and the floor of a node's memory, as ratios to `LATEST_RELEASE`.
MEMORY_TARGET = (0.85, 1.1)
# Requests are signed again after this time, since signatures expire after five minutes.
SIGNATURE_RENEWAL_SECONDS = 120
# Single-use requests are prepared in advance: for `INITIAL_RATE` per second in the first turn, then for `HEADROOM`
# times the previous turn's rate.
INITIAL_RATE = 6_000
HEADROOM = 1.6


class Comparison:
    """Runs one workload against each store and holds the results of their turns. The first store is the one under test."""

    def __init__(
        self, row: Workload, stores: Sequence[Store], secrets: Sequence[Sequence[int]], loader: LoadRunner, rounds: int
    ) -> None:
        """`secrets` holds the numbers of the secrets to use in each store."""
        self.row = row
        self._secrets = dict(zip(stores, secrets))
        self._loader = loader
        self._rounds = rounds
        self.turns: dict[str, list[Turn]] = {store.name: [] for store in stores}
        say(row.description)
        self._reads = {store: self._sign_reads(store) for store in stores}
        self._signed_at = dict.fromkeys(stores, time.monotonic())
        alternate(stores, self._record_turn, rounds)

    def _sign_reads(self, store: Store) -> list[bytes]:
        if self.row.write_share == 1:
            return []
        reads = build_requests(store, self.row.kind, [0] if self.row.name == "hot" else self._secrets[store])
        if self.row.reconnects:
            return [read.replace(b"\r\n", b"\r\nConnection: close\r\n", 1) for read in reads]
        return reads

    def _record_turn(self, store: Store) -> None:
        """Repeats a turn without any success once, except for the Conclave under test."""
        # Signing shuffles the reads, so "first-reads" would read some secrets twice.
        if time.monotonic() > self._signed_at[store] + SIGNATURE_RENEWAL_SECONDS and self.row.name != "first-reads":
            self._reads[store], self._signed_at[store] = self._sign_reads(store), time.monotonic()
        try:
            turn = self._take_turn(store)
        except LoadFailed as failure:
            if store.name == OURS:
                raise
            say(f"  once more: {failure}")
            turn = self._take_turn(store)
            # In the lost turn, each client of at least one node had a failed request.
            turn = replace(turn, failed=turn.failed + self.row.clients // NODES)
        self.turns[store.name].append(turn)
        say(f"  {store.name}: {turn.rate:,.0f} a second, {turn.microseconds:,.0f} us each, {turn.failed} failed")

    def _take_turn(self, store: Store) -> Turn:
        row, seconds = self.row, self._loader.seconds
        reads, secrets, so_far = self._reads[store], self._secrets[store], self.turns[store.name]
        repeats = False
        if row.name == "first-reads":
            requests = split(reads[len(so_far) :: self._rounds])
        elif row.write_share:
            rate = HEADROOM * so_far[-1].rate if so_far else INITIAL_RATE * (1 if row.write_share == 1 else 8)
            requests = split(mixed_requests(store, reads, secrets, int(seconds * rate), row.write_share))
        else:
            requests, repeats = [random.sample(reads, len(reads)) for _ in store.hosts], True
        with ExitStack() as stack:
            if row.name == "changes" and isinstance(store, (Fleet, Vault)):
                stack.enter_context(background_changes(store.change, secrets, seconds))
            return self._loader.turn(store, requests, again=repeats, clients=row.clients)

    def typical(self, name: str = OURS) -> Turn:
        return typical(self.turns[name])

    def costs(self, name: str = OURS) -> list[float]:
        return [turn.microseconds for turn in self.turns[name]]

    def p99s(self, name: str = OURS) -> list[float]:
        return [turn.p99_milliseconds for turn in self.turns[name]]

    def rates(self, name: str = OURS) -> list[float]:
        return [turn.rate for turn in self.turns[name]]


def split(requests: Sequence[bytes]) -> list[Sequence[bytes]]:
    return [requests[node::NODES] for node in range(NODES)]


def mixed_requests(
    store: Store, reads: Sequence[bytes], secrets: Sequence[int], count: int, write_share: float
) -> list[bytes]:
    """Returns `count` requests in random order: new writes to random secrets, and a random choice of `reads`."""
    writes = build_requests(store, "write", random.choices(secrets, k=int(count * write_share)))
    requests = writes + random.choices(reads, k=count - len(writes))
    random.shuffle(requests)
    return requests


def build_requests(store: Store, kind: str, secrets: Sequence[int]) -> list[bytes]:
    """Returns the requests in random order. Builds them team by team, so that each signing key is derived only once."""
    requests = [store.request(kind, secret) for secret in sorted(secrets, key=lambda secret: secret % TEAMS)]
    random.shuffle(requests)
    return requests


@contextmanager
def background_changes(change: Callable[[int], None], secrets: Sequence[int], seconds: int) -> Iterator[None]:
    is_over = threading.Event()

    def work() -> None:
        began = time.monotonic()
        for number in range(seconds * CHANGES_PER_SECOND):
            if not is_over.wait(began + (number + 0.5) / CHANGES_PER_SECOND - time.monotonic()):
                change(random.choice(secrets))

    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(work)
        try:
            yield
        finally:
            is_over.set()
        done.result()


def open_idle_connections(fleet: Fleet, stack: ExitStack) -> float:
    """Opens connections that read once and then stay idle. Returns the node memory per connection, in bytes."""
    context = tls_context(fleet.doors[0].ca_file)
    read = fleet.request("read", 0)

    def connect(number: int) -> None:
        address, _, port = fleet.hosts[number % NODES].partition(":")
        assert stack.enter_context(Connection((address, int(port)), context)).exchange(read).status == 200

    # The machine's openssl.cnf may prefer slow elliptic curves, and Debian 12's Python cannot select X25519.
    context.set_ecdh_curve("prime256v1")
    before = sum(map(resident_bytes, fleet.pids))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(connect, range(IDLE_CONNECTIONS)))
    return float(sum(map(resident_bytes, fleet.pids)) - before) / IDLE_CONNECTIONS


def start_fleets(
    place: Path, stack: ExitStack, secrets: int, beside: Path | None, delay_seconds: float = 0
) -> list[Fleet]:
    return [
        Fleet(name, place / f"fleet-{number}", stack, program, secrets, delay_seconds=delay_seconds)
        for number, (name, program) in enumerate(programs(beside).items())
    ]


def start_peers(
    table: Table, names: Collection[str], place: Path, stack: ExitStack, secrets: int, delay_seconds: float = 0
) -> list[Peer]:
    """Starts Vault and etcd, if named. `delay_seconds` applies only to etcd."""
    peers: list[Peer] = []
    if "Vault" in names:
        if prefix := install_packages("vault=2"):
            peers.append(Vault(place / "vault", stack, prefix / "bin" / "vault", secrets))
        else:
            table.note("Vault is left out: there is no micromamba here, which would install it from conda-forge.")
    if "etcd" in names:
        if not (generator := build_go_program("grpc_load")):
            table.note("etcd is left out: there is no micromamba here, which would install Go for its load.")
        elif not (program := find_etcd()):
            table.note("etcd is left out: put etcd 3.5 or later on the PATH.")
        else:
            peers.append(Etcd(place / "etcd", stack, program, generator, secrets, delay_seconds))
    for peer in peers:
        table.note(f"{peer.name} has version {peer.version}.")
    return peers


def measure_fleet(
    table: Table,
    place: Path,
    *,
    workloads: Sequence[Workload],
    secrets: int,
    rounds: int,
    seconds: int,
    beside: Path | None,
    no_peers: bool,
) -> None:
    raise_file_limit()
    comparisons = []
    bytes_per_connection = 0.0
    with ExitStack() as stack:
        fleets = start_fleets(place, stack, secrets, beside)
        ours = fleets[0]
        used = cpu_seconds(ours.pids)
        time.sleep(seconds)
        idle_cores = (cpu_seconds(ours.pids) - used) / seconds
        names = set() if no_peers else {name for row in workloads for name in row.peers}
        peers: list[Store] = [*start_peers(table, names, place, stack, secrets)]
        if "nginx" in names:
            peers.append(Nginx(place / "nginx", stack))
        are_all_read = False
        for row in workloads:
            if row.name != "first-reads" and not are_all_read:
                for fleet in fleets:
                    fleet.read_all(range(secrets))
                are_all_read = True
            if row.name == "crowd":
                bytes_per_connection, *_ = [open_idle_connections(fleet, stack) for fleet in fleets]
            stores = [*fleets, *(peer for peer in peers if peer.name in row.peers)]
            loader = LoadRunner(place, seconds * row.turn_factor)
            comparisons.append(Comparison(row, stores, [range(secrets)] * len(stores), loader, rounds))
        bytes_per_record = ours.metric("conclave_audit_compressed_bytes") / ours.metric("conclave_audit_records_total")
    table.sections += [comparison_table(comparisons), resources_table(comparisons)]
    for it in comparisons:
        what = f"{it.row.description}: p99, ms"
        if beside:
            add_beside(table, what, [it.p99s(), it.p99s(OTHER)], floor=it.row.p99_floor, release=LATEST_RELEASE)
        if it.row.p99_floor and "etcd" in it.turns:
            add_ratio(table, f"{what}; peer etcd", it.p99s(), it.p99s("etcd"), 1)
        if it.row.etcd_goal and "etcd" in it.turns:
            what = f"{it.row.description}: processor time, µs; peer etcd"
            add_ratio(table, what, it.costs(), it.costs("etcd"), it.row.etcd_goal)
    if memory := peak_memory(comparisons, OURS):
        what = "peak memory of a node under these loads, apart from the page cache, MiB"
        table.add(what, f"{memory / 2**20:.0f}", goal=f"< {MEMORY_MIB}", met=memory < MEMORY_MIB * 2**20)
        if beside:
            peaks = [[peak_memory(comparisons, name) / 2**20] for name in (OURS, OTHER)]
            add_beside(table, what, peaks, *MEMORY_TARGET, release=LATEST_RELEASE)
    if len(workloads) == len(WORKLOADS):
        footprint = Footprint(idle_cores, memory, bytes_per_connection, ours.bytes_per_secret, bytes_per_record)
        table.sections.append(sizing({it.row.name: it.typical() for it in comparisons}, footprint))


def peak_memory(comparisons: Sequence[Comparison], name: str) -> float:
    """Returns the peak of any node in bytes. The sizing table accounts for idle connections separately."""
    turns = [turn for it in comparisons if it.row.name != "crowd" for turn in it.turns[name]]
    return max((turn.memory_bytes for turn in turns), default=0)


def comparison_table(comparisons: Sequence[Comparison]) -> str:
    lines = []
    for it in comparisons:
        for name, turns in it.turns.items():
            turn = it.typical(name)
            is_ours = name == OURS
            lines.append(
                [
                    it.row.description if is_ours else "",
                    name,
                    f"{turn.rate:,.0f}",
                    f"{turn.p50_milliseconds:.1f} / {turn.p99_milliseconds:.0f}",
                    f"{turn.microseconds:,.0f}",
                    f"{sum(turn.failed for turn in turns):,}",
                    "" if is_ours else ratio(it.rates(), it.rates(name))[1],
                    "" if is_ours else ratio(it.costs(), it.costs(name))[1],
                ]
            )
    head = ["load", "program", "a second", "p50 / p99, ms", "processor time of all nodes, µs a request", "failed"]
    return markdown([*head, "Conclave's rate, times", "Conclave's processor time, times"], lines)


def resources_table(comparisons: Sequence[Comparison]) -> str:
    turns = {it.row.description: it.typical() for it in comparisons}
    lines = [
        [what, f"{turn.disk_bytes:,.0f}", f"{turn.disk_flushes:.2f}", f"{turn.network_bytes:,.0f}"]
        for what, turn in turns.items()
    ]
    return markdown(["one request to Conclave, on all nodes", "bytes to disk", "syncs", "bytes on the network"], lines)


def measure_delay(
    table: Table, place: Path, *, secrets: int, rounds: int, seconds: int, beside: Path | None, no_peers: bool
) -> None:
    """The nodes reach each other through proxies in this process, whose processor time is therefore not counted."""
    comparisons = []
    with ExitStack() as stack:
        fleets = start_fleets(place, stack, secrets, beside, DELAY_SECONDS)
        stores = [*fleets, *start_peers(table, [] if no_peers else ["etcd"], place, stack, secrets, DELAY_SECONDS)]
        for fleet in fleets:
            fleet.read_all(range(secrets))
        for row in (WORKLOADS["reads"], WORKLOADS["writes"]):
            row = replace(row, description=f"{row.description}, {DELAY_SECONDS * 1e3:g} ms between nodes")
            loader = LoadRunner(place, seconds * row.turn_factor)
            comparisons.append(Comparison(row, stores, [range(secrets)] * len(stores), loader, rounds))
    table.sections.append(comparison_table(comparisons))
    table.note(f"The delay applies each way. An idle delayed link has a round trip of {round_trip() * 1e3:.1f} ms.")


def round_trip() -> float:
    """Returns the median seconds of a round trip through a proxy, whose timers add to the delay."""
    times = []
    with ExitStack() as stack:
        proxies = LinkProxies(DELAY_SECONDS)
        stack.callback(proxies.stop)
        listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        host, _, port = proxies.add(0, f"127.0.0.1:{listener.getsockname()[1]}").partition(":")
        client = stack.enter_context(socket.create_connection((host, int(port))))
        server = stack.enter_context(listener.accept()[0])
        for _round in range(100):
            began = time.monotonic()
            client.send(b"x")
            server.send(server.recv(1))
            client.recv(1)
            times.append(time.monotonic() - began)
    return statistics.median(times)
