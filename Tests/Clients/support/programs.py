"""Finds third-party programs on the system or on conda-forge. If one is missing, skips the test and says how to install
it.
"""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import NoReturn


def skip(reason: str) -> NoReturn:
    # The benchmarks use this module without pytest.
    import pytest

    pytest.skip(reason)


def system_program(name: str, packages: str, folders: Sequence[str] = ()) -> str:
    """Returns the path of a program from these Debian packages. Searches `folders` if given, and otherwise the PATH."""
    return shutil.which(name, path=os.pathsep.join(folders) or None) or skip(
        f"{name} is missing: apt-get install {packages}"
    )


def programs_folder() -> Path:
    """Returns the folder that caches programs between runs.

    It is outside the checkout, since databases run as another user, who may not have access to the checkout.
    """
    folder = Path(f"/var/tmp/conclave-test-programs-{os.getuid()}")
    folder.mkdir(exist_ok=True)
    assert not folder.is_symlink() and folder.stat().st_uid == os.getuid(), f"{folder} is somebody else's"
    folder.chmod(0o755)
    return folder


def conda(*packages: str) -> Path:
    """Returns the prefix that holds these packages, as in conda("vault=2.0").

    The first call installs them; without micromamba, the test is skipped.
    """
    names = ", ".join(packages)
    try:
        return install_packages(*packages) or skip(
            f"{names} is missing: put micromamba on the PATH, and the test fetches it from conda-forge"
        )
    except subprocess.CalledProcessError:
        skip(f"{names} is missing: micromamba could not fetch it; check that this machine reaches conda-forge")


def install_packages(*packages: str) -> Path | None:
    """Installs the packages once and returns their prefix, or None if that needs micromamba and it is missing."""
    prefix = programs_folder() / "+".join(packages).replace("=", "-")
    # Lock, since tests run in several processes.
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / ".installed").exists():
            if not shutil.which("micromamba"):
                return None
            shutil.rmtree(prefix, ignore_errors=True)
            command = [
                "micromamba",
                "create",
                "--yes",
                "--quiet",
                "--prefix",
                str(prefix),
                "--override-channels",
                "--channel",
                "conda-forge",
            ]
            subprocess.run([*command, *packages], stdout=subprocess.DEVNULL, check=True)
            (prefix / ".installed").touch()
    return prefix
