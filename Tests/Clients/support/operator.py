"""The program as an operator types it."""
from __future__ import annotations

import subprocess

from support.node import executable, plain_environment


def conclave(*arguments: object, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [executable(), *map(str, arguments)], env=plain_environment(**environment), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60
    )


def refusal(done: subprocess.CompletedProcess) -> str:
    """The one sentence with which a command says why not."""
    assert done.returncode != 0 and not done.stdout.strip(), done.stdout
    lines = [line for line in done.stderr.strip().splitlines() if "This is a quick build" not in line]
    assert len(lines) == 1, done.stderr
    return lines[0]
