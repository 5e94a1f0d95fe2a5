"""Two regions that share their accounts, as a standby rule requires."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.node import Node
from support.regions import ARRIVES_SECONDS, HOME, Regions
from support.waiting import wait_for


def share_accounts(regions: Regions, follower: Node | None = None) -> None:
    node = follower or regions.away
    regions.region_command(regions.home, "accounts", "share", node.region)
    regions.region_command(node, "accounts", "follow", HOME)
    wait_for(
        lambda: all(row["state"] == "follows" for row in regions.region_json(node, "accounts", "show")["accounts"]),
        ARRIVES_SECONDS,
        "the accounts to follow",
    )


def secret_value(node: Node, name: str) -> str | None:
    """Returns None if the region has no such secret."""
    client = node.client()
    try:
        value: str = client.get_secret_value(SecretId=name)["SecretString"]
    except client.exceptions.ResourceNotFoundException:
        return None
    return value


def wait_for_value(node: Node, name: str, value: str | None) -> None:
    wait_for(lambda: secret_value(node, name) == value, ARRIVES_SECONDS, f"{name} to be {value} in {node.region}")


@pytest.fixture
def standby(tmp_path: Path) -> Iterator[Regions]:
    """Two regions with shared accounts and no rule."""
    regions = Regions(tmp_path)
    try:
        share_accounts(regions)
        yield regions
    finally:
        # Kill the nodes, since a graceful stop would wait for the clients' open connections.
        for node in regions.nodes:
            node.kill()
        regions.end()
