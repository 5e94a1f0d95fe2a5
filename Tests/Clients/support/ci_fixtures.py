"""A node that trusts a local issuer of CI tokens."""

from __future__ import annotations

import pytest

from .audit import AUDITED
from .ci_jobs import JobIssuer
from .ci_repositories import SECRET, VALUE, allow_issuer
from .node import Node


@pytest.fixture(scope="module")
def issuer(tmp_path_factory):
    with JobIssuer(tmp_path_factory.mktemp("issuer")) as issuer:
        yield issuer


def serve(node, issuer):
    try:
        node.init()
        node.start().client().create_secret(Name=SECRET, SecretString=VALUE)
        allow_issuer(node, issuer)
        yield node
    finally:
        node.end()


@pytest.fixture(scope="module")
def node(tmp_path_factory, issuer):
    yield from serve(Node(tmp_path_factory.mktemp("node"), options=AUDITED), issuer)
