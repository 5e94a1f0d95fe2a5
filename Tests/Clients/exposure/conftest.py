"""Fixtures for the tests of what people and keys have read."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from support.audit import AUDITED
from support.databases import Database, PostgreSQL, running_database
from support.keys import SHORT
from support.node import Node
from support.running import running_node
from support.sign_in import enable


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory, provider) -> Iterator[Node]:
    """An audited node with sign-in and short schedules."""
    with running_node(tmp_path_factory.mktemp("server"), options=(*AUDITED, *SHORT)) as node:
        enable(node, provider)
        yield node


@pytest.fixture(scope="module")
def database() -> Iterator[Database]:
    """PostgreSQL without TLS, since the shared runner does not trust its CA."""
    with running_database(PostgreSQL) as started:
        started.stop()
        started.start(tls=False)
        yield started
