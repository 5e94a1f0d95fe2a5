"""Measures what the audit trail and its copies cost, and the speed of audit searches."""

from __future__ import annotations

import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from support.admin import admin_json
from support.cluster import Cluster
from support.functions import user_clients
from support.metrics import metrics
from support.node import Node, executable
from support.waiting import wait_for

from .clusters import NODES
from .compare import add_ratio, alternate, request_cost
from .load import cpu_seconds, create_secrets, load_all, secret_name, secrets_for_puts, signed_puts, value, wrk
from .table import Table, say
from .valgrind import Valgrind

SECRETS = 1_000
# Higher than the write rate that one event loop can sustain.
PUTS_PER_SECOND = 15_000
PIPELINE_DEPTH = 16
SEARCH_SECONDS = 2
METRICS = ("--ops-listen", "127.0.0.1:0")
NO_COPIES = ("--audit-copy-keep-bytes", "0")
COPIES_RATIO_MAX = 1.15
# The number of connections under valgrind.
SLOW_CONNECTIONS = 16
TIMEOUT_SECONDS = 600


def start_cluster(place: Path, stack: ExitStack, count: int, loops: int, *options: str) -> Cluster:
    cluster = Cluster(place, options=["--event-loops", str(loops), *METRICS, *options])
    stack.callback(cluster.end)
    leader = cluster.start(count).leader()
    create_secrets(leader, range(SECRETS))
    # Warm up, since the day's first read of a secret also writes its access date.
    load_all(leader, "GetSecretValue", [{"SecretId": secret_name(number)} for number in range(SECRETS)])
    return cluster


def read_requests(node: Node) -> list[bytes]:
    return [node.sign("GetSecretValue", {"SecretId": secret_name(number)}).render() for number in range(SECRETS)]


def wait_until_copied(node: Node, every: float) -> None:
    wait_for(lambda: metrics(node)["conclave_audit_uncopied_records"] == 0, TIMEOUT_SECONDS, "the copies", every=every)


def measure_costs(table: Table, place: Path, *, rounds: int, seconds: int, loops: int) -> None:
    """Uses new nodes in each turn, since a process's memory layout affects its speed for its whole lifetime."""

    def turn(variant: tuple[int, str]) -> tuple[float, float]:
        """Returns the reads a second, and the processor microseconds of a write."""
        with ExitStack() as stack:
            stack.callback(shutil.rmtree, place / "nodes")
            cluster = start_cluster(place / "nodes", stack, variant[0], loops, "--audit", variant[1])
            leader, pids = cluster.leader(), [node.pid for node in cluster.nodes]
            url, count = leader.endpoint, PUTS_PER_SECOND * loops * seconds
            reads = wrk(url, read_requests(leader), place, again=True, seconds=seconds, threads=loops, pids=pids)
            puts = signed_puts(leader, secrets_for_puts(leader, count, "put"), count)
            cost = request_cost(url, pids, puts, place, again=False, seconds=seconds, loops=loops)
        return reads.requests_per_second, cost

    for nodes in (1, NODES):
        say(f"{nodes} node(s) with and without an audit trail, {rounds} rounds")
        on, off = (zip(*turns) for turns in alternate([(nodes, "true"), (nodes, "false")], turn, rounds))
        for what, ours, theirs in zip(("reads a second", "processor time of a write, µs"), on, off):
            add_ratio(table, f"{nodes} node(s) with a trail: {what}; peer without", ours, theirs)


def measure_search(table: Table, place: Path, *, loops: int, records: int) -> None:
    """Searches a trail of real reads. The rare secret and principal appear at the trail's start, then once per few
    seconds of load.
    """
    with ExitStack() as stack:
        [node] = start_cluster(place / "audit-search", stack, 1, loops).nodes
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


