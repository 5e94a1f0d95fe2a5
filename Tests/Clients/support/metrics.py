"""Reads the Prometheus metrics of a node."""

from __future__ import annotations

import urllib.request

from support.node import Node


def metrics_text(node: Node) -> str:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{(node.data / 'ops-address').read_text().strip()}/metrics", timeout=30) as page:
        return page.read().decode()


def metrics(node: Node) -> dict[str, float]:
    samples = [line.rsplit(" ", 1) for line in metrics_text(node).splitlines() if not line.startswith("#")]
    return {name: float(value) for name, value in samples}


def refused_requests(node: Node) -> dict:
    """Counts failed requests by operation and outcome. A foreign key, a foreign token and a call of S3 all fail."""
    counts = metrics(node).items()
    return {name: n for name, n in counts if name.startswith("conclave_requests_total") and n and '"ok"' not in name}
