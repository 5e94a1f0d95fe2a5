"""A clone never displaces or silences its original."""

from __future__ import annotations

import pytest

from harness.images import freeze, load_image, save_images
from support.copies import command_output
from support.findings import wait_for_finding, warnings
from support.marks import LONG
from support.node import Node
from support.regions import AWAY, HOME
from support.resume import (
    resume,
    secret_history,
)
from support.reverted_regions import REVERTED
from support.standby import secret_value, wait_for_value
from support.succession import Scene, put, refusal

pytestmark = pytest.mark.about("replicas")


@LONG
@pytest.mark.parametrize(
    ("region", "dialer", "is_older"),
    [(HOME, "both", True), (HOME, "both", False), (HOME, HOME, False), (AWAY, AWAY, False)],
)
def test_clone_neither_displaces_nor_silences_its_original(scene: Scene, region, dialer, is_older) -> None:
    scene.start(dialer)
    original = scene.home if region == HOME else scene.away
    # A restart ends with a checkpoint, after which an idle cluster's image stays current.
    command_output(original, "region", "compare", AWAY if region == HOME else HOME)
    original.kill()
    original.start(same_port=True)
    command_output(original, "region", "compare", AWAY if region == HOME else HOME)
    clone = scene.add_node(region)
    save_images({original: clone.data})
    if is_older:
        original.kill()
        scene.assert_replicates(original.start(same_port=True))
    value = secret_value(scene.away, "db")
    clone.start()
    if region == HOME:
        put(clone, "test")

    assert "Another cluster" in wait_for_finding(clone, REVERTED)["text"]
    assert "still answers" in refusal(clone, "operator", "resume", "--accept-data-loss")
    assert secret_value(scene.away, "db") == value
    scene.assert_replicates(scene.home)
    assert not warnings(original)


@LONG
def test_clone_with_memory_yields_to_its_original(scene: Scene) -> None:
    def start_with_standby(primary: Node) -> None:
        load_image(away, image)
        away.start(same_port=True)
        command_output(primary.start(), "region", "compare", AWAY)

    scene.start(HOME)
    original, away, clone, image = scene.home, scene.away, scene.add_node(HOME), scene.directory / "image"
    original.kill()
    save_images({original: clone.data, away: image})
    # Both take the same steps, so the frozen one is past its start, has the current counter, and has lost its link.
    start_with_standby(clone)
    away.kill()
    put(clone, "test")
    freeze(clone)
    start_with_standby(original)
    clone.resume()

    assert "Another cluster" in wait_for_finding(clone, REVERTED)["text"]
    assert secret_value(away, "db") == "1"
    scene.assert_replicates(original)
    assert not warnings(original)


@LONG
@pytest.mark.parametrize("does_clone_run", [True, False])
def test_original_takes_its_region_back_from_a_clone_that_started_in_its_absence(scene: Scene, does_clone_run) -> None:
    scene.start()
    scene.home.kill()
    clone = scene.add_node(HOME)
    save_images({scene.home: clone.data})
    put(clone.start(), "test")
    wait_for_value(scene.away, "db", "test")
    if not does_clone_run:
        clone.kill()
    finding = wait_for_finding(scene.home.start(same_port=True), REVERTED)
    for text in (finding["text"], command_output(scene.home, "operator", "resume", "--dry-run")):
        assert "down or cut off" in text and "--keep-restored" in text
    if does_clone_run:
        clone.kill()
    resume(scene.home, "--accept-data-loss", "--keep-restored")
    wait_for_value(scene.away, "db", "1")
    assert "test" in secret_history(scene.away, "db")
    put(scene.home, "real")
    wait_for_value(scene.away, "db", "real")
