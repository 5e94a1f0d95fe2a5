"""Runs the executable with a pseudo-terminal as its standard output."""

from __future__ import annotations

import os
import subprocess
from contextlib import suppress

from support.node import executable, plain_environment


def run_in_terminal(*arguments: object, **environment: str) -> str:
    controller, terminal = os.openpty()
    with open(controller, "rb", buffering=0) as screen:
        subprocess.run(
            [executable(), *map(str, arguments)], env=plain_environment(**environment), stdout=terminal, timeout=60
        )
        os.close(terminal)
        output = b""
        with suppress(OSError):
            while chunk := screen.read(4096):
                output += chunk
    return output.decode()
