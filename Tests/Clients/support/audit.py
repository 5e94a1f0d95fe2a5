"""Helpers that read the audit trail as an operator does."""

from __future__ import annotations

import json
import os
from pathlib import Path

from support.admin import admin_json, run_admin
from support.metrics import metrics
from support.node import Node
from support.waiting import wait_for

AUDITED = ("--audit", "true", "--ops-listen", "127.0.0.1:0")


def records(node: Node, *options: object) -> list[dict]:
    return admin_json(node, "audit", "export", *options)


# Waits until the trail has records of `action`, and returns them.
def wait_for_records(node: Node, action: str, *options: object) -> list[dict]:
    return wait_for(lambda: records(node, "--action", action, *options), 60, f"a record of {action}", every=0.3)


def verification_results(node: Node) -> list[dict]:
    return json.loads(run_admin(node, "audit", "verify").stdout)["nodes"]


def wait_until_anchored(node: Node) -> None:
    wait_for(lambda: metrics(node)["conclave_audit_unanchored_records"] == 0, 60, "the anchor", every=0.2)


def assert_not_stored(node, *texts):
    stored = b"".join(file.read_bytes() for file in (node.data / "audit").glob("*.records"))
    assert not any((node.data / "audit").glob("*.packed")), "these would have to be unpacked"
    assert stored and not any(text.encode() in stored for text in texts)


def force_new_file(node: Node) -> None:
    """Changes the current audit file's length, which makes the node abandon it and start a new one."""
    os.truncate(max((node.data / "audit").glob("*.records")), 5 << 20)


def block_audit_writes(node: Node) -> Path:
    """Makes audit writes fail until the returned directory is deleted."""
    obstacle = node.data / "audit" / "next"
    obstacle.mkdir()
    force_new_file(node)
    return obstacle
