"""Fixtures for the tests of the agent and of templates."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any, Callable

import pytest

from support.agent import FakeCluster, put
from support.node import MARKER, Node, executable, new_name
from support.templates import Run


@pytest.fixture
def sample_secrets(fake_cluster: FakeCluster) -> None:
    put(fake_cluster, "x", "pl41n-x")
    put(fake_cluster, "y", "pl41n-y")


@pytest.fixture
def conclave(node: Node, tmp_path: Path) -> Run:
    def run(
        *words: object, input: bytes = b"", status: int = 0, stdout: int = subprocess.PIPE, **variables: str
    ) -> subprocess.CompletedProcess:
        done = subprocess.run(
            [executable(), *map(str, words)],
            env={**node.client_environment(), **variables},
            cwd=tmp_path,
            input=input,
            stdout=stdout,
            stderr=subprocess.PIPE,
            timeout=60,
        )
        assert MARKER.encode() not in done.stderr
        assert done.returncode == status, done.stderr
        assert status == 0 or not done.stdout
        return done

    return run


@pytest.fixture
def make_secret(sm: Any) -> Callable[[Any], str]:
    """Returns `make_secret(value)`, which creates a secret and returns its name."""

    def make(value: Any) -> str:
        member = (
            {"SecretBinary": value}
            if isinstance(value, bytes)
            else {"SecretString": value if isinstance(value, str) else json.dumps(value)}
        )
        return sm.create_secret(Name=new_name(), **member)["Name"]

    return make
