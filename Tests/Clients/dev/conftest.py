"""Fixtures for the tests of `conclave dev`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from support.dev import Dev


@pytest.fixture
def dev(tmp_path: Path) -> Iterator[Callable[..., Dev]]:
    started: list = []

    def start(*arguments: object, **environment: str) -> Dev:
        scratch = tmp_path / f"dev-{len(started)}"
        scratch.mkdir()
        started.append(Dev(scratch, *arguments, **environment))
        return started[-1]

    yield start
    for one in started:
        one.end()
