"""Fixtures for the tests of `conclave access grant`."""

from __future__ import annotations

import pytest

from support.audit import AUDITED
from support.ci_repositories import node_with_issuer


@pytest.fixture(scope="module")
def ci_node(tmp_path_factory, job_issuer):
    """An audited node that trusts a local issuer of CI tokens."""
    with node_with_issuer(tmp_path_factory.mktemp("node"), job_issuer, options=AUDITED) as node:
        yield node
