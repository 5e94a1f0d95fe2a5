"""Extracts the command blocks of a documentation page, and runs them in a simulated terminal."""

from __future__ import annotations

import os
import re
import subprocess
import sys
import textwrap
from pathlib import Path

from support.node import REPOSITORY, executable, plain_environment

# Each block runs in a new shell, which inherits the variables and working directory that the previous block left.
PROLOGUE = """
_builtin=" _ _builtin _name BASH_REMATCH FUNCNAME PIPESTATUS $(compgen -v | tr '\\n' ' ')"
_keep() {{
    export -p
    for _name in $(compgen -v); do [[ $_builtin == *" $_name "* ]] || declare -p "$_name"; done
    printf 'cd %q\\n' "$PWD"
}}
source /dev/fd/{state}
trap '_keep >/dev/fd/{state}' EXIT
set -e -o pipefail
"""


def blocks(page: str, heading: str) -> list[str]:
    """The indented blocks under a heading, up to the next heading of any level. `page` is a path from the repository's
    root.
    """
    sections = re.split(r"^#+ (.+)\n", (REPOSITORY / page).read_text(), flags=re.M)
    (text,) = [text for title, text in zip(sections[1::2], sections[2::2]) if title == heading]
    return [
        textwrap.dedent(block).strip("\n") + "\n"
        for block in re.findall(r"(?<=\n)(?:^    .*\n(?:\n(?=    ))?)+", text, flags=re.M)
    ]


def page_blocks(page: str) -> list[str]:
    """Returns the indented blocks under all headings of a page."""
    headings = re.findall(r"^#+ (.+)", (REPOSITORY / page).read_text(), flags=re.M)
    return [block for heading in headings for block in blocks(page, heading)]


def transcript(block: str) -> list[tuple[str, str]]:
    """Splits a block into its commands, which follow a `$ ` prompt, each with the output printed below it."""
    assert block.startswith("$ "), f"the block does not begin with a command:\n{block}"
    return re.findall(r"^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)", block, flags=re.M)


def commands_of(block: str) -> str:
    """Returns a transcript's commands without prompts and output, and any other block as it is."""
    return "".join(f"{command}\n" for command, _ in transcript(block)) if block.startswith("$ ") else block


class Terminal:
    """A bash session in a directory, with `conclave` and `aws` on the PATH and none of the user's AWS settings."""

    def __init__(self, directory: Path, **environment: str) -> None:
        self.directory = directory
        programs = directory / ".programs"
        programs.mkdir(parents=True)
        (programs / "conclave").symlink_to(Path(executable()).resolve())
        (programs / "sudo").write_text('#!/bin/sh\nexec "$@"\n')
        (programs / "sudo").chmod(0o755)
        self.programs = programs
        self.environment = (
            plain_environment(
                PATH=f"{programs}:{Path(sys.executable).parent}:{os.environ['PATH']}",
                HOME=str(directory),
                AWS_PAGER="",
                AWS_EC2_METADATA_DISABLED="true",
                # A command without an explicit endpoint must fail locally rather than call AWS.
                AWS_ENDPOINT_URL="https://127.0.0.1:1",
            )
            | environment
        )
        self._state = b""

    def attempt(self, block: str, typed: str = "", seconds: float = 120) -> subprocess.CompletedProcess:
        """Runs the block until a command fails. `typed` is the block's standard input."""
        with open(os.memfd_create("state"), "r+b", buffering=0) as state:
            state.write(self._state)
            done = subprocess.run(
                ["bash", "-c", PROLOGUE.format(state=state.fileno()) + block],
                input=typed,
                cwd=self.directory,
                env=self.environment,
                pass_fds=[state.fileno()],
                capture_output=True,
                text=True,
                timeout=seconds,
            )
            state.seek(0)
            self._state = state.read()
        return done

    def run(self, block: str, typed: str = "", seconds: float = 120) -> str:
        """Runs the block and returns its output. Every command must succeed."""
        done = self.attempt(block, typed, seconds)
        assert done.returncode == 0, f"exit status {done.returncode} of\n{block}\n{done.stderr}"
        return done.stdout
