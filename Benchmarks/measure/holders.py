"""What the holds of running programs cost three nodes: processor time, log entries and audit records."""

from __future__ import annotations

import json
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

RENEW_SECONDS = 20
# A holder opens a new connection every five minutes, to follow changes of DNS.
RENEWALS_PER_CONNECTION = 15
CORE_PERCENT_GOAL = 10
# Longer than the delay with which a node stores the last use of a role.
SETTLE_SECONDS = 65
WRITTEN = ("conclave_raft_commit_index", "conclave_audit_records_total")


class Holders:
    """Each has its own connection, session and host. Their renewals are spread evenly over time and the nodes."""

    def __init__(self, fleet: Fleet, count: int, stack: ExitStack) -> None:
        self._fleet = fleet
        self._count = count
        self._context = tls_context(fleet.ca_file)
        self._connections: dict[int, Connection] = {}
        stack.callback(self._close)
        self._versions = [fleet.current_version(team) for team in range(TEAMS)]
        self._call_count = 0

    def _close(self) -> None:
        for connection in self._connections.values():
            connection.close()

    def connect(self) -> None:
        """Takes as many periods as the load generator needs, so that it never delays a renewal by much."""
        while len(self._connections) < self._count:
            before = len(self._connections)
            self.renew(RENEW_SECONDS)
            assert len(self._connections) > before, f"this machine cannot renew more than {before} holders"

    def renew(self, seconds: float) -> float:
        """Returns the calls that were made, as a share of those that were due."""
        due_count = round(seconds * self._count / RENEW_SECONDS)
        began = time.monotonic()
        for turn in range(due_count):
            spare_seconds = began + turn * seconds / due_count - time.monotonic()
            time.sleep(max(0, spare_seconds))
            period, number = divmod(self._call_count, self._count)
            self._call_count += 1
            old = self._connections.get(number)
            if old is None and spare_seconds < -1:
                continue
            if old is None or (period + number // NODES) % RENEWALS_PER_CONNECTION == 0:
                if old:
                    old.close()
                host, _, port = self._fleet.hosts[number % NODES].partition(":")
                self._connections[number] = Connection((host, int(port)), self._context)
            self._connections[number].send(self._fleet.hold_request(number, self._versions[number % TEAMS]))
            read_success(self._connections[number])
        return min(1, seconds / (time.monotonic() - began))


def written(fleet: Fleet) -> list[float]:
    samples = [metrics(node) for node in fleet.nodes]
    return [max(it[WRITTEN[0]] for it in samples), sum(it[WRITTEN[1]] for it in samples)]


def schedule_rotation(fleet: Fleet) -> None:
    """The nodes then list all holders from time to time, for their findings."""
    secrets = fleet.client("secretsmanager")
    login = {"engine": "postgres", "host": "db.example.org", "username": "app", "password": uuid.uuid4().hex}
    secrets.create_secret(Name="login", SecretString=json.dumps(login))
    secrets.rotate_secret(
        SecretId="login",
        RotationLambdaARN=register(fleet, "conclave.postgresql-single-user"),
        RotationRules={"AutomaticallyAfterDays": 30},
        RotateImmediately=False,
    )


def measure_holders(table: Table, place: Path, *, sizes: list[int], seconds: int) -> None:
    count = max(sizes)
    with ExitStack() as stack:
        fleet = Fleet("this build", place / "fleet", stack, None, TEAMS)
        fleet.renew_sessions(per_team=max(1, count // TEAMS))
        schedule_rotation(fleet)
        raise_file_limit()
        holders = Holders(fleet, count, stack)
        wait_until_quiet(fleet.pids)
        used = cpu_seconds(fleet.pids)
        time.sleep(RENEW_SECONDS)
        idle = 100 * (cpu_seconds(fleet.pids) - used) / RENEW_SECONDS
        say(f"{count:,} holders connect")
        holders.connect()
        holders.renew(SETTLE_SECONDS)
        say("  they renew")
        before, used = written(fleet), cpu_seconds(fleet.pids)
        pace = holders.renew(seconds)
        # Counts the time in which the calls were due, so that a slow load generator does not flatter the result.
        added = 100 * (cpu_seconds(fleet.pids) - used) / seconds - idle / pace
        entries, records = (after - former for after, former in zip(written(fleet), before))
        used = cpu_seconds(fleet.pids)
        held_count = fleet.holder_count()
        query_milliseconds = 1000 * (cpu_seconds(fleet.pids) - used)
    assert held_count == count, f"the cluster knows {held_count} holders"
    table.add(
        f"{count:,} holders add to three nodes, % of a core",
        f"{added:.1f}",
        f"without holders: {idle:.1f}",
        goal=f"< {CORE_PERCENT_GOAL}",
        met=added < CORE_PERCENT_GOAL,
    )
    table.add("… log entries / audit records", f"{entries:.0f} / {records:.0f}", goal="0", met=entries == records == 0)
    table.add("… one list of all holders, ms of processor time", f"{query_milliseconds:.0f}")
