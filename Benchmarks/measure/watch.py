"""Measures watch latency, the cost of idle watchers, and how long the command line takes to read a secret."""

from __future__ import annotations

import json
import os
import resource
import selectors
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from support.node import REPOSITORY, executable, plain_environment, resident_bytes
from support.wire import Connection, tls_context

from .clusters import FOLLOWER, LEADER, Conclave, Door
from .load import cpu_seconds, create_secrets, secret_name, token, value
from .table import Table, say

WRITES_PER_ROUND = 30
# The same long-poll duration that Conclave's own clients use.
WAIT_SECONDS = 10
# Time for a watch call to reach its node and start waiting.
SETTLE_SECONDS = 0.02

CORE_PERCENT_GOAL = 2
CORE_PERCENT_FLOOR = 10
MEMORY_MIB_GOAL = 300
MEMORY_MIB_FLOOR = 1024
SPEEDUP_GOAL = 20
SPEEDUP_FLOOR = 5
# The static client's time for `secret get`, relative to that of release 0.9.0.
CLIENT_RATIO_GOAL = 0.5


def measure_watch(table: Table, place: Path, *, sizes: list[int], rounds: int, seconds: int) -> None:
    watchers = max(sizes)
    with ExitStack() as stack:
        conclave = Conclave(place / "conclave", stack)
        say(f"3 nodes with {watchers:,} secrets")
        create_secrets(conclave.door(LEADER), range(watchers))
        count = rounds * WRITES_PER_ROUND
        # A follower learns of a commit later than the leader, so measure both directions.
        measure_lag(table, conclave, LEADER, FOLLOWER, range(count), watchers)
        measure_lag(table, conclave, FOLLOWER, LEADER, range(count, 2 * count), watchers)
        measure_get(table, conclave.door(FOLLOWER), rounds)
        measure_idle(table, conclave, watchers, seconds)


def watch_call(door: Door, name: str, **members: Any) -> bytes:
    body = json.dumps({"SecretIds": [name], **members}).encode()
    signer = replace(door.signer, service="conclave")
    return bytes(signer.sign(None, body, host=door.host, signed=[("X-Amz-Target", "Conclave.WatchSecrets")]).render())


def read_success(connection: Connection) -> Any:
    answer = connection.read_answer()
    assert answer.status == 200, answer
    return answer.json


def current_cursor(door: Door, connection: Connection) -> str:
    connection.send(watch_call(door, secret_name(0)))
    return str(read_success(connection)["Cursor"])


def put_call(door: Door, name: str, number: int) -> bytes:
    members = {"SecretId": name, "ClientRequestToken": token(10**9 + number), "SecretString": value()}
    return bytes(door.sign("PutSecretValue", members).render())


def measure_lag(
    table: Table, conclave: Conclave, writer_role: str, watcher_role: str, numbers: range, secrets: int
) -> None:
    writer_door = conclave.door(writer_role)
    watcher_door = conclave.door(watcher_role)
    writes = []
    lags = []
    with writer_door.connect() as writer, watcher_door.connect() as watcher:
        cursor = current_cursor(watcher_door, watcher)
        for number in numbers:
            name = secret_name(number % secrets)
            put = put_call(writer_door, name, number)
            watcher.send(watch_call(watcher_door, name, Cursor=cursor))
            time.sleep(SETTLE_SECONDS)
            began = time.perf_counter()
            writer.send(put)
            written = read_success(writer)
            answered = time.perf_counter()
            notification = read_success(watcher)
            lags.append(1000 * (time.perf_counter() - answered))
            writes.append(1000 * (answered - began))
            assert [change["VersionId"] for change in notification["Changes"]] == [written["VersionId"]], notification
            cursor = notification["Cursor"]
    ratio = statistics.median(lags) / statistics.median(writes)
    table.add(
        f"from a write's answer by {writer_role} until a watcher on {watcher_role} knows, median / p99, ms",
        median_and_p99(lags),
        f"the write: {median_and_p99(writes)}",
        f"{ratio:.2f}",
        goal="< 1",
        met=ratio < 1,
    )


def median_and_p99(times: list[float]) -> str:
    return f"{statistics.median(times):.2f} / {statistics.quantiles(times, n=100, method='inclusive')[98]:.2f}"


