"""Runs `conclave dev`."""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import sys
from pathlib import Path

from support.node import START_SECONDS, STOP_SECONDS, executable, plain_environment
from support.waiting import wait_for

TOOLS = Path(sys.executable).parent


class Dev:
    """A running `conclave dev` and its output."""

    def __init__(self, scratch: Path, *arguments: object, **environment: str) -> None:
        self.scratch = scratch
        self.shown = scratch / "shown"
        with open(self.shown, "wb") as shown:
            self.process = subprocess.Popen(
                [executable(), "dev", *map(str, arguments)],
                env=plain_environment(TMPDIR=str(scratch), **environment),
                stdin=subprocess.DEVNULL,
                stdout=shown,
                stderr=shown,
            )
        wait_for(lambda: "Ctrl-C" in self.text or self.process.poll() is not None, START_SECONDS, "the lines to paste")
        assert self.process.poll() is None, self.text

    @property
    def text(self) -> str:
        return self.shown.read_text()

    @property
    def lines(self) -> list:
        """The commands that `conclave dev` prints for the user to paste."""
        return [line.strip() for line in self.text.splitlines() if line.startswith("  ")]

    @property
    def environment_file(self) -> Path:
        return Path(shlex.split(self.lines[0])[1])

    def pid(self, node: int = 1) -> int:
        return int((self.environment_file.parent / f"node-{node}" / "pid").read_text())

    @property
    def runner(self) -> int:
        return int((self.environment_file.parent / "runner" / "pid").read_text())

    def shell(self, *lines: str) -> str:
        """Runs `lines` in a separate shell that is already configured for AWS, and returns the output."""
        done = subprocess.run(
            ["bash", "-e", "-c", "\n".join(lines)],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60,
            env=plain_environment(
                PATH=f"{Path(executable()).parent}:{TOOLS}:{os.environ['PATH']}",
                HOME=str(self.scratch),
                AWS_PROFILE="work",
                AWS_PAGER="",
                NO_PROXY="127.0.0.1",
            ),
        )
        assert done.returncode == 0, done.stderr
        return done.stdout

    def end(self, how: signal.Signals = signal.SIGINT) -> int:
        if self.process.poll() is None:
            self.process.send_signal(how)
        return self.process.wait(STOP_SECONDS)


def is_running(pid: int) -> bool:
    """A zombie process has an empty command line, and counts as ended."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes() != b""
    except FileNotFoundError:
        return False
