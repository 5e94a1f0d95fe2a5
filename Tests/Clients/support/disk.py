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
