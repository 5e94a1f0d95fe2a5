"""Disk images of nodes, as a hypervisor takes them and puts them back."""

from __future__ import annotations

import shutil
from collections.abc import Mapping
from pathlib import Path
from typing import TypeVar

from .process import NodeProcess
from .system import run, wait_for

N = TypeVar("N", bound=NodeProcess)

TIMEOUT_SECONDS = 120


def freeze(node: NodeProcess) -> None:
    """Pauses the node, and waits until all its threads have stopped, also those that were writing."""
    node.pause()
    wait_for(lambda: node.thread_states() <= {"T"}, TIMEOUT_SECONDS, f"{node} to stop")


def save_images(images: Mapping[N, Path]) -> None:
    """Copies each node's data directory to its path. The nodes are frozen together, so the images show one moment."""
    running = [node for node in images if node.is_running and not node.is_paused]
    try:
        for node in running:
            freeze(node)
        for node, image in images.items():
            _replace(image, node.data)
    finally:
        for node in running:
            node.resume()


def load_image(node: NodeProcess, image: Path) -> None:
    """Kills the node, and replaces its data directory. The caller starts it."""
    node.kill()
    _replace(node.data, image)


def _replace(target: Path, source: Path) -> None:
    if target.exists():
        shutil.rmtree(target)
    # A log's file is preallocated with zeroes.
    run(["cp", "--archive", "--sparse=always", str(source), str(target)], seconds=TIMEOUT_SECONDS)
