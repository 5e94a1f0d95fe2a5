"""Helpers for tests that make very many changes."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from support.node import Node

# Terraform's default parallelism.
PARALLEL = 10


def in_parallel(call, arguments):
    with ThreadPoolExecutor(PARALLEL) as pool:
        return list(pool.map(call, arguments))


@pytest.fixture(scope="module")
def quiet_node(tmp_path_factory):
    new_node = Node(tmp_path_factory.mktemp("large"), log_level="info")
    new_node.init()
    try:
        yield new_node.start()
    finally:
        new_node.end()
