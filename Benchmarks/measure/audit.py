"""Measures the audit trail's overhead against identical nodes without a trail, and the speed of audit searches."""

from __future__ import annotations

import shutil
import statistics
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

from support.admin import admin_json
from support.cluster import Cluster
from support.functions import user_clients
from support.metrics import metrics
from support.node import Node

from .load import CONNECTIONS, create_secrets, secret_name, secrets_for_puts, signed_puts, wrk
from .table import Table, say
from .turns import TURN_SECONDS, WARM_TURNS, Contender, Totals, take_turns

SECRETS = 1_000
# Higher than the write rate that one event loop can sustain.
PUTS_PER_SECOND = 15_000
PIPELINE_DEPTH = 16
SEARCH_SECONDS = 2


def start_cluster(place: Path, stack: ExitStack, count: int, loops: int, is_on: bool) -> Cluster:
    cluster = Cluster(
        place, options=["--audit", str(is_on), "--event-loops", str(loops), "--ops-listen", "127.0.0.1:0"]
    )
    stack.callback(cluster.end)
    create_secrets(cluster.start(count).leader(), range(SECRETS))
    return cluster


def read_requests(node: Node) -> list[bytes]:
    return [node.sign("GetSecretValue", {"SecretId": secret_name(number)}).render() for number in range(SECRETS)]


def measure_costs(table: Table, place: Path, nodes: int, loops: int, rounds: int, seconds: int) -> None:
    """Uses new nodes in each round, since a process's memory layout affects its speed for its whole lifetime."""

    def put_requests(node: Node) -> list[bytes]:
        count = int(PUTS_PER_SECOND * loops * (seconds + WARM_TURNS * TURN_SECONDS))
        return signed_puts(node, secrets_for_puts(node, count, "put"), count)

    def turns(clusters: list[Cluster], requests: Callable[[Node], list[bytes]]) -> list[Totals]:
        leaders = [cluster.leader() for cluster in clusters]
        contenders = [
            Contender(leader.endpoint, [node.pid for node in it.nodes], requests(leader))
            for it, leader in zip(clusters, leaders)
        ]
        return take_turns(contenders, place, again=requests is read_requests, seconds=seconds, threads=loops)

    rates: list[list[float]] = []
    costs: list[list[float]] = []
    for _ in range(2 * rounds):
        say(f"{nodes} node(s) with and without an audit trail, round {len(rates) + 1} of {rounds}")
        with ExitStack() as stack:
            # The clusters swap places each round, so that neither is always started and loaded first.
            order = -1 if len(rates) % 2 else 1
            clusters = [
                start_cluster(place / "audit" / str(is_on), stack, nodes, loops, is_on)
                for is_on in (True, False)[::order]
            ]
            leaders = [cluster.leader() for cluster in clusters]
            read = turns(clusters, read_requests)
            written = turns(clusters, put_requests)
            # Discard the round if a leader changed: after a machine stall, the load may have gone to a follower.
            if leaders == [cluster.leader() for cluster in clusters]:
                rates.append([work.rate for work in read[::order]])
                costs.append([work.microseconds for work in written[::order]])
        shutil.rmtree(place / "audit")
        if len(rates) == rounds:
            break
    else:
        raise SystemExit("leaders changed in more than half of the rounds: measure on a quieter machine")

    what = f"{nodes} node(s) with a trail, {CONNECTIONS} connections; peer without"
    on, off, ratio, spread = medians(rates)
    table.add(f"reads a second, {what}; {spread}", f"{on:,.0f}", f"{off:,.0f}", f"{ratio:.3f}")
    on, off, ratio, spread = medians(costs)
    table.add(f"processor time of a write, us, {what}; {spread}", f"{on:.0f}", f"{off:.0f}", f"{ratio:.3f}")


def medians(rounds: list[list[float]]) -> tuple[float, float, float, str]:
    """Returns the medians with a trail and without one, the median ratio per round, and the range of those ratios as
    text.
    """
    ratios = [on / off for on, off in rounds]
    on, off = (statistics.median(figures) for figures in zip(*rounds))
    return on, off, statistics.median(ratios), f"rounds {min(ratios):.2f} to {max(ratios):.2f}"


def measure_search(table: Table, place: Path, loops: int, records: int) -> None:
    """Searches a trail of real reads. The rare secret and principal appear at the trail's start, then once per few
    seconds of load.
    """
    with ExitStack() as stack:
        [node] = start_cluster(place / "audit-search", stack, 1, loops, True).nodes
        node.client().create_secret(Name="rare", SecretString="x")
        user = user_clients(node, "secretsmanager:GetSecretValue")
        say(f"{records:,} records")
        while (count := metrics(node)["conclave_audit_records_total"]) < records:
            user().get_secret_value(SecretId="rare")
            requests = read_requests(node)
            bundles = [
                b"".join(requests[first : first + PIPELINE_DEPTH])
                for first in range(0, SECRETS - PIPELINE_DEPTH, PIPELINE_DEPTH)
            ]
            wrk(node.endpoint, bundles, place, again=True, seconds=3, threads=loops, pids=[node.pid])
        table.add("bytes of a record on disk, compressed", f"{metrics(node)['conclave_audit_bytes'] / count:.0f}")
        searches = {
            "a rare secret": ("--secret", "rare"),
            "a busy secret": ("--secret", secret_name(7)),
            "a rare principal": ("--principal", user("sts").get_caller_identity()["Arn"]),
        }
        for what, options in searches.items():
            began = time.monotonic()
            found = len(admin_json(node, "audit", "search", *options))
            taken = time.monotonic() - began
            row = f"search of {count:,.0f} records for {what}, {found} shown, s"
            table.add(row, f"{taken:.2f}", "", "", f"< {SEARCH_SECONDS}", taken < SEARCH_SECONDS)
        began = time.monotonic()
        admin_json(node, "audit", "verify")
        table.add("check of them all, s", f"{time.monotonic() - began:.1f}")
