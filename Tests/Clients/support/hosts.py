"""Overrides host names for one process by mounting another file over its /etc/hosts."""

from __future__ import annotations

import subprocess
from pathlib import Path


def can_change_hosts() -> bool:
    try:
        return (
            subprocess.run(
                ["unshare", "--mount", "mount", "--bind", "/dev/null", "/etc/hosts"], capture_output=True
            ).returncode
            == 0
        )
    except OSError:
        return False


def with_hosts(file: Path) -> list[str]:
    """Returns a command prefix under which the command sees `file` as /etc/hosts."""
    return ["unshare", "--mount", "sh", "-c", f'mount --bind "{file}" /etc/hosts && exec "$0" "$@"']
