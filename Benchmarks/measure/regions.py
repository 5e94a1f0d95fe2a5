"""Measures cross-region replication: replica lag, catch-up speed, and the cost for the primary's nodes."""

from __future__ import annotations

import json
import statistics
import subprocess
import threading
import time
import uuid
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from harness.network import free_ports
from harness.proxy import LinkProxies, inspectable_prefix
from support.node import Node, executable, plain_environment
from support.waiting import wait_for

from .clusters import LEADER, Conclave
from .compare import add_ratio, alternate
from .load import cpu_seconds, load_all, token, value, without_trail
from .table import Table, say

REGION = "eu-west-1"
# A secret can hold only about 100 versions, so the writes are spread over this many secrets.
BUSY_SECRETS = 1_000
RATES = (100, 1_000)
TICK_SECONDS = 0.01
IN_FLIGHT_MAX = 100
PROBERS = 4
LAG_SECONDS = 1
CATCH_UP_SECONDS = 15
FINISH_SECONDS = 0.8
DEADLINE_SECONDS = 120


class Regions:
    """A three-node region with the primary secrets, and a one-node region with their replicas."""

    def __init__(
        self, place: Path, stack: ExitStack, round_trip_seconds: float = 0, home: Conclave | None = None
    ) -> None:
        """With an existing `home`, the other region has default settings. Otherwise neither has an audit trail."""
        # Registered first, so that it stops after the nodes have closed their connections.
        proxies = LinkProxies(round_trip_seconds / 2)
        stack.callback(proxies.stop)
        self.home = home or Conclave(place / "home", stack)
        (port,) = free_ports(1)
        self.away = Node(
            place / "away",
            region=REGION,
            peer_address=f"127.0.0.1:{port}",
            options=[] if home else without_trail(),
            log_level="info",
        )
        stack.callback(self.away.end)
        # A replica belongs to the same account as its primary, so both regions need the same account ID.
        with self.home.door(LEADER).connect() as connection:
            arn = connection.exchange(
                self.home.door(LEADER).sign("DescribeSecret", {"SecretId": "read"}).render()
            ).json["ARN"]
        self.away.account = arn.split(":")[4]
        signer = self.home.door(LEADER).signer
        self.away.access_key_id = signer.access_key_id
        self.away.secret_access_key = signer.secret_access_key
        endpoint = self.away.peer_address
        if round_trip_seconds:
            endpoint = proxies.add(1, self.away.peer_address)
            self.away.options += ["--peer-advertise", endpoint]
        self.away.init("--peer-listen", endpoint)
        self.away.start(through=inspectable_prefix())
        file = place / "token"
        file.touch(0o600)
        file.write_text(self.operate(self.away.data, "token", "create"))
        self.operate(self.home_data, "add", REGION, "--endpoint", endpoint, "--token-file", str(file))

    @property
    def home_data(self) -> Path:
        return self.home.node(LEADER).data

    @staticmethod
    def operate(data: Path, *arguments: str) -> str:
        done = subprocess.run(
            [executable(), "region", *arguments, "--data-dir", str(data)],
            env=plain_environment(),
            capture_output=True,
            text=True,
            check=True,
        )
        return done.stdout

    def share_accounts(self) -> None:
        self.operate(self.home_data, "accounts", "share", REGION)
        self.operate(self.away.data, "accounts", "follow", self.home.door(LEADER).signer.region)

        def is_following() -> bool:
            shown = json.loads(self.operate(self.away.data, "accounts", "show", "--format", "json"))
            return all(row["state"] == "follows" for row in shown["accounts"])

        wait_for(is_following, DEADLINE_SECONDS, "the accounts to follow")

    def pause(self) -> None:
        self.operate(self.home_data, "pause", REGION)

    def resume(self) -> None:
        self.operate(self.home_data, "resume", REGION)

    def is_caught_up(self) -> bool:
        """Whether the replica region has received every change."""
        regions = json.loads(self.operate(self.home_data, "list", "--format", "json"))["regions"]
        return all(row["pending_changes"] == 0 for row in regions)

    def wait_until_caught_up(self) -> None:
        wait_for(self.is_caught_up, DEADLINE_SECONDS, "the replicas to have every change")

    def create(self, prefix: str, count: int, *, replicated: bool = True) -> list[str]:
        names = [f"{prefix}/{number:06d}" for number in range(count)]
        more = {"AddReplicaRegions": [{"Region": REGION}]} if replicated else {}
        text = value()
        load_all(
            self.home.door(LEADER),
            "CreateSecret",
            [
                {"Name": name, "ClientRequestToken": token(number), "SecretString": text, **more}
                for number, name in enumerate(names)
            ],
        )
        return names

    def write_each(self, names: Sequence[str]) -> None:
        text = value()
        bodies = [{"SecretId": name, "ClientRequestToken": str(uuid.uuid4()), "SecretString": text} for name in names]
        load_all(self.home.door(LEADER), "PutSecretValue", bodies)


