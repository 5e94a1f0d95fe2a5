"""Runs the commands of `conclave operator snapshot`."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from support.node import Node
from support.operator import conclave
from support.waiting import wait_for


def schedule(node: Node, *options: object) -> dict[str, Any]:
    """Runs `snapshot schedule` with `options` and returns the resulting status."""
    done = conclave("operator", "snapshot", "schedule", "--data-dir", node.data, "--format", "json", *options)
    assert done.returncode == 0, done.stderr
    status: dict[str, Any] = json.loads(done.stdout)
    return status


def drill(node: Node) -> Any:
    return conclave("operator", "snapshot", "drill", "--data-dir", node.data, "--format", "json")


def restore_secret(node: Node, name: str, file: Path, *options: str) -> Any:
    return conclave("operator", "snapshot", "restore-secret", name, "--from", file, "--data-dir", node.data, *options)


def wait_until_shipped(node: Node) -> None:
    """Waits until the backup has every change that the cluster has confirmed."""
    wait_for(lambda: schedule(node).get("lag", {}).get("seconds") == 0, 60, "a backup without lag", every=0.2)
