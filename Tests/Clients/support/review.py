"""Runs the commands of an access review, and reads their JSON and CSV."""

from __future__ import annotations

import csv
import io
import json
import subprocess
import time
from collections.abc import Callable
from datetime import datetime, timezone
from functools import partial

from support.node import Node
from support.operator import conclave

Runner = Callable[..., subprocess.CompletedProcess]


def as_root(node: Node) -> Runner:
    return partial(conclave, **node.client_environment())


def on_node(node: Node) -> Runner:
    return lambda *words: conclave(*words, "--data-dir", node.data)


def report(run: Runner, *words: object, status: int = 0) -> dict:
    done = run(*words, "--format", "json")
    assert done.returncode == status, done.stderr
    return json.loads(done.stdout)


def sheet(run: Runner, *words: object) -> list[dict]:
    done = run(*words, "--format", "csv")
    assert done.returncode == 0, done.stderr
    return list(csv.DictReader(io.StringIO(done.stdout)))


def moment() -> str:
    """Returns a time that is after all earlier records, and before all later ones."""
    time.sleep(0.002)
    text = datetime.now(timezone.utc).isoformat(timespec="milliseconds")
    time.sleep(0.002)
    return text
