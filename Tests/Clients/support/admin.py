"""Runs operator commands against a node's data directory."""

from __future__ import annotations

import json
import subprocess

from support.node import Node
from support.operator import conclave


def run_admin(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    """Runs a command with JSON output, and leaves checking the exit status to the caller."""
    return conclave(*arguments, "--data-dir", node.data, "--format", "json")


def admin_json(node: Node, *arguments: object) -> list[dict]:
    """Runs a command, asserts success, and parses each line of its output as JSON."""
    done = run_admin(node, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def admin_output(node: Node, *arguments: object) -> str:
    """Runs a command, asserts success, and returns its text output."""
    done = conclave(*arguments, "--data-dir", node.data)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def cluster_status(node: Node) -> dict:
    return json.loads(run_admin(node, "cluster", "status").stdout)
