"""Third-party programs, from the system or from conda-forge. A test that lacks one is skipped, and says how to get it."""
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
    """The path of a program of these Debian packages, in `folders` or else on the PATH."""
    return shutil.which(name, path=os.pathsep.join(folders) or None) or skip(f"{name} is missing: apt-get install {packages}")


def programs_folder() -> Path:
    """Where programs are kept between runs. Not in the checkout: databases run as another user, who may not get there."""
    folder = Path(f"/var/tmp/conclave-test-programs-{os.getuid()}")
    folder.mkdir(exist_ok=True)
    assert not folder.is_symlink() and folder.stat().st_uid == os.getuid(), f"{folder} is somebody else's"
    folder.chmod(0o755)
    return folder


def conda(*packages: str) -> Path:
    """The prefix that has these packages, like conda("vault=2.0"). The first call installs them; without micromamba it skips."""
    names = ", ".join(packages)
    try:
        return installed(*packages) or skip(f"{names} is missing: put micromamba on the PATH, and the test fetches it from conda-forge")
    except subprocess.CalledProcessError:
        skip(f"{names} is missing: micromamba could not fetch it; check that this machine reaches conda-forge")


def installed(*packages: str) -> Path | None:
    """Installs the packages once and returns their prefix, or None if that needs micromamba and it is missing."""
    prefix = programs_folder() / "+".join(packages).replace("=", "-")
    # Several processes share the tests.
    with open(f"{prefix}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / ".installed").exists():
            if not shutil.which("micromamba"):
                return None
            shutil.rmtree(prefix, ignore_errors=True)
            command = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix), "--override-channels", "--channel", "conda-forge"]
            subprocess.run([*command, *packages], stdout=subprocess.DEVNULL, check=True)
            (prefix / ".installed").touch()
    return prefix
