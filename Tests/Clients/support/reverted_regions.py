"""Starts one of two regions from older disks."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager

from harness.images import load_image, save_images
from support.copies import command_output, run
from support.findings import wait_for_finding
from support.node import Node, new_name
from support.regions import Regions
from support.waiting import wait_for

REVERTED = "cluster-reverted"


@contextmanager
def reverted(regions: Regions, node: Node) -> Iterator[None]:
    """Delivers the block's changes, and then puts the node's disk back to before them. The caller starts it."""
    image = regions.directory / new_name("image")
    regions.wait_until_delivered(regions.home)
    save_images({node: image})
    # A new session raises the counter at once.
    other = regions.away if node is regions.home else regions.home
    other.kill()
    regions.start(other)
    yield
    if other.is_running:
        regions.wait_until_delivered(regions.home)
    load_image(node, image)


def wait_for_revert(regions: Regions) -> dict:
    regions.start(regions.home)
    return wait_for_finding(regions.home, REVERTED)


def start_backups(regions: Regions, node: Node) -> None:
    (regions.directory / "backups").mkdir()
    node.kill()
    node.options[:0] = ["--snapshot-directory", str(regions.directory / "backups")]
    regions.start(node)
    command_output(node, "operator", "snapshot", "schedule", "--every", "6h", "--keep", "4")
    wait_until_shipped(node)


def wait_until_shipped(node: Node) -> None:
    def is_shipped() -> bool:
        schedule = json.loads(command_output(node, "operator", "snapshot", "schedule", "--format", "json"))
        return (
            schedule.get("lag", {}).get("seconds") == 0 and run(node, "operator", "snapshot", "drill").returncode == 0
        )

    wait_for(is_shipped, 60, "the backup", every=0.5)