def measure_copy_time(table: Table, place: Path, *, rounds: int, seconds: int) -> None:
    """A turn ends once its audit records have been copied."""
    with ExitStack() as stack:
        copying = start_cluster(place / "copying", stack, NODES, 1)
        alone = start_cluster(place / "alone", stack, NODES, 1, *NO_COPIES)

        def cost(cluster: Cluster) -> float:
            leader, pids = cluster.leader(), [node.pid for node in cluster.nodes]
            before = cpu_seconds(pids)
            load = wrk(
                leader.endpoint, read_requests(leader)[:1], place, again=True, seconds=seconds, threads=1, pids=pids
            )
            if cluster is copying:
                wait_until_copied(leader, every=0.5)
            return (cpu_seconds(pids) - before) / load.count * 1e6

        say(f"{rounds} rounds of reads with and without copies")
        # The first round warms up.
        ours, theirs = (costs[1:] for costs in alternate([copying, alone], cost, rounds + 1))
    what = f"a read with copies of the trail: processor time of {NODES} nodes, µs; peer without"
    add_ratio(table, what, ours, theirs, COPIES_RATIO_MAX)


def measure_copy_instructions(table: Table, place: Path, *, reads: int) -> None:
    """Needs a quiet machine, or the nodes under valgrind keep losing their leader.

    The default number of reads fills several trail files, so that the cost of compressing them is included.
    """
    tool = Valgrind(place)
    program = tool.prepare(executable(), 0)
    ours, theirs = ([instructions_per_read(tool, place, program, reads, it)] for it in (True, False))
    what = f"a read with copies of the trail: instructions of {NODES} nodes; peer without"
    add_ratio(table, what, ours, theirs, COPIES_RATIO_MAX)


def instructions_per_read(tool: Valgrind, place: Path, program: str, reads: int, is_copying: bool) -> float:
    """Runs two clusters for the same time and reads from only one.

    The difference cancels out startup, shutdown and periodic work, which valgrind would overweight about fiftyfold.
    """
    say(f"{reads:,} reads under valgrind, {'with' if is_copying else 'without'} copies")
    busy, seconds = count_instructions(
        tool, place / f"copies-{is_copying}-busy", program, is_copying, reads=reads, seconds=0
    )
    idle, _ = count_instructions(
        tool, place / f"copies-{is_copying}-idle", program, is_copying, reads=0, seconds=seconds
    )
    return (busy - idle) / reads


def count_instructions(
    tool: Valgrind, folder: Path, program: str, is_copying: bool, *, reads: int, seconds: float
) -> tuple[int, float]:
    """Runs a cluster for at least `seconds`. Returns its instruction count and how long it served."""
    cluster = Cluster(folder, program, ["--event-loops", "1", *METRICS, *([] if is_copying else NO_COPIES)])
    try:
        cluster.start(NODES).client().create_secret(Name="read", SecretString=value())
        reports = [node.directory / "valgrind.log" for node in cluster.nodes]
        for node in cluster.nodes:
            node.stop()
        for node, report in zip(cluster.nodes, reports):
            tool.start(node, report, wait=False)
        wait_for(
            lambda: all((node.data / "address").exists() for node in cluster.nodes),
            TIMEOUT_SECONDS,
            "the nodes",
            every=1,
        )
        for node in cluster.nodes:
            node.wait_until_serving()
        cluster.wait_until_healthy()
        leader = cluster.leader()
        began = time.monotonic()
        # One extra read per connection, so that both clusters incur the cost of connecting and of a first read.
        read_with_retries(leader, reads // SLOW_CONNECTIONS + 1)
        if is_copying:
            wait_until_copied(leader, every=2)
        time.sleep(max(0.0, began + seconds - time.monotonic()))
        served = time.monotonic() - began
        for node in cluster.nodes:
            node.stop()
        return sum(map(tool.counted, reports)), served
    finally:
        cluster.end()


def read_with_retries(node: Node, times: int) -> None:
    """Reads `times` times on each connection. Retries, since nodes under valgrind occasionally lose their leader."""

    def read(_: int) -> None:
        wait_for(lambda: node.call("GetSecretValue", {"SecretId": "read"}).status == 200, TIMEOUT_SECONDS, "a read")

    with ThreadPoolExecutor(SLOW_CONNECTIONS) as pool:
        # One task for each read, so that an interruption cancels the rest.
        list(pool.map(read, range(times * SLOW_CONNECTIONS)))
