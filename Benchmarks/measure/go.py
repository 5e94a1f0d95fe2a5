"""Builds the load generators that are written in Go."""

from __future__ import annotations

import functools
import os
from pathlib import Path

from harness.system import run
from support.node import REPOSITORY
from support.programs import install_packages, programs_folder


@functools.cache
def build_go_program(name: str) -> Path | None:
    """Builds Benchmarks/NAME.go. Returns None if Go cannot be installed."""
    if not (prefix := install_packages("go-nocgo=1.26")):
        return None
    program: Path = programs_folder() / name
    command = [str(prefix / "bin/go"), "build", "-o", str(program), str(REPOSITORY / "Benchmarks" / f"{name}.go")]
    settings = {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local", "GOPROXY": "off", "GOCACHE": str(prefix / "cache")}
    run(command, seconds=600, environment={**os.environ, **settings})
    return program
