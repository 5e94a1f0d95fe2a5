"""Runs `conclave import` and collects its results."""

from __future__ import annotations

import json

from support.node import MARKER, Node
from support.operator import conclave


def run_import(node: Node, *arguments: object, **environment: str) -> tuple[int, dict[str, str]]:
    """Returns the exit status and each secret's result. Also checks that the output contains no secret value."""
    done = conclave("import", *arguments, "--format", "json", **{**node.client_environment(), **environment})
    assert done.stdout and MARKER not in done.stdout + done.stderr, done.stderr
    assert done.stderr == "", done.stderr
    secrets = json.loads(done.stdout)["secrets"]
    return done.returncode, {
        secret["name"]: f"{secret['result']} {secret.get('reason', '')}".strip() for secret in secrets
    }
