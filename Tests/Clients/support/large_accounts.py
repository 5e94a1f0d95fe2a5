"""Helpers for tests that make very many changes."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

# Terraform's default parallelism.
PARALLEL = 10


def in_parallel(call, arguments):
    with ThreadPoolExecutor(PARALLEL) as pool:
        return list(pool.map(call, arguments))
