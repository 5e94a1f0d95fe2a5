"""How long writes wait when the leader is killed, and when it hands over as planned, with clients at work on every node."""
from __future__ import annotations

import statistics
import threading
import time
import uuid
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Iterator, List, Optional

from support.waiting import wait_for
from support.wire import Closed, Connection

from .clusters import LEADER, Conclave, Door
from .load import value
from .table import Table, say

# What the project promises.
MEDIAN_SECONDS = 1
WORST_SECONDS = 2
HANDOVER_MILLISECONDS = 200

# Between two requests of a client, so that the clients do not take the cores from the nodes.
PAUSE_SECONDS = 0.005
DEADLINE_SECONDS = 60


@dataclass(frozen=True)
class Call:
    began: float
    ended: float
    # With 200.
    is_answered: bool

    @property
    def seconds(self) -> float:
        return self.ended - self.began


class Client:
    """Asks one node, one request after the other."""

    def __init__(self, slot: int, door: Door, writes: bool) -> None:
        self.slot = slot
        self.writes = writes
        self.calls: List[Call] = []
        self._door = door
        self._value = value()

    def _request(self) -> bytes:
        if self.writes:
            name = f"failover/{uuid.uuid4().hex}"
            return self._door.sign("CreateSecret", {"Name": name, "ClientRequestToken": str(uuid.uuid4()), "SecretString": self._value}).render()
        return self._door.sign("GetSecretValue", {"SecretId": "read"}).render()

    def work(self, stop: threading.Event) -> None:
        connection: Optional[Connection] = None
        while not stop.wait(PAUSE_SECONDS):
            request, began = self._request(), time.monotonic()
            try:
                connection = connection or self._door.connect()
                is_answered = connection.exchange(request).status == 200
            except (Closed, OSError):
                if connection:
                    connection.close()
                connection, is_answered = None, False
            self.calls.append(Call(began, time.monotonic(), is_answered))
        if connection:
            connection.close()

    def first_after(self, moment: float) -> Optional[Call]:
        """The first that began after it and was answered."""
        return next((call for call in reversed_until(self.calls, moment) if call.is_answered), None)

    def under_way(self, since: float, until: float) -> List[Call]:
        return [call for call in self.calls if call.ended > since and call.began < until]


def reversed_until(calls: List[Call], moment: float) -> List[Call]:
    """Those that began after it, in their order, without a look at all that came before."""
    start = len(calls)
    while start > 0 and calls[start - 1].began > moment:
        start -= 1
    return calls[start:]


@contextmanager
def clients(conclave: Conclave) -> Iterator[List[Client]]:
    """A writer and a reader at every node."""
    stop = threading.Event()
    working = [
        Client(slot, conclave.door_of(node), writes) for slot, node in conclave.cluster.nodes.items() for writes in (True, False)
    ]
    threads = [threading.Thread(target=client.work, args=(stop,)) for client in working]
    for thread in threads:
        thread.start()
    try:
        wait_for(lambda: all(client.first_after(0) for client in working), DEADLINE_SECONDS, "a first answer to every client")
        yield working
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def measure_kills(table: Table, conclave: Conclave, times: int) -> None:
    say(f"kill -9 of the leader, {times} times")
    waits, reads, failed = [], [], 0
    with clients(conclave) as working:
        for _ in range(times):
            conclave.cluster.wait_until_healthy()
            leader = conclave.node(LEADER)
            others = [client for client in working if client.slot != leader.slot]
            killed = time.monotonic()
            leader.kill()

            def written() -> List[Call]:
                return [call for client in others if client.writes for call in [client.first_after(killed)] if call]

            first = min(call.ended for call in wait_for(written, DEADLINE_SECONDS, "a write after the leader was killed"))
            waits.append(first - killed)
            for client in others:
                wait_for(lambda: client.first_after(first), DEADLINE_SECONDS, "an answer of every node that is left")
                calls = client.under_way(killed, first)
                failed += sum(not call.is_answered for call in calls)
                if not client.writes:
                    reads.append(max(call.seconds for call in calls))
            say(f"  {waits[-1]:.2f} s until a write; longest read meanwhile {max(reads[-2:]):.2f} s")
            leader.start()
            leader.wait_until_serving()
    middle, worst = statistics.median(waits), max(waits)
    table.add(
        f"3 nodes: from kill -9 of the leader to the next acknowledged write, {times} times: median / worst, s", f"{middle:.2f} / {worst:.2f}",
        goal=f"< {MEDIAN_SECONDS} / {WORST_SECONDS}", met=middle < MEDIAN_SECONDS and worst < WORST_SECONDS,
    )
    table.add("… linearizable reads on the other nodes meanwhile, the longest of each: median / worst, s", f"{statistics.median(reads):.2f} / {max(reads):.2f}")
    table.add("… requests to the other nodes that failed meanwhile", f"{failed}")


def measure_handovers(table: Table, conclave: Conclave, times: int) -> None:
    say(f"planned hand-over, {times} times")
    longest, failed = [], 0
    with clients(conclave) as working:
        for _ in range(times):
            conclave.cluster.wait_until_healthy()
            old = conclave.node(LEADER)
            began = time.monotonic()
            conclave.cluster.run_on_any_node(lambda data: conclave.cluster.program.transfer(data, None))
            ended = time.monotonic()
            wait_for(lambda: conclave.node(LEADER) is not old, DEADLINE_SECONDS, "another leader")
            calls = []
            for client in working:
                wait_for(lambda: client.first_after(ended), DEADLINE_SECONDS, "an answer of every node after the hand-over")
                calls += client.under_way(began, ended)
            longest.append(max(call.seconds for call in calls) * 1e3)
            failed += sum(not call.is_answered for call in calls)
            say(f"  longest request {longest[-1]:.0f} ms")
    middle, worst = statistics.median(longest), max(longest)
    table.add(
        f"3 nodes: planned hand-over, {times} times, the longest request of any client meanwhile: median / worst, ms", f"{middle:.0f} / {worst:.0f}",
        goal=f"< {HANDOVER_MILLISECONDS}", met=worst < HANDOVER_MILLISECONDS,
    )
    table.add("… requests that failed meanwhile", f"{failed}", goal="0", met=failed == 0)
