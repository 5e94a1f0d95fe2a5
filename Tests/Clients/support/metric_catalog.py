"""Collects the help text, type and labels of every metric from a temporary cluster, for Tests/Checks/reference.py."""

from __future__ import annotations

import re
import socket
import tempfile
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path

from harness.network import free_ports
from harness.system import NotInTime, wait_for
from support.cluster import Cluster
from support.metrics import metrics_text
from support.node import REPOSITORY, Node
from support.operator import conclave

TIMEOUT_SECONDS = 60


@dataclass
class Metric:
    help: str
    type: str
    labels: set[str] = field(default_factory=set)


def declared_names() -> set[str]:
    """Returns the metric names in the sources. A node omits a metric without samples, so no scrape shows that one is
    missing.
    """
    return {
        name
        for file in (REPOSITORY / "Sources").rglob("*.swift")
        if "MetricsPage" in (text := file.read_text())
        for name in re.findall(r'\badd\(\s*"([a-z]+_\w+)",', text)
    }


def add_scrape(text: str, metrics: dict[str, Metric]) -> None:
    for name, help_text, kind, samples in re.findall(
        r"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)\n((?:\w.*\n)*)", text, re.M
    ):
        labels = set(re.findall(r'[{,](\w+)="', samples)) - {"le"}
        metrics.setdefault(name, Metric(help_text, kind)).labels |= labels


def run_on(node: Node, *arguments: object) -> str:
    done = conclave(*arguments, "--data-dir", node.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


def start_node_with_all_metrics(stack: ExitStack) -> Node:
    """Starts a node with a peer, a syslog server, a snapshot schedule and a paired region."""
    directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
    syslog_port = stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
    cluster = Cluster(directory, options=["--ops-listen", "127.0.0.1:0", "--audit-syslog", f"127.0.0.1:{syslog_port}"])
    stack.callback(cluster.end)
    node = cluster.start(2).nodes[0]
    run_on(node, "operator", "snapshot", "schedule", "--every", "1d")

    other = Node(directory / "other-region", region="eu-west-1", peer_address=f"127.0.0.1:{free_ports(1)[0]}")
    stack.callback(other.end)
    other.init("--peer-listen", other.peer_address)
    token = directory / "token"
    token.touch(0o600)
    token.write_text(run_on(other.start(), "region", "token", "create"))
    run_on(node, "region", "add", other.region, "--endpoint", other.peer_address, "--token-file", token)
    return node


def collect_metrics() -> dict[str, Metric]:
    expected = declared_names()
    metrics: dict[str, Metric] = {}
    with ExitStack() as stack:
        node = start_node_with_all_metrics(stack)

        def has_all_metrics() -> bool:
            add_scrape(metrics_text(node), metrics)
            return expected <= metrics.keys()

        with suppress(NotInTime):
            wait_for(has_all_metrics, TIMEOUT_SECONDS, "all metrics")
    missing = sorted(expected - metrics.keys())
    assert not missing, f"the node never served {missing}; extend start_node_with_all_metrics"
    return metrics
