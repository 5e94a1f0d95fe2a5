"""Measures watch latency, and how long the command line takes to read a secret."""

from __future__ import annotations

import json
import os
import statistics
import subprocess
import sys
import time
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

from support.node import executable, plain_environment
from support.wire import Connection

from .clusters import FOLLOWER, LEADER, Conclave, Door
from .compare import p99
from .load import create_secrets, secret_name, token, value
from .table import Table, say

WRITES_PER_ROUND = 30
# Time for a watch call to reach its node and start waiting.
SETTLE_SECONDS = 0.02

SPEEDUP_GOAL = 20
SPEEDUP_FLOOR = 5


def measure_watch(table: Table, place: Path, *, secrets: int, rounds: int) -> None:
    with ExitStack() as stack:
        conclave = Conclave(place / "conclave", stack)
        say(f"3 nodes with {secrets:,} secrets")
        create_secrets(conclave.door(LEADER), range(secrets))
        count = rounds * WRITES_PER_ROUND
        # A follower learns of a commit later than the leader, so measure both directions.
        measure_lag(table, conclave, LEADER, FOLLOWER, range(count), secrets)
        measure_lag(table, conclave, FOLLOWER, LEADER, range(count, 2 * count), secrets)
        measure_get(table, conclave.door(FOLLOWER), rounds)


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
    return f"{statistics.median(times):.2f} / {p99(times):.2f}"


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
