"""Context managers that start a node, a cluster or paired regions, and end them even if the setup or the test fails."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from support.cluster import Cluster
from support.node import Node
from support.regions import Regions


@contextmanager
def running_node(directory: Path, **options: Any) -> Iterator[Node]:
    node = Node(directory, **options)
    try:
        node.init()
        yield node.start()
    finally:
        node.end()


@contextmanager
def running_cluster(directory: Path, count: int = 3, **options: Any) -> Iterator[Cluster]:
    cluster = Cluster(directory, **options)
    try:
        yield cluster.start(count)
    finally:
        cluster.end()


@contextmanager
def running_regions(directory: Path, *arguments: Any, **options: Any) -> Iterator[Regions]:
    regions = Regions(directory, *arguments, **options)
    try:
        yield regions
    finally:
        # Kill the nodes, since a graceful stop would wait for the clients' open connections.
        for node in regions.nodes:
            node.kill()
        regions.end()
