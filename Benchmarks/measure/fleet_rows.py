"""The main benchmark: runs the fleet workloads alternately against Conclave and the products it is compared with."""

from __future__ import annotations

import random
import resource
import statistics
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from support.node import resident_bytes
from support.programs import install_packages
from support.wire import Connection, tls_context

from .clusters import NODES
from .fleet import TEAMS, Fleet, Store
from .fleet_peers import Etcd, Nginx, Vault
from .fleet_turn import LoadRunner, Turn, typical
from .load import LoadFailed, cpu_seconds
from .sizing import Footprint, sizing
from .table import Table, markdown, say

OURS = "Conclave"
OTHER = "the other executable"
CLIENTS = 63
IDLE_CONNECTIONS = 3_000
CHANGES_PER_SECOND = 5
MEMORY_MIB = 200
# Single-use requests are prepared in advance: for `INITIAL_RATE` per second in the first turn, then for `HEADROOM`
# times the previous turn's rate.
INITIAL_RATE = 6_000
HEADROOM = 1.6
# How many of a million secrets are read: far more than fit in the CPU caches.
SAMPLE_SIZE = 60_000
# The maximum CPU time of a read among many secrets, as a ratio to one among few.
MANY_RATIO = 1.2


@dataclass(frozen=True)
class Row:
    name: str
    what: str
    peers: tuple[str, ...] = ("Vault", "etcd")
    kind: str = "read"
    write_share: float = 0
    clients: int = CLIENTS
    # The required and the target CPU time, as ratios to the other executable. Rows without limits run half as many
    # turns.
    limits: tuple[float, float] | None = None
    # The target throughput, as a multiple of each peer's.
    times: dict[str, float] = field(default_factory=dict)


# The order matters: the first row needs secrets that have never been read, and the last row leaves the nodes with more
# memory.
ROWS = [
    Row("first-reads", "the day's first read of each secret", peers=()),
    Row("hot", "the root reads one secret", kind="root read", limits=(1.3, 0.9)),
    Row("reads", "the fleet reads", limits=(0.7, 0.4), times={"Vault": 10, "etcd": 3}),
    Row("stale", "the fleet reads, and accepts stale values", peers=("etcd",), kind="stale read"),
    Row(
        "connections",
        "a new connection for each read",
        peers=("Vault", "etcd", "nginx"),
        limits=(1.1, 0.65),
        times={"Vault": 1, "etcd": 1},
    ),
    Row(
        "changes",
        f"reads while {CHANGES_PER_SECOND} tags and {CHANGES_PER_SECOND} policies change each second",
        peers=("Vault",),
    ),
    Row("mixed", "2 % writes among the reads", write_share=0.02),
    Row("writes", "the fleet writes", write_share=1, limits=(1.0, 0.55), times={"Vault": 10, "etcd": 1.3}),
    Row("few-reads", "one client on each node reads", peers=(), clients=NODES),
    Row("few-writes", "one client on each node writes", peers=("etcd",), write_share=1, clients=NODES),
    Row("crowd", f"a new connection for each read, beside {IDLE_CONNECTIONS:,} idle ones", peers=()),
]


