"""Programs of others that come from conda-forge, for the benchmarks and the tests that are marked `real`."""
from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
from pathlib import Path


def programs_folder() -> Path:
    """Where programs are kept between runs. Not in the checkout: databases run as another user, who may not get there."""
    folder = Path(f"/var/tmp/conclave-test-programs-{os.getuid()}")
    folder.mkdir(exist_ok=True)
    assert not folder.is_symlink() and folder.stat().st_uid == os.getuid(), f"{folder} is somebody else's"
    folder.chmod(0o755)
    return folder


def conda(*packages: str) -> Path:
    """The prefix that has these packages, like conda("vault=2.0"). The first call installs them; without micromamba it skips."""
    # The benchmarks use this module without pytest.
    import pytest

    return installed(*packages) or pytest.skip(f"no micromamba here, which would install {', '.join(packages)} from conda-forge")


def installed(*packages: str) -> Path | None:
    """The same, but None without micromamba."""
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
