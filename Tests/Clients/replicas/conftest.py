"""Fixtures for the tests of regions."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from support import stand_in
from support.regions import AWAY, Regions
from support.resume import write
from support.succession import Scene


@pytest.fixture
def prod_regions(standby: Regions) -> Regions:
    """Two regions with a rule for `prod/`."""
    standby.region_command(standby.home, "standby", "add", AWAY, "--prefix", "prod/")
    return standby


@pytest.fixture
def app_regions(regions: Regions) -> Regions:
    """A primary and its standby, with a secret and a parameter named `app`."""
    write(regions.home, "app", "old")
    return regions


@pytest.fixture
def shop_scene(standby):
    return stand_in.Scene(standby)


@pytest.fixture
def scene(tmp_path: Path) -> Iterator[Scene]:
    scene = Scene(tmp_path)
    yield scene
    for node in scene.nodes:
        if node.is_running:
            node.kill()
        node.end()
