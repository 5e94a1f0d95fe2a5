"""What the holds of running programs cost three nodes: processor time, log entries and audit records."""

from __future__ import annotations

import heapq
import json
import random
import time
import uuid
from contextlib import ExitStack
from pathlib import Path

from support.functions import register
from support.metrics import metrics
from support.wire import Connection, tls_context

from .clusters import NODES
from .fleet import TEAMS, Fleet
from .load import cpu_seconds, raise_file_limit, wait_until_quiet
from .table import Table, say
from .watch import read_success

IDLE_SECONDS = 20
# The longest period that a node asks for.
CONNECT_SECONDS = 160
# Longer than the delay with which a node stores an audit record.
SETTLE_SECONDS = 10
CONNECTION_SECONDS = 3600
# An answer is read this late, so that no holder waits for another's.
READ_DELAY_SECONDS = 1
CORE_PERCENT_GOAL = 10
WRITTEN = ("conclave_raft_commit_index", "conclave_audit_records_total")


class Holders:
    """Each has its own connection, session and host, and renews as `conclave run` does."""

    def __init__(self, fleet: Fleet, count: int, stack: ExitStack) -> None:
        self._fleet = fleet
        self._context = tls_context(fleet.ca_file)
        self._connections: dict[int, Connection] = {}
        stack.callback(self._close)
        self._versions = [fleet.current_version(team) for team in range(TEAMS)]
        self._random = random.Random(count)
        # A heap of the time of each holder's next step, its number, and the time of its call if that awaits the answer.
        self._steps = [(CONNECT_SECONDS * number / count, number, -1.0) for number in range(count)]
        self._seconds = 0.0

    def _close(self) -> None:
        for connection in self._connections.values():
            connection.close()

    def run(self, seconds: float) -> int:
        """Makes all calls that are due in this time, also if that takes longer. Returns their number."""
        origin, call_count = time.monotonic() - self._seconds, 0
        self._seconds += seconds
        while self._steps[0][0] < self._seconds:
            due, number, called = heapq.heappop(self._steps)
            time.sleep(max(0, origin + due - time.monotonic()))
            if called < 0:
                self._call(number)
                call_count += 1
                heapq.heappush(self._steps, (due + READ_DELAY_SECONDS, number, due))
                continue
            period = read_success(self._connections[number])["RenewSeconds"] * self._random.uniform(0.9, 1)
            if self._random.random() < period / CONNECTION_SECONDS:
                self._connections.pop(number).close()
            heapq.heappush(self._steps, (called + period, number, -1.0))
        time.sleep(max(0, origin + self._seconds - time.monotonic()))
        return call_count

    def _call(self, number: int) -> None:
        if number not in self._connections:
            host, _, port = self._fleet.hosts[number % NODES].partition(":")
            self._connections[number] = Connection((host, int(port)), self._context)
        self._connections[number].send(self._fleet.hold_request(number, self._versions[number % TEAMS]))


def written(fleet: Fleet) -> list[float]:
    samples = [metrics(node) for node in fleet.nodes]
    return [max(it[WRITTEN[0]] for it in samples), sum(it[WRITTEN[1]] for it in samples)]


def start_rotation(fleet: Fleet) -> None:
    """The nodes then list all holders from time to time, for their findings. Without a runner, it writes no more."""
    secrets = fleet.client("secretsmanager")
    login = {"engine": "postgres", "host": "db.example.org", "username": "app", "password": uuid.uuid4().hex}
    secrets.create_secret(Name="login", SecretString=json.dumps(login))
    secrets.rotate_secret(
        SecretId="login",
        RotationLambdaARN=register(fleet, "conclave.postgresql-single-user"),
        RotationRules={"AutomaticallyAfterDays": 30},
    )


def measure_holders(table: Table, place: Path, *, sizes: list[int], seconds: int) -> None:
    count = max(sizes)
    with ExitStack() as stack:
        fleet = Fleet("this build", place / "fleet", stack, None, TEAMS)
        fleet.renew_sessions(per_team=max(1, count // TEAMS))
        start_rotation(fleet)
        raise_file_limit()
        holders = Holders(fleet, count, stack)
        wait_until_quiet(fleet.pids)
        used = cpu_seconds(fleet.pids)
        time.sleep(IDLE_SECONDS)
        idle = (cpu_seconds(fleet.pids) - used) / IDLE_SECONDS
        say(f"{count:,} holders connect")
        holders.run(CONNECT_SECONDS + SETTLE_SECONDS)
        say("  they renew")
        before, used, began = written(fleet), cpu_seconds(fleet.pids), time.monotonic()
        call_count = holders.run(seconds)
        # Divides by the time in which the calls were due, so that a slow load generator does not flatter the result.
        added = 100 * (cpu_seconds(fleet.pids) - used - idle * (time.monotonic() - began)) / seconds
        entries, records = (after - former for after, former in zip(written(fleet), before))
        used = cpu_seconds(fleet.pids)
        held_count = fleet.holder_count()
        query_milliseconds = 1000 * (cpu_seconds(fleet.pids) - used)
    assert held_count == count, f"the cluster knows {held_count} holders"
    table.add(
        f"{count:,} holders add to three nodes, % of a core",
        f"{added:.1f}",
        f"without holders: {100 * idle:.1f}",
        goal=f"< {CORE_PERCENT_GOAL}",
        met=added < CORE_PERCENT_GOAL,
    )
    table.add("… renewals a second", f"{call_count / seconds:.0f}")
    table.add("… log entries / audit records", f"{entries:.0f} / {records:.0f}", goal="0", met=entries == records == 0)
    table.add("… one list of all holders, ms of processor time", f"{query_milliseconds:.0f}")