def measure_regions(table: Table, place: Path, *, rounds: int, seconds: int, changes: int) -> None:
    with ExitStack() as stack:
        regions = Regions(place, stack)
        measure_lag(table, regions, seconds)
        measure_catching_up(table, regions, changes)
        measure_cost(table, regions, rounds, changes // 5)


# ---------------------------------------------------------------- lag


def measure_lag(table: Table, regions: Regions, seconds: int) -> None:
    busy = regions.create("busy", BUSY_SECRETS)
    for rate in RATES:
        say(f"replicas under {rate} writes a second")
        regions.wait_until_caught_up()
        with background_writes(regions, busy, rate) as count:
            lags = sorted(probe(regions, f"lag/{rate}", seconds))
            written = count()
        median = statistics.median(lags)
        p99 = lags[len(lags) * 99 // 100]
        table.add(
            "2 regions: from a write's answer until its replica has it, at "
            f"{written / seconds:.0f} writes a second; median / p99, ms",
            f"{median * 1e3:.0f} / {p99 * 1e3:.0f}",
            goal=f"p99 < {LAG_SECONDS * 1e3:.0f}",
            met=p99 < LAG_SECONDS,
        )


@contextmanager
def background_writes(regions: Regions, names: Sequence[str], rate: int) -> Iterator[Callable[[], int]]:
    """Writes at `rate` in the background, as far as the nodes keep up. Yields a function that returns the
    count so far.
    """
    door = regions.home.door(LEADER)
    text = value()
    stop = threading.Event()
    written = 0

    def work() -> None:
        nonlocal written
        began = time.monotonic()
        with door.connect() as connection:
            while not stop.wait(TICK_SECONDS):
                due = range(written, min(int((time.monotonic() - began) * rate), written + IN_FLIGHT_MAX))
                bodies = [
                    {
                        "SecretId": names[number % len(names)],
                        "ClientRequestToken": str(uuid.uuid4()),
                        "SecretString": text,
                    }
                    for number in due
                ]
                connection.send(b"".join(door.sign("PutSecretValue", body).render() for body in bodies))
                for _ in bodies:
                    answer = connection.read_answer()
                    assert answer.status == 200, answer
                written = due.stop

    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(work)
        try:
            yield lambda: written
        finally:
            stop.set()
        done.result()


def probe(regions: Regions, prefix: str, seconds: int, *, by_rule: bool = False) -> list[float]:
    """Repeatedly creates a replicated secret and polls until its replica is readable. Returns the lags in seconds."""
    door = regions.home.door(LEADER)
    until = time.monotonic() + seconds
    lags: list[float] = []

    def work(prober: int) -> None:
        with door.connect() as home, regions.away.connect() as away:
            number = 0
            while time.monotonic() < until:
                name = f"{prefix}/{prober}/{number}"
                number = number + 1
                made = {
                    "Name": name,
                    "SecretString": "x",
                    "ClientRequestToken": token(number),
                    **({} if by_rule else {"AddReplicaRegions": [{"Region": REGION}]}),
                }
                assert home.exchange(door.sign("CreateSecret", made).render()).status == 200
                answered = time.monotonic()
                while away.exchange(regions.away.sign("GetSecretValue", {"SecretId": name}).render()).status != 200:
                    assert time.monotonic() < answered + DEADLINE_SECONDS, f"{name} does not arrive"
                    time.sleep(0.002)
                lags.append(time.monotonic() - answered)

    with ThreadPoolExecutor(PROBERS) as pool:
        list(pool.map(work, range(PROBERS)))
    return lags


# ---------------------------------------------------------------- catch-up after a pause, and CPU cost


def measure_catching_up(table: Table, regions: Regions, changes: int) -> None:
    say(f"{changes:,} secrets change while the region is paused")
    names = regions.create("late", changes)
    regions.wait_until_caught_up()
    regions.pause()
    regions.write_each(names)
    regions.resume()
    began = time.monotonic()
    regions.wait_until_caught_up()
    taken = time.monotonic() - began
    table.add(
        f"2 regions: {changes:,} changed secrets caught up, s",
        f"{taken:.1f}",
        goal=f"< {CATCH_UP_SECONDS}",
        met=taken < CATCH_UP_SECONDS,
    )


def measure_cost(table: Table, regions: Regions, rounds: int, count: int) -> None:
    replicated = regions.create("cost/replicated", count)
    local = regions.create("cost/local", count, replicated=False)
    what = "2 regions: processor time of a replicated write on the primary's three nodes, µs; peer one that is not"
    add_ratio(table, what, *write_costs(regions, rounds, replicated, local))


def write_costs(
    regions: Regions, rounds: int, first: Sequence[str], second: Sequence[str]
) -> tuple[list[float], list[float]]:
    """Returns the CPU microseconds of a write to each set of secrets, for each round.

    Writes each secret once per round, so that no two writes are merged into one delivery.
    """
    regions.wait_until_caught_up()

    def cost(names: Sequence[str]) -> float:
        """Includes the background work that the writes cause on the primary's nodes."""
        before = cpu_seconds(regions.home.pids)
        regions.write_each(names)

        # A status query costs the nodes as much as dozens of writes. Both variants therefore get the same time to
        # finish, and the query runs after the CPU time is read.
        def finished() -> float:
            time.sleep(FINISH_SECONDS)
            taken = cpu_seconds(regions.home.pids) - before
            return taken if regions.is_caught_up() else 0

        return float(wait_for(finished, DEADLINE_SECONDS, "the replicas to have every change")) / len(names) * 1e6

    say(f"the cost of a write, {rounds} rounds")
    first_costs, second_costs = alternate([first, second], cost, rounds)
    return first_costs, second_costs
