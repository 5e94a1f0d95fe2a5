"""What the audit trail costs, beside the same nodes without one, in turns; and how fast it is searched."""
from __future__ import annotations

import shutil
import statistics
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from support.audit import metrics, told
from support.cluster import Cluster
from support.functions import user_clients
from support.node import Node

from .load import CONNECTIONS, Load, create_secrets, secret_name, secrets_for_puts, signed_puts, wrk
from .table import Table, say

SECRETS = 1_000
# More than any node takes in a second.
PUTS_PER_SECOND = 15_000
PIPELINED = 16
# Where a process has its memory makes a tenth of its speed, and holds until it ends. So the nodes are new after so many rounds.
ROUNDS_PER_PROCESS = 2
RATE, TIMES, SEARCH_SECONDS = 0.85, 1.1, 2


def start(place: Path, stack: ExitStack, count: int, loops: int, is_on: bool) -> Cluster:
    cluster = Cluster(place, options=["--audit", str(is_on), "--event-loops", str(loops), "--ops-listen", "127.0.0.1:0"])
    stack.callback(cluster.end)
    create_secrets(cluster.start(count).leader(), range(SECRETS))
    return cluster


def reads(node: Node) -> list[bytes]:
    return [node.sign("GetSecretValue", {"SecretId": secret_name(number)}).render() for number in range(SECRETS)]


def measure_costs(table: Table, place: Path, nodes: int, loops: int, rounds: int, seconds: int) -> None:
    def puts(node: Node) -> list[bytes]:
        count = PUTS_PER_SECOND * seconds
        return signed_puts(node, secrets_for_puts(node, count, f"put-{time.monotonic_ns()}"), count)

    def load(cluster: Cluster, requests: Callable[[Node], list[bytes]]) -> Load:
        leader, pids = cluster.leader(), [node.pid for node in cluster.nodes]
        return wrk(leader.endpoint, requests(leader), place, again=requests is reads, seconds=seconds, threads=loops, pids=pids)

    rates: dict[bool, list[float]] = {True: [], False: []}
    costs: dict[bool, list[float]] = {True: [], False: []}
    for first in range(0, rounds, ROUNDS_PER_PROCESS):
        say(f"{nodes} node(s) with and without an audit trail, from round {first + 1} of {rounds}")
        with ExitStack() as stack:
            clusters = {is_on: start(place / "audit" / str(is_on), stack, nodes, loops, is_on) for is_on in rates}
            # Not counted: the first read of each secret is a long one, and a new trail fills its reserve.
            for cluster in clusters.values():
                load(cluster, reads)
            turns = [is_on for number in range(first, min(first + ROUNDS_PER_PROCESS, rounds)) for is_on in (number % 2 == 0, number % 2 == 1)]
            for is_on in turns:
                rates[is_on].append(load(clusters[is_on], reads).requests_per_second)
            for is_on in turns:
                writes = load(clusters[is_on], puts)
                costs[is_on].append(writes.server_cores / writes.requests_per_second * 1e6)
        shutil.rmtree(place / "audit")

    what = f"{nodes} node(s) with a trail, {CONNECTIONS} connections; peer without"
    on, off, ratio = medians(rates)
    table.add(f"reads a second, {what}", f"{on:,.0f}", f"{off:,.0f}", f"{ratio:.3f}", f">= {RATE}", ratio >= RATE)
    on, off, ratio = medians(costs)
    table.add(f"processor time of a write, us, {what}", f"{on:.0f}", f"{off:.0f}", f"{ratio:.3f}", f"<= {TIMES}", ratio <= TIMES)


def medians(figures: dict[bool, list[float]]) -> list[float]:
    """With a trail, without one, and of the ratios of the rounds."""
    on, off = figures[True], figures[False]
    return [statistics.median(each) for each in (on, off, [ours / theirs for ours, theirs in zip(on, off)])]


def measure_search(table: Table, place: Path, loops: int, records: int) -> None:
    """Of real reads. What is rare stands at the far end, and once in each few seconds' worth."""
    with ExitStack() as stack:
        [node] = start(place / "audit-search", stack, 1, loops, True).nodes
        node.client().create_secret(Name="rare", SecretString="x")
        user = user_clients(node, "secretsmanager:GetSecretValue")
        say(f"{records:,} records")
        while (count := metrics(node)["conclave_audit_records_total"]) < records:
            user().get_secret_value(SecretId="rare")
            requests = reads(node)
            bundles = [b"".join(requests[first:first + PIPELINED]) for first in range(0, SECRETS - PIPELINED, PIPELINED)]
            wrk(node.endpoint, bundles, place, again=True, seconds=3, threads=loops, pids=[node.pid])
        table.add("bytes of a record on disk, compressed", f"{metrics(node)['conclave_audit_bytes'] / count:.0f}")
        searches = {
            "a rare secret": ("--secret", "rare"), "a busy secret": ("--secret", secret_name(7)),
            "a rare principal": ("--principal", user("sts").get_caller_identity()["Arn"])}
        for what, options in searches.items():
            began = time.monotonic()
            found = len(told(node, "audit", "search", *options))
            taken = time.monotonic() - began
            row = f"search of {count:,.0f} records for {what}, {found} shown, s"
            table.add(row, f"{taken:.2f}", "", "", f"< {SEARCH_SECONDS}", taken < SEARCH_SECONDS)
        began = time.monotonic()
        told(node, "audit", "verify")
        table.add("check of them all, s", f"{time.monotonic() - began:.1f}")
