"""Measures what copying the audit trail adds to the cost of a read, summed over all nodes of a cluster."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from support.cluster import Cluster
from support.metrics import metrics
from support.node import Node, executable
from support.waiting import wait_for

from .audit import medians
from .instructions import Valgrind
from .load import cpu_seconds, value, wrk
from .table import Table, say

NODES = 3
CONNECTIONS = 64
# The number of connections under valgrind.
SLOW_CONNECTIONS = 16
FLOOR = 1.15
GOAL = 1.05
TIMEOUT_SECONDS = 600


def measure_copy_time(table: Table, place: Path, rounds: int, seconds: int) -> None:
    """Loads two clusters alternately. A turn ends once its audit records have been copied."""
    with ExitStack() as stack:
        clusters = [
            Cluster(place / f"copy-time-{is_copying}", options=node_options(is_copying)) for is_copying in (True, False)
        ]
        for cluster in clusters:
            stack.callback(cluster.end)
            cluster.start(NODES).client().create_secret(Name="read", SecretString=value())
        say(f"{rounds} rounds of reads with and without copies")
        # The first round warms up.
        turns = [
            [read_time(it, place, seconds, is_copying=it is clusters[0]) for it in clusters] for _ in range(rounds + 1)
        ][1:]
    copying, alone, ratio, spread = medians(turns)
    table.add(
        f"GetSecretValue: processor time over {NODES} nodes, us; peer: without copies of the audit trail; {spread}",
        f"{copying:.1f}",
        f"{alone:.1f}",
        f"{ratio:.3f}",
        f"<= {FLOOR}, goal {GOAL}",
        ratio <= FLOOR,
    )


def read_time(cluster: Cluster, place: Path, seconds: int, *, is_copying: bool) -> float:
    """Returns the CPU microseconds per read, summed over all nodes."""
    leader = cluster.leader()
    pids = [node.pid for node in cluster.nodes]
    before = cpu_seconds(pids)
    request = leader.sign("GetSecretValue", {"SecretId": "read"}).render()
    load = wrk(
        leader.endpoint, [request], place, again=True, seconds=seconds, threads=1, pids=pids, connections=CONNECTIONS
    )
    if is_copying:
        wait_for(
            lambda: metrics(leader)["conclave_audit_uncopied_records"] == 0, TIMEOUT_SECONDS, "the copies", every=0.5
        )
    return 1e6 * (cpu_seconds(pids) - before) / load.count


def node_options(is_copying: bool) -> list[str]:
    return [
        "--event-loops",
        "1",
        "--ops-listen",
        "127.0.0.1:0",
        *([] if is_copying else ["--audit-copy-keep-bytes", "0"]),
    ]


def measure_copies(table: Table, place: Path, reads: int) -> None:
    """`reads` must be enough to fill several trail files, so that the cost of compressing them is included."""
    tool = Valgrind(place)
    program = tool.prepare(executable(), 0)
    copying, alone = (instructions_per_read(tool, place, program, reads, is_copying) for is_copying in (True, False))
    table.add(
        f"GetSecretValue, {SLOW_CONNECTIONS} connections: instructions a request over {NODES} "
        "nodes; peer: without copies of the audit trail",
        f"{copying:,.0f}",
        f"{alone:,.0f}",
        f"{copying / alone:.3f}",
        f"<= {FLOOR}, goal {GOAL}",
        copying / alone <= FLOOR,
    )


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
    cluster = Cluster(folder, program, node_options(is_copying))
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
            wait_for(
                lambda: metrics(leader)["conclave_audit_uncopied_records"] == 0, TIMEOUT_SECONDS, "the copies", every=2
            )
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
        for _time in range(times):
            wait_for(lambda: node.call("GetSecretValue", {"SecretId": "read"}).status == 200, TIMEOUT_SECONDS, "a read")

    with ThreadPoolExecutor(SLOW_CONNECTIONS) as pool:
        list(pool.map(read, range(SLOW_CONNECTIONS)))