def measure_get(table: Table, door: Door, rounds: int) -> None:
    environment = plain_environment(
        AWS_ENDPOINT_URL=f"https://{door.host}",
        AWS_CA_BUNDLE=door.ca_file,
        AWS_DEFAULT_REGION=door.signer.region,
        AWS_ACCESS_KEY_ID=door.signer.access_key_id,
        AWS_SECRET_ACCESS_KEY=door.signer.secret_access_key,
        AWS_CONFIG_FILE=os.devnull,
        AWS_SHARED_CREDENTIALS_FILE=os.devnull,
        AWS_EC2_METADATA_DISABLED="true",
        NO_PROXY="127.0.0.1",
    )

    def run(command: list[str]) -> tuple[float, bytes]:
        began = time.perf_counter()
        printed = subprocess.run(
            command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, check=True
        ).stdout
        return 1000 * (time.perf_counter() - began), printed.strip()

    aws = [
        str(Path(sys.executable).with_name("aws")),
        "secretsmanager",
        "get-secret-value",
        "--query",
        "SecretString",
        "--output",
        "text",
    ]
    # The first round warms the caches of both commands and is discarded.
    turns = [
        (run([executable(), "secret", "get", "read"]), run([*aws, "--secret-id", "read"])) for _ in range(rounds + 1)
    ][1:]
    assert all(ours[1] == theirs[1] for ours, theirs in turns), "the two commands print different values"
    our_time, their_time = (statistics.median(turn[side][0] for turn in turns) for side in (0, 1))
    ratio = their_time / our_time
    table.add(
        "`conclave secret get`, whole process, ms",
        f"{our_time:.1f}",
        f"AWS CLI: {their_time:.0f}",
        f"{ratio:.1f}",
        goal=f">= {SPEEDUP_GOAL} (floor {SPEEDUP_FLOOR})",
        met=ratio >= SPEEDUP_GOAL,
    )

    client = Path(executable()).with_name("conclave-client")
    if not client.exists():
        say(f"the static client is left out: there is no {client}")
        return
    old = subprocess.check_output([REPOSITORY / "Cluster" / "previous", "--0.9", "--build"], text=True).strip()
    turns = [
        (run([str(client), "secret", "get", "read"]), run([old, "secret", "get", "read"]))
        for _ in range(5 * rounds + 1)
    ][1:]
    assert all(ours[1] == theirs[1] for ours, theirs in turns), "the two releases print different values"
    our_time, their_time = (statistics.median(turn[side][0] for turn in turns) for side in (0, 1))
    ratio = our_time / their_time
    table.add(
        "`conclave-client secret get`, whole process, ms",
        f"{our_time:.1f}",
        f"release 0.9.0: {their_time:.1f}",
        f"{ratio:.2f}",
        goal=f"<= {CLIENT_RATIO_GOAL}",
        met=ratio <= CLIENT_RATIO_GOAL,
    )


class IdleWatchers:
    """A set of watchers, each with its own connection and secret. Each calls again when its long poll ends."""

    def __init__(self, door: Door, stack: ExitStack) -> None:
        self.heard: list[str] = []
        self._door = door
        self._stack = stack
        self._context = tls_context(door.ca_file)
        self._selector = stack.enter_context(selectors.DefaultSelector())
        with door.connect() as connection:
            self._first_cursor = current_cursor(door, connection)

    def add(self, number: int) -> None:
        """Adds a watcher. Initial waits are staggered, so that calls are spread evenly from the start."""
        host, _, port = self._door.host.rpartition(":")
        connection = self._stack.enter_context(Connection((host, int(port)), self._context))
        self._selector.register(connection.socket, selectors.EVENT_READ, (connection, secret_name(number)))
        # This call also consumes the TLS session tickets, which would make the socket look readable.
        connection.send(watch_call(self._door, secret_name(number), Cursor=self._first_cursor, WaitSeconds=0))
        cursor = read_success(connection)["Cursor"]
        connection.send(
            watch_call(self._door, secret_name(number), Cursor=cursor, WaitSeconds=1 + number % WAIT_SECONDS)
        )

    def serve(self, seconds: float) -> int:
        """Renews finished watch calls for `seconds`. Returns how many finished."""
        end = time.monotonic() + seconds
        calls = 0
        while True:
            for key, _ in self._selector.select(max(0, end - time.monotonic())):
                connection, name = key.data
                answer = read_success(connection)
                self.heard += [change["Name"] for change in answer["Changes"]]
                connection.send(watch_call(self._door, name, Cursor=answer["Cursor"], WaitSeconds=WAIT_SECONDS))
                calls += 1
            if time.monotonic() >= end:
                return calls


def measure_idle(table: Table, conclave: Conclave, count: int, seconds: int) -> None:
    node = conclave.node(FOLLOWER)
    door = conclave.door_of(node)
    # Raise the open-file limit only now, so that the nodes do not inherit it.
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with ExitStack() as stack:
        watchers = IdleWatchers(door, stack)

        def cost(seconds: float) -> tuple[float, float, float]:
            """Returns the node's CPU use in percent of a core, its memory in MiB, and the calls per second."""
            began = time.monotonic()
            used = cpu_seconds([node.pid])
            calls = watchers.serve(seconds)
            took = time.monotonic() - began
            return 100 * (cpu_seconds([node.pid]) - used) / took, resident_bytes(node.pid) / 2**20, calls / took

        core_alone, memory_alone, _ = cost(seconds / 3)
        say(f"{count:,} watchers connect")
        for number in range(count):
            watchers.add(number)
            watchers.serve(0)
        watchers.serve(1)
        core, memory, rate = cost(seconds)
        with door.connect() as writer:
            writer.send(put_call(door, secret_name(count - 1), -1))
            read_success(writer)
        watchers.serve(1)
        assert watchers.heard == [secret_name(count - 1)], f"the watchers heard of {watchers.heard}"
    what = f"a follower with {count:,} idle watchers"
    table.add(
        f"{what}, which call {rate:.0f} times a second, % of a core",
        f"{core:.1f}",
        f"without them: {core_alone:.1f}",
        goal=f"<= {CORE_PERCENT_GOAL} (floor {CORE_PERCENT_FLOOR})",
        met=core <= CORE_PERCENT_GOAL,
    )
    table.add(
        f"{what}, MiB",
        f"{memory:.0f}",
        f"without them: {memory_alone:.0f}",
        goal=f"<= {MEMORY_MIB_GOAL} (floor {MEMORY_MIB_FLOOR})",
        met=memory <= MEMORY_MIB_GOAL,
    )
