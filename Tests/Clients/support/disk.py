"""File systems of their own."""
from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

import pytest


@contextmanager
def mounted(place: Path, *what: object) -> Iterator[Path]:
    """What `mount` makes of `what`, at `place`; gone afterwards. Skips the test where nothing can be mounted."""
    place.mkdir()
    if os.getuid() != 0:
        pytest.skip("mounting a file system needs root")
    done = subprocess.run(["mount", *map(str, what), str(place)], capture_output=True, text=True)
    if done.returncode != 0:
        pytest.skip(f"no file system can be mounted here: {done.stderr.strip()}")
    try:
        yield place
    finally:
        subprocess.run(["umount", str(place)], check=True)


def small_file_system(place: Path, mebibytes: int) -> AbstractContextManager[Path]:
    return mounted(place, "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs")


def failing_syncs(path_part: str, trigger: Path, seconds: int | None = None) -> dict[str, str]:
    """The environment for a node whose syncs of matching files fail, or take `seconds`, while `trigger` exists."""
    library = trigger.with_name("failing_sync.so")
    subprocess.run(["gcc", "-shared", "-fPIC", "-o", library, Path(__file__).with_name("failing_sync.c")], check=True)
    delay = {"FAILING_SYNC_SECONDS": str(seconds)} if seconds else {}
    return {"LD_PRELOAD": str(library), "FAILING_SYNC_PATH": path_part, "FAILING_SYNC_TRIGGER": str(trigger), **delay}
