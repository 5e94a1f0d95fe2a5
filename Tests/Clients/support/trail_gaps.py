"""Helpers that take records out of the audit trail in the ways that happen in operation."""

from __future__ import annotations

from support.metrics import metrics
from support.node import Node
from support.waiting import wait_for


def prune_trail(node: Node) -> None:
    """Restarts a cluster's only node with a size limit that deletes all its records so far."""
    node.stop()
    files = list((node.data / "audit").glob("0*"))
    node.start(same_port=True, options=["--audit-keep-bytes", "1"])
    stems = {file.stem for file in files}
    wait_for(lambda: not stems & {file.stem for file in (node.data / "audit").glob("0*")}, 60, "the deletion")
    wait_for(lambda: metrics(node)["conclave_audit_needed_bytes"], 60, "the housekeeping")
