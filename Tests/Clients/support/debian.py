"""Programs from Debian packages. The packages are unpacked rather than installed, since installing would start a
server.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from support.programs import programs_folder


def unpack_packages(*packages: str) -> Path:
    """Returns the directory that the packages are unpacked in. The first call downloads them; without apt, the test is
    skipped.
    """
    root = programs_folder() / "+".join(packages)
    # Lock, since tests run in several processes.
    with open(f"{root}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (root / ".unpacked").exists():
            if not shutil.which("apt-get"):
                pytest.skip(f"no apt-get here, which would download {', '.join(packages)}")
            root.mkdir(exist_ok=True)
            if (
                subprocess.run(
                    ["apt-get", "download", "-qq", *packages], cwd=root, stdout=subprocess.DEVNULL
                ).returncode
                != 0
            ):
                pytest.skip(
                    f"apt-get could not download {', '.join(packages)}: check the "
                    "network, and run apt-get update as root"
                )
            for package in root.glob("*.deb"):
                subprocess.run(["dpkg-deb", "--extract", package, root], check=True)
                package.unlink()
            (root / ".unpacked").touch()
    return root


def find_promtool() -> str:
    return (
        os.environ.get("CONCLAVE_PROMTOOL")
        or shutil.which("promtool")
        or str(unpack_packages("prometheus") / "usr/bin/promtool")
    )