class Comparison:
    """Runs one benchmark row against each store and holds the results of their turns."""

    def __init__(
        self, row: Row, stores: Sequence[Store], secrets: dict[str, Sequence[int]], loader: LoadRunner, rounds: int
    ) -> None:
        """`secrets` maps each store's name to the numbers of the secrets to use."""
        self.row = row
        self._secrets = secrets
        self._loader = loader
        self._rounds = rounds
        self.turns: dict[str, list[Turn]] = {store.name: [] for store in stores}
        say(row.what)
        reads = {store.name: self._reads(store) for store in stores}
        for number in range(rounds):
            for store in stores[::-1] if number % 2 else stores:
                with ExitStack() as stack:
                    if row.name == "changes" and isinstance(store, (Fleet, Vault)):
                        stack.enter_context(background_changes(store.change, secrets[store.name], loader.seconds))
                    turn = self._take_turn_with_retries(store, reads[store.name], number)
                self.turns[store.name].append(turn)
                say(f"  {store.name}: {turn.rate:,.0f} a second, {turn.microseconds:,.0f} us each")

    def _reads(self, store: Store) -> list[bytes]:
        """Signs the reads once for all turns, which finish before the signatures expire."""
        if self.row.write_share == 1:
            return []
        reads = build_requests(store, self.row.kind, [0] if self.row.name == "hot" else self._secrets[store.name])
        if self.row.name in ("connections", "crowd"):
            return [read.replace(b"\r\n", b"\r\nConnection: close\r\n", 1) for read in reads]
        return reads

    def _take_turn_with_retries(self, store: Store, reads: list[bytes], number: int) -> Turn:
        """Retries a failed turn twice, except for the Conclave under test, which gets no retry."""
        for _ in range(0 if store.name == OURS else 2):
            try:
                return self._take_turn(store, reads, number)
            except LoadFailed as failure:
                say(f"  once more: {failure}")
        return self._take_turn(store, reads, number)

    def _take_turn(self, store: Store, reads: list[bytes], number: int) -> Turn:
        row = self.row
        so_far = self.turns[store.name]
        if row.name == "first-reads":
            requests = reads[number :: self._rounds]
        elif row.write_share:
            count = int(
                self._loader.seconds
                * (HEADROOM * so_far[-1].rate if so_far else INITIAL_RATE * (1 if row.write_share == 1 else 8))
            )
            writes = build_requests(
                store, "write", random.choices(self._secrets[store.name], k=int(count * row.write_share))
            )
            requests = writes + random.choices(reads, k=count - len(writes))
            random.shuffle(requests)
        else:
            return self._loader.turn(
                store, [random.sample(reads, len(reads)) for _ in store.hosts], again=True, clients=row.clients
            )
        return self._loader.turn(
            store, [requests[node::NODES] for node in range(NODES)], again=False, clients=row.clients
        )

    def typical(self, name: str = OURS) -> Turn:
        return typical(self.turns[name])

    def ratio(self, peer: str, of: Callable[[Turn], float], name: str = OURS) -> float:
        """Returns the median of the per-round ratios, since consecutive turns run under similar machine conditions."""
        return statistics.median(self.ratios(peer, of, name))

    def ratios(self, peer: str, of: Callable[[Turn], float], name: str = OURS) -> list[float]:
        return [of(ours) / of(theirs) for ours, theirs in zip(self.turns[name], self.turns[peer])]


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

    # The machine's openssl.cnf may prefer slow elliptic curves.
    context.set_ecdh_curve("X25519")
    before = sum(map(resident_bytes, fleet.pids))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(connect, range(IDLE_CONNECTIONS)))
    return float(sum(map(resident_bytes, fleet.pids)) - before) / IDLE_CONNECTIONS


def start_peers(names: set[str], place: Path, stack: ExitStack, secrets: int) -> list[Store]:
    peers: list[Store] = []
    if "Vault" in names:
        if prefix := install_packages("vault=2"):
            say("Vault is filled")
            peers.append(Vault(place / "vault", stack, prefix / "bin" / "vault", secrets))
        else:
            say("Vault is left out: there is no micromamba here, which would install it from conda-forge.")
    if "etcd" in names:
        say("etcd is filled")
        peers.append(Etcd(place / "etcd", stack, secrets))
    if "nginx" in names:
        peers.append(Nginx(place / "nginx", stack))
    return peers


def measure_fleet(
    table: Table, place: Path, rows: Sequence[Row], other: Path | None, *, secrets: int, rounds: int, seconds: int
) -> None:
    """`other` is a second Conclave executable to compare with."""
    place.mkdir()
    # Raise the open-file limit for the idle connections.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    loader = LoadRunner(place, seconds)
    contests = []
    bytes_per_connection = 0.0
    with ExitStack() as stack:
        say(f"three nodes get {TEAMS} roles and {secrets:,} secrets")
        fleets = [
            Fleet(OURS, place / "ours", stack, None, secrets),
            *([Fleet(OTHER, place / "other", stack, other, secrets)] if other else []),
        ]
        used = cpu_seconds(fleets[0].pids)
        time.sleep(seconds)
        idle_cores = (cpu_seconds(fleets[0].pids) - used) / seconds
        peers = start_peers({name for row in rows for name in row.peers}, place, stack, secrets)
        are_all_read = False
        for row in rows:
            if row.name != "first-reads" and not are_all_read:
                for fleet in fleets:
                    fleet.read_all(range(secrets))
                are_all_read = True
            if row.name == "crowd":
                bytes_per_connection, *_ = [open_idle_connections(fleet, stack) for fleet in fleets]
            stores = [*fleets, *(peer for peer in peers if peer.name in row.peers)]
            turns = rounds if row.limits else (rounds + 1) // 2
            contests.append(Comparison(row, stores, {store.name: range(secrets) for store in stores}, loader, turns))
        bytes_per_record = fleets[0].metric("conclave_audit_compressed_bytes") / fleets[0].metric(
            "conclave_audit_records_total"
        )
    table.sections += [rates_table(contests), costs_table(contests)]
    memory = add_goals(table, contests)
    if len(rows) == len(ROWS):
        footprint = Footprint(idle_cores, memory, bytes_per_connection, fleets[0].bytes_per_secret, bytes_per_record)
        table.sections.append(sizing({contest.row.name: contest.typical() for contest in contests}, footprint))


