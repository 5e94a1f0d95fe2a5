"""Skips the tests that need the runner's sandbox on a system that blocks it."""

from __future__ import annotations

import subprocess
from functools import cache

from support.programs import skip, system_program


@cache
def sandbox_error() -> str:
    """Tries bubblewrap itself, so that a fault in the runner's sandbox fails the tests instead of skipping them."""
    namespaces = ["--unshare-user", "--disable-userns", "--unshare-pid"]
    command = [system_program("bwrap", "bubblewrap"), *namespaces, "--ro-bind", "/", "/", "--proc", "/proc", "true"]
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)
    return "" if done.returncode == 0 else (done.stderr + done.stdout).strip() or f"status {done.returncode}"


def require_sandbox() -> None:
    if error := sandbox_error():
        skip(
            f"the runner's sandbox does not work here ({error}): it needs bubblewrap 0.8 and user namespaces. "
            "On Ubuntu, load the profile of docs/use/functions.md#ubuntu-and-apparmor, "
            "and run `aa-exec -p conclave-runner -- ./Tests/run`"
        )
