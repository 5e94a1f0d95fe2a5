"""Fixtures for the tests of access requests."""

from __future__ import annotations

import pytest


@pytest.fixture(scope="module")
def node(sign_in_node):
    """Replaces the session's node in this folder, also for `sm` and the other fixtures that use it."""
    return sign_in_node
