"""Fixtures for the tests of `conclave apply`."""

from __future__ import annotations

import json

import pytest

from support.node import new_name


@pytest.fixture
def write(tmp_path):
    """Writes sections to a file whose declared name no other test has."""
    name = new_name("file")

    def write_file(**sections):
        path = tmp_path / "access.yaml"
        path.write_text(json.dumps({"name": name} | {key.replace("_", "-"): one for key, one in sections.items()}))
        return path

    return write_file
