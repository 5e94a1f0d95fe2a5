"""Runs the executable with a pseudo-terminal as its standard output."""

from __future__ import annotations

import os
import subprocess
import termios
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


def screen_of(*arguments: object, columns: int = 100, **environment: str) -> str:
    """Returns standard output and standard error, as a terminal of this width without colours shows them."""
    controller, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, columns))
    command = ["timeout", "30", executable(), *map(str, arguments)]
    variables = plain_environment(**environment | {"TERM": "dumb"})
    with (
        open(controller, "rb", buffering=0) as screen,
        subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=terminal, stderr=terminal),
    ):
        os.close(terminal)
        output = b""
        with suppress(OSError):
            while chunk := screen.read(4096):
                output += chunk
    return output.decode().replace("\r\n", "\n")