def rates_table(contests: Sequence[Comparison]) -> str:
    def compared_with(contest: Comparison, peer: str) -> str:
        return (
            f"{contest.ratio(peer, lambda turn: turn.rate):.1f} times {contest.typical(peer).rate:,.0f}"
            if peer in contest.turns
            else ""
        )

    lines = [
        [
            it.row.what,
            f"{(turn := it.typical()).rate:,.0f}",
            f"{turn.p50_milliseconds:.1f} / {turn.p99_milliseconds:.0f}",
            compared_with(it, "Vault"),
            compared_with(it, "etcd"),
        ]
        for it in contests
    ]
    return markdown(["load", "a second", "p50 / p99, ms", "beside Vault", "beside etcd"], lines)


def costs_table(contests: Sequence[Comparison]) -> str:
    lines = [
        [
            it.row.what,
            f"{(turn := it.typical()).microseconds:,.0f}",
            f"{turn.disk_bytes:,.0f}",
            f"{turn.disk_flushes:.2f}",
            f"{turn.network_bytes:,.0f}",
        ]
        for it in contests
    ]
    return markdown(
        ["one request, on all nodes together", "processor time, µs", "bytes to disk", "syncs", "bytes on the network"],
        lines,
    )


def add_goals(table: Table, contests: Sequence[Comparison]) -> float:
    """Adds the comparisons with goals to the table. Returns the peak memory of any node, in bytes."""
    for contest in contests:
        row = contest.row
        ours = contest.typical()
        for peer in list(contest.turns)[1:]:
            theirs = contest.typical(peer)
            cost = contest.ratio(peer, lambda turn: turn.microseconds)
            figures = (
                f"{row.what}: processor time, us; peer {peer}",
                f"{ours.microseconds:,.0f}",
                f"{theirs.microseconds:,.0f}",
                f"{cost:.2f}",
            )
            if peer == OTHER and row.limits:
                rounds = contest.ratios(peer, lambda turn: turn.microseconds)
                what = f"{figures[0]}; rounds {min(rounds):.2f} to {max(rounds):.2f}"
                table.add(what, *figures[1:], f"<= {row.limits[0]}, goal {row.limits[1]}", cost <= row.limits[0])
            elif peer == OTHER or row.name == "connections":
                table.add(*figures)
            if goal := row.times.get(peer):
                times = contest.ratio(peer, lambda turn: turn.rate)
                what = f"{row.what}: requests/s; peer {peer}"
                table.add(what, f"{ours.rate:,.0f}", f"{theirs.rate:,.0f}", f"{times:.2f}", f">= {goal}", times >= goal)
    memory = max(
        (turn.memory_bytes for contest in contests if contest.row.name != "crowd" for turn in contest.turns[OURS]),
        default=0,
    )
    if memory:
        what = "most memory of a node under these loads, apart from the page cache, MiB"
        table.add(what, f"{memory / 2**20:.0f}", goal=f"< {MEMORY_MIB}", met=memory < MEMORY_MIB * 2**20)
    return memory


def measure_many(table: Table, place: Path, few: int, many: int, *, rounds: int, seconds: int) -> None:
    """Compares the cost of the fleet's reads in a store with many secrets and in one with few."""
    place.mkdir()
    with ExitStack() as stack:
        fleets = []
        secrets = dict[str, Sequence[int]]()
        for name, size in ((OURS, many), ("few", few)):
            say(f"three nodes get {size:,} secrets")
            fleets.append(Fleet(name, place / name, stack, None, size))
            secrets[name] = random.sample(range(size), min(size, SAMPLE_SIZE))
            fleets[-1].read_all(secrets[name])
        contest = Comparison(
            Row("many", f"the fleet reads among {many:,} secrets"), fleets, secrets, LoadRunner(place, seconds), rounds
        )
    ratio = contest.ratio("few", lambda turn: turn.microseconds)
    ours, theirs = (f"{contest.typical(name).microseconds:,.0f}" for name in (OURS, "few"))
    table.add(
        f"{contest.row.what}: processor time, us; peer among {few:,}",
        ours,
        theirs,
        f"{ratio:.2f}",
        f"<= {MANY_RATIO}",
        ratio <= MANY_RATIO,
    )
    table.add(
        f"{contest.row.what}: memory of a node, apart from the page cache, MiB",
        f"{contest.typical().memory_bytes / 2**20:.0f}",
    )
