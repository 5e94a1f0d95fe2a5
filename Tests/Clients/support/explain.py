"""Runs `conclave access explain`."""

from __future__ import annotations

import json
import subprocess

from support.node import Node
from support.operator import conclave

READ = "secretsmanager:GetSecretValue"


def run_explain(node: Node, principal: str, action: str, resource: str, *more: str) -> subprocess.CompletedProcess:
    return conclave(
        "access",
        "explain",
        "--data-dir",
        node.data,
        "--principal",
        principal,
        "--action",
        action,
        "--resource",
        resource,
        *more,
    )


def explain(node: Node, principal: str, action: str, resource: str, *more: str) -> dict:
    done = run_explain(node, principal, action, resource, *more, "--format", "json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)
