"""Fixtures for the tests of `conclave run`."""

from __future__ import annotations

import pytest

from support.launched import store
from support.node import Node


@pytest.fixture(scope="module")
def env_option(node: Node) -> list[str]:
    """The option `--env ONE=...` with a valid secret, for tests in which the secret does not matter."""
    return ["--env", f"ONE={store(node.client(), 'one')}"]
