"""Options that the tests of `conclave run` share."""

from __future__ import annotations

import pytest

from support.launched import store
from support.node import Node

# Without --restart, Conclave replaces itself with the program (exec). With --restart, the program is a child process.
BOTH_MODES = pytest.mark.parametrize("mode", [[], ["--restart"]], ids=["exec", "restart"])


@pytest.fixture(scope="module")
def env_option(node: Node) -> list[str]:
    """The option `--env ONE=...` with a valid secret, for tests in which the secret does not matter."""
    return ["--env", f"ONE={store(node.client(), 'one')}"]
