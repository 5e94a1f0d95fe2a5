"""Fixtures for the tests of backups."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from support.continuous import Backup, start_shipping
from support.findings import WATCHED
from support.keys import SHORT
from support.node import Node
from support.reverted_backups import Start, write
from support.snapshots import schedule
from support.waiting import wait_for


@pytest.fixture
def backup(tmp_path: Path) -> Iterator[Backup]:
    made = start_shipping(tmp_path)
    yield made
    made.end()


@pytest.fixture
def start_backup(tmp_path: Path) -> Iterator[Start]:
    """Starts a node whose backup has the secret `old`."""
    made: list[Backup] = []

    def start_node(*options: object, url: str = "", flags: tuple[str, ...] = ()) -> Backup:
        (tmp_path / "place").mkdir()
        place = url or str(tmp_path / "place")
        setting = "--snapshot-url" if url else "--snapshot-directory"
        node = Node(tmp_path / "original", options=[*WATCHED, *SHORT, setting, place, *flags])
        node.init()
        made.append(Backup(node.start(), place, tmp_path, flags))
        write(node, "old")
        schedule(node, "--every", "1d", *options)
        wait_for(lambda: schedule(node).get("proved_at"), 30, "the first drill")
        return made[0]

    yield start_node
    for backup in made:
        backup.end()
