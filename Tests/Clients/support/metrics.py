"""Reads the Prometheus metrics of a node."""

from __future__ import annotations

import urllib.request

from support.node import Node


def metrics(node: Node) -> dict[str, float]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(f"http://{(node.data / 'ops-address').read_text().strip()}/metrics", timeout=30) as page:
        samples = [line.rsplit(" ", 1) for line in page.read().decode().splitlines() if not line.startswith("#")]
    return {name: float(value) for name, value in samples}
