"""Idle connections hold little of a node's memory."""

from __future__ import annotations

from contextlib import ExitStack

import pytest

from support.marks import LONG
from support.wire import Connection

pytestmark = [pytest.mark.about("kernel"), LONG]

CONNECTIONS = 600
# The buffers of libssl alone take 33 KiB.
CONNECTION_BYTES_MAX = 30 << 10


def test_a_connection_gives_back_its_buffers_as_soon_as_others_follow(make_node):
    node = make_node(options=["--event-loops", "1"]).start()
    node.client().create_secret(Name="db", SecretString="x")
    read = node.sign("GetSecretValue", {"SecretId": "db"}).render()
    host, _, port = node.host.rpartition(":")
    context = node.tls_context()
    context.set_ecdh_curve("prime256v1")
    with ExitStack() as stack:

        def connect(count: int) -> list[Connection]:
            connections = []
            for _ in range(count):
                connections.append(stack.enter_context(Connection((host, int(port)), context)))
                # The node waits only ten seconds for a connection's first request.
                assert connections[-1].exchange(read).status == 200
            return connections

        first = connect(100)
        before = node.memory()
        connect(CONNECTIONS)
        assert (node.memory() - before) / CONNECTIONS < CONNECTION_BYTES_MAX
        assert all(it.exchange(read).status == 200 for it in first)
