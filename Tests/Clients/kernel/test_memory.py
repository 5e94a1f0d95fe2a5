"""A node gives back the memory that a burst of work took."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from support.costs import MIB
from support.marks import LONG
from support.waiting import wait_for

pytestmark = pytest.mark.about("kernel")


@LONG
def test_memory_of_closed_connections_is_returned(own_node):
    own_node.client().create_secret(Name="burst", SecretString="x")
    request = own_node.sign("GetSecretValue", {"SecretId": "burst"}).render()

    def connect(stack):
        assert stack.enter_context(own_node.connect()).exchange(request).status == 200

    before = own_node.memory()
    with ExitStack() as remaining:
        with ExitStack() as burst:
            # The remaining connections keep the top of each arena in use, so that free() cannot shrink it.
            for number in range(1, 801):
                connect(burst if number % 100 else remaining)
            growth = own_node.memory() - before
        assert growth > 10 * MIB
        wait_for(lambda: own_node.memory() - before < growth / 2, 60, "the memory to be returned")
