"""Measures what clients on every node notice when the leader hands over, and when a node joins."""

from __future__ import annotations

import statistics
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from support.waiting import wait_for
from support.wire import Closed, Connection

from .clusters import LEADER, Conclave, Door
from .load import load_all, token, value
from .table import Table, say

HANDOVER_MILLISECONDS = 200
STATE_BYTES = 1 << 30
# The maximum size of a secret.
SECRET_BYTES = 65_536
# The pause between a client's requests, which leaves the cores to the nodes.
PAUSE_SECONDS = 0.005
TIMEOUT_SECONDS = 600


@dataclass(frozen=True)
class Call:
    began: float
    ended: float
    succeeded: bool


class Client:
    """Sends one request after the other to one node."""

    def __init__(self, door: Door, writes: bool) -> None:
        self.calls: list[Call] = []
        self._door = door
        self._writes = writes
        self._value = value()

    def _request(self) -> bytes:
        if self._writes:
            name = str(uuid.uuid4())
            members = {"Name": f"new/{name}", "ClientRequestToken": name, "SecretString": self._value}
            return bytes(self._door.sign("CreateSecret", members).render())
        return bytes(self._door.sign("GetSecretValue", {"SecretId": "read"}).render())

    def run(self, stop: threading.Event) -> None:
        connection: Connection | None = None
        while not stop.wait(PAUSE_SECONDS):
            request, began = self._request(), time.monotonic()
            try:
                connection = connection or self._door.connect()
                succeeded = connection.exchange(request).status == 200
            except (Closed, OSError):
                if connection:
                    connection.close()
                connection, succeeded = None, False
            self.calls.append(Call(began, time.monotonic(), succeeded))
        if connection:
            connection.close()


def wait_for_success(clients: list[Client], after: float) -> None:
    """Waits until each client's latest call began after this time and succeeded."""
    wait_for(
        lambda: all(it.calls and it.calls[-1].began > after and it.calls[-1].succeeded for it in clients),
        TIMEOUT_SECONDS,
        "an answer to every client",
    )


def disruption(clients: list[Client], began: float, ended: float) -> tuple[float, int]:
    """Returns the milliseconds of the longest call that overlaps this period, and the number of failed ones."""
    wait_for_success(clients, ended)
    calls = [call for client in clients for call in client.calls if call.ended > began and call.began < ended]
    return max(call.ended - call.began for call in calls) * 1e3, sum(not call.succeeded for call in calls)


@contextmanager
def running_clients(conclave: Conclave) -> Iterator[list[Client]]:
    """Runs a writer and a reader for every node."""
    stop = threading.Event()
    nodes = conclave.cluster.nodes.values()
    clients = [Client(conclave.door_of(node), writes) for node in nodes for writes in (True, False)]
    threads = [threading.Thread(target=client.run, args=(stop,)) for client in clients]
    for thread in threads:
        thread.start()
    try:
        wait_for_success(clients, 0)
        yield clients
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def measure_handovers(table: Table, place: Path, *, rounds: int) -> None:
    say(f"planned hand-over, {rounds} times")
    with ExitStack() as stack:
        conclave = Conclave(place / "nodes", stack)
        cluster = conclave.cluster
        clients = stack.enter_context(running_clients(conclave))

        def hand_over() -> tuple[float, int]:
            cluster.wait_until_healthy()
            old = conclave.node(LEADER)
            began = time.monotonic()
            cluster.run_on_any_node(lambda data: cluster.program.transfer(data, None))
            ended = time.monotonic()
            wait_for(lambda: conclave.node(LEADER) is not old, TIMEOUT_SECONDS, "another leader")
            return disruption(clients, began, ended)

        longest, failed = zip(*(hand_over() for _ in range(rounds)))
    table.add(
        f"3 nodes: planned hand-over, {rounds} times, the longest request of any client meanwhile: median / worst, ms",
        f"{statistics.median(longest):.0f} / {max(longest):.0f}",
        goal=f"< {HANDOVER_MILLISECONDS}",
        met=max(longest) < HANDOVER_MILLISECONDS,
    )
    table.add("… requests that failed meanwhile", f"{sum(failed)}", goal="0", met=sum(failed) == 0)


def measure_join(table: Table, place: Path) -> None:
    count = STATE_BYTES // SECRET_BYTES
    say(f"a fourth node joins, with {count:,} secrets of {SECRET_BYTES:,} B to fetch")
    text = "x" * SECRET_BYTES
    secrets = [{"Name": f"join/{it:06d}", "ClientRequestToken": token(it), "SecretString": text} for it in range(count)]
    with ExitStack() as stack:
        conclave = Conclave(place / "nodes", stack)
        load_all(conclave.door(LEADER), "CreateSecret", secrets, depth=1)
        clients = stack.enter_context(running_clients(conclave))
        began = time.monotonic()
        conclave.cluster.begin_join().wait_until_serving(TIMEOUT_SECONDS)
        conclave.cluster.wait_until_healthy(TIMEOUT_SECONDS)
        ended = time.monotonic()
        longest, failed = disruption(clients, began, ended)
    table.add("1 GiB of secrets: from the start of a fourth node until it votes, s", f"{ended - began:.1f}")
    table.add("… the longest of the requests meanwhile, ms", f"{longest:.0f}")
    table.add("… requests that failed meanwhile", f"{failed}", goal="0", met=failed == 0)
